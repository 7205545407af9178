# The commands that prepare, check or repair a directory, and `coordd dev`.
add_library(coord_admin STATIC
    dev.c dev_cell.c dev_command.c dev_tls.c epoch_config.c init.c join.c new_epoch.c recover.c
    cell_command.c cell_files.c loan.c old_servers.c owner.c restore.c spool.c verify.c
    build_date.c export.c fingerprint.c)
target_link_libraries(coord_admin
    PUBLIC coord_host
    PRIVATE coord_cert coord_flags)

string(TIMESTAMP build_s "%s" UTC) # or SOURCE_DATE_EPOCH
math(EXPR build_day "${build_s} / 86400")
set_source_files_properties(build_date.c PROPERTIES COMPILE_DEFINITIONS BUILD_DAY=${build_day})
