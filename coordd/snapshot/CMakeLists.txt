add_library(coord_snapshot STATIC checkpoint.c transfer.c)
target_link_libraries(coord_snapshot PUBLIC coord_contract coord_state PRIVATE coord_flags)
