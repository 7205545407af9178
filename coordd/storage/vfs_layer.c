/* vfs_layer.c - see vfs_layer.h. */
#include "coordd/storage/vfs_layer.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"

/* A registered layer. It is never freed, because SQLite keeps the pointer. */
struct layer {
    sqlite3_vfs base; /* must be first: SQLite's pointer is cast to struct layer */
    sqlite3_vfs *real;
    size_t file_bytes;
    layer_opener *opener;
    char name[];
};

int layer_lock(sqlite3_file *file, int kind)
{
    return real_of(file)->pMethods->xLock(real_of(file), kind);
}

int layer_unlock(sqlite3_file *file, int kind)
{
    return real_of(file)->pMethods->xUnlock(real_of(file), kind);
}

int layer_check_reserved_lock(sqlite3_file *file, int *ret)
{
    return real_of(file)->pMethods->xCheckReservedLock(real_of(file), ret);
}

int layer_file_control(sqlite3_file *file, int op, void *argument)
{
    return real_of(file)->pMethods->xFileControl(real_of(file), op, argument);
}

int layer_sector_size(sqlite3_file *file)
{
    return real_of(file)->pMethods->xSectorSize(real_of(file));
}

static sqlite3_vfs *vfs_under(sqlite3_vfs *vfs)
{
    return ((struct layer *)vfs)->real;
}

static int layer_delete(sqlite3_vfs *vfs, const char *name, int sync_directory)
{
    return vfs_under(vfs)->xDelete(vfs_under(vfs), name, sync_directory);
}

static int layer_access(sqlite3_vfs *vfs, const char *name, int flags, int *ret)
{
    return vfs_under(vfs)->xAccess(vfs_under(vfs), name, flags, ret);
}

static int layer_full_pathname(sqlite3_vfs *vfs, const char *name, int bytes, char *ret)
{
    return vfs_under(vfs)->xFullPathname(vfs_under(vfs), name, bytes, ret);
}

static int layer_randomness(sqlite3_vfs *vfs, int bytes, char *ret)
{
    return vfs_under(vfs)->xRandomness(vfs_under(vfs), bytes, ret);
}

static int layer_sleep(sqlite3_vfs *vfs, int microseconds)
{
    return vfs_under(vfs)->xSleep(vfs_under(vfs), microseconds);
}

static int layer_current_time(sqlite3_vfs *vfs, double *ret)
{
    return vfs_under(vfs)->xCurrentTime(vfs_under(vfs), ret);
}

static int layer_last_error(sqlite3_vfs *vfs, int bytes, char *ret)
{
    return vfs_under(vfs)->xGetLastError(vfs_under(vfs), bytes, ret);
}

static int layer_open(sqlite3_vfs *vfs, sqlite3_filename name, sqlite3_file *file, int flags,
                      int *ret_flags)
{
    const struct layer *layer = (struct layer *)vfs;
    struct layer_file *f = memset(file, 0, layer->file_bytes);

    f->real = (void *)((char *)f + layer->file_bytes);
    f->real->pMethods = NULL;
    return layer->opener(layer->real, name, file, flags, ret_flags);
}

int layer_register(const char *name, sqlite3_vfs *real, size_t file_bytes, layer_opener *opener)
{
    struct layer *vfs = check_calloc(1, sizeof *vfs + strlen(name) + 1);

    vfs->file_bytes = file_bytes;
    vfs->opener = opener;
    vfs->real = real;
    vfs->base = (sqlite3_vfs){
        .iVersion = 1,
        .szOsFile = (int)file_bytes + real->szOsFile,
        .mxPathname = real->mxPathname,
        .zName = memcpy(vfs->name, name, strlen(name) + 1),
        .xOpen = layer_open,
        .xDelete = layer_delete,
        .xAccess = layer_access,
        .xFullPathname = layer_full_pathname,
        .xRandomness = layer_randomness,
        .xSleep = layer_sleep,
        .xCurrentTime = layer_current_time,
        .xGetLastError = layer_last_error,
    };
    int rc = sqlite3_vfs_register(&vfs->base, 0);
    if (rc != SQLITE_OK)
        free(vfs);
    return rc;
}
