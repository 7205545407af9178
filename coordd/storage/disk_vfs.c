/* disk_vfs.c - see disk_vfs.h. The functions unixRead, unixWrite and unixOpen in SQLite's os_unix.c
 * show which errno becomes which result code. */
#define _GNU_SOURCE
#include "coordd/storage/disk_vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/os/pending_io.h"
#include "coordd/storage/vfs_layer.h"
#include "libcoord/base/check.h"

enum { NAME_BYTES = 64 };

struct disk_file {
    struct layer_file layer;
    uint64_t unsynced_bytes;
};

static _Thread_local int last_error;
static _Thread_local uint64_t errors;

int disk_error(void)
{
    return last_error;
}

const char *disk_error_text(int rc)
{
    int kind = rc & 0xff;
    bool is_ours = kind == SQLITE_IOERR || kind == SQLITE_CANTOPEN || kind == SQLITE_FULL;

    return is_ours && last_error != 0 ? strerror(last_error) : "";
}

uint64_t disk_errors(void)
{
    return errors;
}

bool disk_is_full(int error)
{
    return error == ENOSPC || error == EDQUOT;
}

bool disk_lacks_descriptors(int error)
{
    return error == EMFILE || error == ENFILE;
}

static void note(int error)
{
    last_error = error;
    errors++;
}

/* ---- operations that may fail ---- */

/* Records the errno of a failed operation, and returns the corrected result code. A sync that fails
 * for lack of space stays an I/O error, because its data may be lost. */
static int told(sqlite3_file *real, int rc)
{
    int error = 0;

    if (rc == SQLITE_FULL)
        note(ENOSPC);
    if ((rc & 0xff) != SQLITE_IOERR || rc == SQLITE_IOERR_SHORT_READ)
        return rc;
    (void)real->pMethods->xFileControl(real, SQLITE_FCNTL_LAST_ERRNO, &error);
    note(error);
    if (rc == SQLITE_IOERR_CORRUPTFS)
        return SQLITE_IOERR_READ;
    if ((rc == SQLITE_IOERR_WRITE || rc == SQLITE_IOERR_TRUNCATE) && disk_is_full(error))
        return SQLITE_FULL;
    return rc;
}

static int finish(uint32_t io, sqlite3_file *real, int rc)
{
    pending_io_end(io);
    return told(real, rc);
}

static int disk_close(sqlite3_file *file)
{
    return real_of(file)->pMethods->xClose(real_of(file));
}

static int disk_read(sqlite3_file *file, void *to, int bytes, sqlite3_int64 offset)
{
    sqlite3_file *real = real_of(file);
    uint32_t io = pending_io_begin(IO_READ, 0);

    return finish(io, real, real->pMethods->xRead(real, to, bytes, offset));
}

static int disk_write(sqlite3_file *file, const void *from, int bytes, sqlite3_int64 offset)
{
    sqlite3_file *real = real_of(file);
    uint32_t io = pending_io_begin(IO_WRITE, 0);

    ((struct disk_file *)file)->unsynced_bytes += (uint64_t)bytes;
    return finish(io, real, real->pMethods->xWrite(real, from, bytes, offset));
}

static int disk_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    sqlite3_file *real = real_of(file);
    uint32_t io = pending_io_begin(IO_METADATA, 0);

    return finish(io, real, real->pMethods->xTruncate(real, size));
}

static int disk_sync(sqlite3_file *file, int flags)
{
    sqlite3_file *real = real_of(file);
    uint32_t io = pending_io_begin(IO_SYNC, ((struct disk_file *)file)->unsynced_bytes);

    ((struct disk_file *)file)->unsynced_bytes = 0;
    return finish(io, real, real->pMethods->xSync(real, flags));
}

static int disk_file_size(sqlite3_file *file, sqlite3_int64 *ret)
{
    sqlite3_file *real = real_of(file);
    uint32_t io = pending_io_begin(IO_METADATA, 0);

    return finish(io, real, real->pMethods->xFileSize(real, ret));
}

/* ---- operations that are passed through ---- */

static int disk_device_characteristics(sqlite3_file *file)
{
    return real_of(file)->pMethods->xDeviceCharacteristics(real_of(file));
}

static int disk_shm_map(sqlite3_file *file, int page, int bytes, int extend, void volatile **ret)
{
    return real_of(file)->pMethods->xShmMap(real_of(file), page, bytes, extend, ret);
}

static int disk_shm_lock(sqlite3_file *file, int offset, int count, int flags)
{
    return real_of(file)->pMethods->xShmLock(real_of(file), offset, count, flags);
}

static void disk_shm_barrier(sqlite3_file *file)
{
    real_of(file)->pMethods->xShmBarrier(real_of(file));
}

static int disk_shm_unmap(sqlite3_file *file, int remove)
{
    return real_of(file)->pMethods->xShmUnmap(real_of(file), remove);
}

/* A file has the shared-memory methods if the wrapped file has them. No file has the mmap methods,
 * which Coord does not use. */
#define METHODS_OF_VERSION(version)                                                              \
    {                                                                                            \
        .iVersion = (version), .xClose = disk_close, .xRead = disk_read, .xWrite = disk_write,   \
        .xTruncate = disk_truncate, .xSync = disk_sync, .xFileSize = disk_file_size,             \
        .xLock = layer_lock, .xUnlock = layer_unlock,                                            \
        .xCheckReservedLock = layer_check_reserved_lock, .xFileControl = layer_file_control,     \
        .xSectorSize = layer_sector_size, .xDeviceCharacteristics = disk_device_characteristics, \
        .xShmMap = disk_shm_map, .xShmLock = disk_shm_lock, .xShmBarrier = disk_shm_barrier,     \
        .xShmUnmap = disk_shm_unmap,                                                             \
    }
static const sqlite3_io_methods METHODS[] = {METHODS_OF_VERSION(1), METHODS_OF_VERSION(2)};

/* ---- the VFS ---- */

/* Tries to create the file, and returns the errno, or 0 on success. When SQLite's VFS cannot create
 * a file, it tries to open it read-only, and reports only that second error. */
static int why_not_made(const char *name)
{
    int fd = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return errno;
    close(fd);
    return 0;
}

/* Opens the wrapped file. If SQLite cannot open it, *ret_error gets the errno of the real cause. */
static int open_real(sqlite3_vfs *real, sqlite3_filename name, sqlite3_file *file, int flags,
                     int *ret_flags, int *ret_error)
{
    int rc = real->xOpen(real, name, file, flags, ret_flags);

    if ((rc & 0xff) != SQLITE_CANTOPEN)
        return rc;
    *ret_error = real->xGetLastError == NULL ? 0 : real->xGetLastError(real, 0, NULL);
    if (*ret_error != ENOENT || (flags & SQLITE_OPEN_CREATE) == 0 || name == NULL)
        return rc;
    *ret_error = why_not_made(name);
    return *ret_error != 0 ? rc : real->xOpen(real, name, file, flags, ret_flags);
}

static int disk_open(sqlite3_vfs *real, sqlite3_filename name, sqlite3_file *file, int flags,
                     int *ret_flags)
{
    int error = 0, rc;

    uint32_t io = pending_io_begin(IO_METADATA, 0);
    rc = open_real(real, name, real_of(file), flags, ret_flags, &error);
    pending_io_end(io);
    /* If the wrapped file has methods, it must be closed even after a failed open. SQLite does that
     * only if this file has methods too. */
    if (real_of(file)->pMethods != NULL)
        file->pMethods = &METHODS[real_of(file)->pMethods->iVersion >= 2];
    if (rc != SQLITE_OK)
        note(error);
    return (rc & 0xff) == SQLITE_CANTOPEN && disk_is_full(error) ? SQLITE_FULL : rc;
}

const char *disk_vfs(const char *under)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    const char *ret = NULL;
    char name[NAME_BYTES];
    sqlite3_vfs *real;

    CHECK(pthread_mutex_lock(&mutex) == 0);
    real = sqlite3_vfs_find(under);
    if (real != NULL && snprintf(name, sizeof name, "coord-disk-%s", real->zName) < NAME_BYTES) {
        if (sqlite3_vfs_find(name) != NULL ||
            layer_register(name, real, sizeof(struct disk_file), disk_open) == SQLITE_OK)
            ret = sqlite3_vfs_find(name)->zName;
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    return ret;
}
