# The I/O that only a Byzantine cell has: keys, settings and who may ask what.
add_library(coord_byzantine STATIC
    dev.c gate.c join.c keys.c recover.c restore.c server.c start.c)
target_link_libraries(coord_byzantine
    PUBLIC coord_host coord_bft_replica
    PRIVATE coord_admin coord_cert coord_proto coord_flags)
