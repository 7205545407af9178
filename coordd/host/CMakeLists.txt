# One running cell: its replica, its files and its threads.
add_library(coord_host STATIC
    audit.c audit_file.c audit_queue.c connection_quotas.c driver.c engine.c exit_codes.c exposure.c
    host.c host_epoch.c host_fault.c host_look.c host_strangers.c journal.c load.c state_limit.c
    positions.c reloader.c saver.c security.c vitals.c watchdog.c backup/backup_download.c
    backup/backup_feed.c backup/backup_folder.c backup/backup_make.c backup/backup_nodes.c
    backup/backup_schedule.c backup/backups.c)
target_compile_definitions(coord_host PRIVATE COORD_VERSION="${COORD_VERSION}")
target_link_libraries(coord_host
    PUBLIC coord_settings coord_replica coord_seat coord_storage coord_rpc coord_progress
    PRIVATE coord_flags Threads::Threads)
