/* joined_writes.c - see joined_writes.h. */
#include "coordd/storage/joined_writes.h"

#include <pthread.h>
#include <sqlite3.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/storage/vfs_layer.h"
#include "libcoord/base/check.h"

struct joined_file {
    struct layer_file layer;
    uint8_t *held;        /* owned; NULL until something was written */
    sqlite3_int64 offset; /* of what is held */
    int length;           /* 0: nothing is; <= JOINED_WRITES_BYTES */
};

static struct joined_file *joined_of(sqlite3_file *file)
{
    return (struct joined_file *)file;
}

/* ---- what is held ---- */

/* What fails is held on to: whoever asked may not tell SQLite, or SQLite not listen. */
static int pass_on(struct joined_file *f)
{
    int rc = SQLITE_OK;

    if (f->length > 0)
        rc = f->layer.real->pMethods->xWrite(f->layer.real, f->held, f->length, f->offset);
    if (rc == SQLITE_OK)
        f->length = 0;
    return rc;
}

/* For a write or a sync. If one fails, nothing written since the last sync counts, and
 * SQLite may go on without it: on a full disk it rolls back. */
static int pass_on_or_drop(struct joined_file *f)
{
    int rc = pass_on(f);

    f->length = 0;
    return rc;
}

static int joined_write(sqlite3_file *file, const void *from, int bytes, sqlite3_int64 offset)
{
    struct joined_file *f = joined_of(file);

    if (f->length > 0 &&
        (offset != f->offset + f->length || bytes > JOINED_WRITES_BYTES - f->length)) {
        int rc = pass_on_or_drop(f);

        if (rc != SQLITE_OK)
            return rc;
    }
    if (bytes > JOINED_WRITES_BYTES)
        return f->layer.real->pMethods->xWrite(f->layer.real, from, bytes, offset);
    if (f->held == NULL)
        f->held = check_malloc(JOINED_WRITES_BYTES);
    if (f->length == 0)
        f->offset = offset;
    memcpy(f->held + f->length, from, (size_t)bytes);
    f->length += bytes;
    return SQLITE_OK;
}

static int joined_sync(sqlite3_file *file, int flags)
{
    struct joined_file *f = joined_of(file);
    int rc = pass_on_or_drop(f);

    return rc != SQLITE_OK ? rc : f->layer.real->pMethods->xSync(f->layer.real, flags);
}

static int joined_read(sqlite3_file *file, void *to, int bytes, sqlite3_int64 offset)
{
    struct joined_file *f = joined_of(file);
    sqlite3_int64 end = f->offset + f->length;
    int rc = SQLITE_IOERR_SHORT_READ;

    if (f->length > 0 && offset >= f->offset && offset + bytes <= end) {
        memcpy(to, f->held + (offset - f->offset), (size_t)bytes);
        return SQLITE_OK;
    }
    if (f->length == 0 || offset >= end || offset + bytes <= f->offset)
        rc = f->layer.real->pMethods->xRead(f->layer.real, to, bytes, offset);
    if (rc != SQLITE_IOERR_SHORT_READ || f->length == 0)
        return rc;
    /* It takes in some of what is held, or the file is longer with it. */
    rc = pass_on(f);
    return rc != SQLITE_OK ? rc : f->layer.real->pMethods->xRead(f->layer.real, to, bytes, offset);
}

static int joined_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    struct joined_file *f = joined_of(file);
    int rc = pass_on(f);

    return rc != SQLITE_OK ? rc : f->layer.real->pMethods->xTruncate(f->layer.real, size);
}

static int joined_file_size(sqlite3_file *file, sqlite3_int64 *ret)
{
    struct joined_file *f = joined_of(file);
    int rc = f->layer.real->pMethods->xFileSize(f->layer.real, ret);

    if (rc == SQLITE_OK && f->length > 0 && *ret < f->offset + f->length)
        *ret = f->offset + f->length;
    return rc;
}

static int joined_close(sqlite3_file *file)
{
    struct joined_file *f = joined_of(file);
    int written = pass_on(f);
    int closed = f->layer.real->pMethods->xClose(f->layer.real);

    free(f->held);
    f->held = NULL;
    return written != SQLITE_OK ? written : closed;
}

/* Writes that a disk would make all at once end with a file control, which would have to. */
static int joined_device_characteristics(sqlite3_file *file)
{
    return real_of(file)->pMethods->xDeviceCharacteristics(real_of(file)) &
           ~SQLITE_IOCAP_BATCH_ATOMIC;
}

/* Version 1: no shared memory, which exclusive locking does without, and no mmap. */
static const sqlite3_io_methods METHODS = {
    .iVersion = 1,
    .xClose = joined_close,
    .xRead = joined_read,
    .xWrite = joined_write,
    .xTruncate = joined_truncate,
    .xSync = joined_sync,
    .xFileSize = joined_file_size,
    .xLock = layer_lock,
    .xUnlock = layer_unlock,
    .xCheckReservedLock = layer_check_reserved_lock,
    .xFileControl = layer_file_control,
    .xSectorSize = layer_sector_size,
    .xDeviceCharacteristics = joined_device_characteristics,
};

/* ---- the VFS ---- */

static int joining_open(sqlite3_vfs *real, sqlite3_filename name, sqlite3_file *file, int flags,
                        int *ret_flags)
{
    int rc = real->xOpen(real, name, real_of(file), flags, ret_flags);

    if (real_of(file)->pMethods != NULL) /* then it wants to be closed, even if it failed */
        file->pMethods = &METHODS;
    return rc;
}

int joined_writes_register(const char *name, const char *under)
{
    sqlite3_vfs *real;
    int rc = sqlite3_initialize();

    if (rc != SQLITE_OK)
        return rc;
    real = sqlite3_vfs_find(under);
    if (real == NULL)
        return SQLITE_ERROR;
    return layer_register(name, real, sizeof(struct joined_file), joining_open);
}

static const char *registered;

static void register_own(void)
{
    static const char name[] = "coord-joined-writes";

    if (joined_writes_register(name, NULL) == SQLITE_OK)
        registered = name;
}

const char *joined_writes_vfs(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    CHECK(pthread_once(&once, register_own) == 0);
    return registered;
}
