# Memory cells: a server finds its way back into its seat, or founds the cell anew.
add_library(coord_memory STATIC directory.c memory.c newest_backup.c pass.c)
target_link_libraries(coord_memory
    PUBLIC coord_admin coord_seat
    PRIVATE coord_flags Threads::Threads)
