# A replica's directory. SQLite stays behind store.h and checkpoint.h, but for tests of what is
# inside.
add_library(coord_storage STATIC
    backup_file.c backup_plain.c backup_writer.c export_file.c inspect.c
    access.c checkpoint.c checkpoint_aside.c checkpoint_reader.c checkpoint_rows.c checkpoint_space.c
    database.c directory.c disk_vfs.c joined_writes.c log_db.c mark.c memory_mark.c positions_file.c prepare.c
    epoch_file.c items.c joining.c raw_file.c record.c repair.c reserve.c schema.c stage.c store.c
    page_cache.c record_sorter.c transaction.c vfs_layer.c wal_scan.c)
target_link_libraries(coord_storage
    PRIVATE coord_flags
    PUBLIC coord_os coord_contract coord_base PkgConfig::SQLITE)
