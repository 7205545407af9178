# The types and formats that the replica shares with rpc and storage.
add_library(coord_contract STATIC address.c audit_entry.c checkpoint_about.c chunk.c effects.c)
target_link_libraries(coord_contract PUBLIC coord_cell_config coord_base PRIVATE coord_flags)
