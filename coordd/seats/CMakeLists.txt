# Seats: a server finds its way back into its seat, or founds the cell anew.
add_library(coord_seats STATIC
    epoch_poll.c epoch_claim.c directory.c health.c seating.c seating_tasks.c
    later_epoch.c newest_backup.c order.c originals.c pass.c removed.c review.c)
target_link_libraries(coord_seats
    PUBLIC coord_admin coord_seat
    PRIVATE coord_flags Threads::Threads)
