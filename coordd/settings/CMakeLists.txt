# Reads and checks options, environment variables and settings files.
add_library(coord_settings STATIC
    config.c config_cells.c config_memory.c settings.c settings_line.c)
target_link_libraries(coord_settings
    PUBLIC coord_net coord_replica coord_storage
    PRIVATE coord_encoding coord_flags)
