# coord-sim --lines: README.md.
add_library(coord_sim_lines STATIC leader.c line.c run.c subscriber.c)
target_link_libraries(coord_sim_lines PUBLIC coord_sim coord_turns PRIVATE coord_flags)
