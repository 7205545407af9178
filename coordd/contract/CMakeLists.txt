# The types and formats that consensus, the replica, rpc and storage share.
add_library(coord_contract STATIC
    audit_entry.c
    cell_config.c
    checkpoint_about.c
    chunk.c
    effects.c
)
target_link_libraries(coord_contract PUBLIC coord_base PRIVATE coord_flags)
