/* disk_vfs.c - see disk_vfs.h. Which errno becomes which code in SQLite's VFS: unixRead,
 * unixWrite and unixOpen in its os_unix.c. */
#define _GNU_SOURCE
#include "coordd/storage/disk_vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/os/pending_io.h"
#include "libcoord/base/check.h"

enum { NAME_BYTES = 64 };

/* Lives as long as the process: SQLite keeps the pointer. */
struct disk_vfs {
    sqlite3_vfs base; /* first: SQLite's pointer is ours */
    sqlite3_vfs *real;
    char name[NAME_BYTES];
};

struct disk_file {
    sqlite3_file base;
    sqlite3_file *real; /* lies behind this struct */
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

static sqlite3_file *real_of(sqlite3_file *file)
{
    return ((struct disk_file *)file)->real;
}

/* ---- what may fail ---- */

/* A sync that failed for want of space has failed: what it should have written may be gone. */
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

/* ---- passed on ---- */

static int disk_lock(sqlite3_file *file, int kind)
{
    return real_of(file)->pMethods->xLock(real_of(file), kind);
}

static int disk_unlock(sqlite3_file *file, int kind)
{
    return real_of(file)->pMethods->xUnlock(real_of(file), kind);
}

static int disk_check_reserved_lock(sqlite3_file *file, int *ret)
{
    return real_of(file)->pMethods->xCheckReservedLock(real_of(file), ret);
}

static int disk_file_control(sqlite3_file *file, int op, void *argument)
{
    return real_of(file)->pMethods->xFileControl(real_of(file), op, argument);
}

static int disk_sector_size(sqlite3_file *file)
{
    return real_of(file)->pMethods->xSectorSize(real_of(file));
}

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

/* A file has shared memory if the real one has. None has mmap, which nobody uses. */
#define METHODS_OF_VERSION(version)                                                             \
    {                                                                                           \
        .iVersion = (version), .xClose = disk_close, .xRead = disk_read, .xWrite = disk_write,  \
        .xTruncate = disk_truncate, .xSync = disk_sync, .xFileSize = disk_file_size,            \
        .xLock = disk_lock, .xUnlock = disk_unlock,                                             \
        .xCheckReservedLock = disk_check_reserved_lock, .xFileControl = disk_file_control,      \
        .xSectorSize = disk_sector_size, .xDeviceCharacteristics = disk_device_characteristics, \
        .xShmMap = disk_shm_map, .xShmLock = disk_shm_lock, .xShmBarrier = disk_shm_barrier,    \
        .xShmUnmap = disk_shm_unmap,                                                            \
    }
static const sqlite3_io_methods METHODS[] = {METHODS_OF_VERSION(1), METHODS_OF_VERSION(2)};

/* ---- the VFS ---- */

static sqlite3_vfs *vfs_under(sqlite3_vfs *vfs)
{
    return ((struct disk_vfs *)vfs)->real;
}

/* SQLite's VFS tries to open for reading what it cannot make, and so tells of the second
 * error only. 0: it can be made, and is. */
static int why_not_made(const char *name)
{
    int fd = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return errno;
    close(fd);
    return 0;
}

/* *ret_error is an errno, if there was none to open it. */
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

static int disk_open(sqlite3_vfs *vfs, sqlite3_filename name, sqlite3_file *file, int flags,
                     int *ret_flags)
{
    struct disk_file *f = (struct disk_file *)file;
    int error = 0, rc;

    memset(f, 0, sizeof *f);
    f->real = (sqlite3_file *)(f + 1);
    f->real->pMethods = NULL;
    uint32_t io = pending_io_begin(IO_METADATA, 0);
    rc = open_real(vfs_under(vfs), name, f->real, flags, ret_flags, &error);
    pending_io_end(io);
    if (f->real->pMethods != NULL) /* then it wants to be closed, even if it failed */
        f->base.pMethods = &METHODS[f->real->pMethods->iVersion >= 2];
    if (rc != SQLITE_OK)
        note(error);
    return (rc & 0xff) == SQLITE_CANTOPEN && disk_is_full(error) ? SQLITE_FULL : rc;
}

static int disk_delete(sqlite3_vfs *vfs, const char *name, int sync_directory)
{
    return vfs_under(vfs)->xDelete(vfs_under(vfs), name, sync_directory);
}

static int disk_access(sqlite3_vfs *vfs, const char *name, int flags, int *ret)
{
    return vfs_under(vfs)->xAccess(vfs_under(vfs), name, flags, ret);
}

static int disk_full_pathname(sqlite3_vfs *vfs, const char *name, int bytes, char *ret)
{
    return vfs_under(vfs)->xFullPathname(vfs_under(vfs), name, bytes, ret);
}

static int disk_randomness(sqlite3_vfs *vfs, int bytes, char *ret)
{
    return vfs_under(vfs)->xRandomness(vfs_under(vfs), bytes, ret);
}

static int disk_sleep(sqlite3_vfs *vfs, int microseconds)
{
    return vfs_under(vfs)->xSleep(vfs_under(vfs), microseconds);
}

static int disk_current_time(sqlite3_vfs *vfs, double *ret)
{
    return vfs_under(vfs)->xCurrentTime(vfs_under(vfs), ret);
}

static int disk_last_error(sqlite3_vfs *vfs, int bytes, char *ret)
{
    return vfs_under(vfs)->xGetLastError(vfs_under(vfs), bytes, ret);
}

static const char *register_before(sqlite3_vfs *real, const char *name)
{
    struct disk_vfs *vfs = check_calloc(1, sizeof *vfs);

    vfs->real = real;
    (void)snprintf(vfs->name, sizeof vfs->name, "%s", name);
    vfs->base = (sqlite3_vfs){
        .iVersion = 1,
        .szOsFile = (int)sizeof(struct disk_file) + real->szOsFile,
        .mxPathname = real->mxPathname,
        .zName = vfs->name,
        .xOpen = disk_open,
        .xDelete = disk_delete,
        .xAccess = disk_access,
        .xFullPathname = disk_full_pathname,
        .xRandomness = disk_randomness,
        .xSleep = disk_sleep,
        .xCurrentTime = disk_current_time,
        .xGetLastError = disk_last_error,
    };
    if (sqlite3_vfs_register(&vfs->base, 0) == SQLITE_OK)
        return vfs->name;
    free(vfs);
    return NULL;
}

const char *disk_vfs(const char *under)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    const char *ret = NULL;
    char name[NAME_BYTES];
    sqlite3_vfs *real, *known;

    CHECK(pthread_mutex_lock(&mutex) == 0);
    real = sqlite3_vfs_find(under);
    if (real != NULL && snprintf(name, sizeof name, "coord-disk-%s", real->zName) < NAME_BYTES) {
        known = sqlite3_vfs_find(name);
        ret = known != NULL ? known->zName : register_before(real, name);
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    return ret;
}
