/* vfs_layer.h - shared code for SQLite VFSs that wrap another one: their registration, and the
 * calls that they pass on unchanged. Each layer does its own reads, writes and syncs. */
#ifndef COORD_STORAGE_VFS_LAYER_H
#define COORD_STORAGE_VFS_LAYER_H

#include <sqlite3.h>
#include <stddef.h>

/* The first field of a layer's file. */
struct layer_file {
    sqlite3_file base;
    sqlite3_file *real; /* the wrapped file, stored right after the layer's own fields */
};

static inline sqlite3_file *real_of(sqlite3_file *file)
{
    return ((struct layer_file *)file)->real;
}

/* Opens real_of(file) with `real`, and sets the methods of `file`, whose own fields are zero. */
typedef int layer_opener(sqlite3_vfs *real, sqlite3_filename name, sqlite3_file *file, int flags,
                         int *ret_flags);
/* Registers a layer over `real` under a copy of `name`. Returns an SQLite result code. */
int layer_register(const char *name, sqlite3_vfs *real, size_t file_bytes, layer_opener *opener);

int layer_lock(sqlite3_file *file, int kind);
int layer_unlock(sqlite3_file *file, int kind);
int layer_check_reserved_lock(sqlite3_file *file, int *ret);
int layer_file_control(sqlite3_file *file, int op, void *argument);
int layer_sector_size(sqlite3_file *file);

#endif
