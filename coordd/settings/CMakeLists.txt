# Reads and checks coordd's settings. coordctl links it too, so it takes only headers from the
# network, the replica and the storage.
add_library(coord_settings STATIC
    config.c config_cell_file.c config_cells.c config_seats.c config_text.c)
target_link_libraries(coord_settings PUBLIC coord_settings_syntax coord_proto PRIVATE coord_flags)
