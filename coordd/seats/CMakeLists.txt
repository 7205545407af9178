# Seats: a server finds its way back into its seat, or founds the cell anew.
add_library(coord_seats STATIC
    build_date.c epoch_poll.c epoch_claim.c directory.c health.c seating.c seating_tasks.c
    later_epoch.c newest_backup.c order.c pass.c review.c)
target_link_libraries(coord_seats
    PUBLIC coord_admin coord_seat
    PRIVATE coord_flags Threads::Threads)

string(TIMESTAMP build_s "%s" UTC) # or SOURCE_DATE_EPOCH
math(EXPR build_day "${build_s} / 86400")
set_source_files_properties(build_date.c PROPERTIES COMPILE_DEFINITIONS BUILD_DAY=${build_day})
