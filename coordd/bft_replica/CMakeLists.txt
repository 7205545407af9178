add_library(coord_bft_replica STATIC body.c inputs.c)
target_link_libraries(coord_bft_replica PUBLIC coord_bft PRIVATE coord_proto coord_flags)
