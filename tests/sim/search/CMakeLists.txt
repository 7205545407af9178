# coord-sim --search: README.md.
add_library(coord_sim_search STATIC balancer.c checks.c consensus.c holder.c member.c network.c run.c)
target_link_libraries(coord_sim_search PUBLIC coord_sim PRIVATE coord_flags)
