/* backups.c - see backups.h. */
#include "coordd/host/backup/backups.h"

#include <stdlib.h>

#include "coordd/host/backup/backup_download.h"
#include "coordd/host/backup/backup_schedule.h"
#include "libcoord/base/check.h"

enum {
    REQUEST_TAG =
        COORD__V1__EXECUTE_REQUEST__REQUEST_BACKUP << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
    REQUEST_BYTES_MAX = 256, /* a longer request goes to the replica, which does not serve it */
};

struct backups {
    struct backup_host host;
    struct backup_download *download; /* owned */
    struct backup_schedule *schedule; /* owned; NULL without backup_dir */
    struct backup_status status;
};

/* Handles the request, and returns true, if it is a BackupRequest. It checks the first byte, so
 * that other requests are not decoded twice. */
static bool take_request(struct backups *b, uint64_t stream, const char *principal,
                         struct slice bytes)
{
    if (bytes.length == 0 || bytes.length > REQUEST_BYTES_MAX || bytes.data[0] != REQUEST_TAG)
        return false;
    Coord__V1__ExecuteRequest *m =
        coord__v1__execute_request__unpack(NULL, bytes.length, bytes.data);
    bool ours = m != NULL && m->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_BACKUP;
    if (ours)
        backup_download_request(b->download, stream, principal, m->backup);
    coord__v1__execute_request__free_unpacked(m, NULL);
    return ours;
}

static bool intercept(void *context, const struct replica_event *event)
{
    struct backups *b = context;

    if (event->kind == REPLICA_EVENT_STREAM_MESSAGE && event->stream_kind == REPLICA_STREAM_EXECUTE)
        return event->refusal == NULL &&
               take_request(b, event->stream, event->principal, event->bytes);
    if (event->kind != REPLICA_EVENT_CHECKPOINT_READ || (event->token & BACKUP_TOKEN) == 0)
        return false;
    backup_feed_take(backup_download_feed(b->download), event);
    if (b->schedule != NULL)
        backup_feed_take(backup_schedule_feed(b->schedule), event);
    return true;
}

struct backups *backups_new(struct driver *driver, const struct store *store,
                            const struct serve_config *config)
{
    struct backups *b = check_calloc(1, sizeof *b);

    b->host.driver = driver;
    b->host.identity = store_identity(store);
    b->host.reserve = store_reserve(store);
    b->host.dir = config->dir;
    b->status.every_ms = config->backup.every_ms;
    b->status.is_dev = config->is_dev;
    b->download = backup_download_new(&b->host);
    driver->intercept = intercept;
    driver->intercept_context = b;
    driver->engine->config->backups = &b->status;
    if (config->backup.dir[0] == '\0')
        return b;
    b->schedule = backup_schedule_new(&b->host, &config->backup);
    if (b->schedule != NULL)
        return b;
    backups_free(b);
    return NULL;
}

void backups_free(struct backups *b)
{
    if (b == NULL)
        return;
    b->host.driver->intercept = NULL;
    b->host.driver->engine->config->backups = NULL;
    backup_schedule_free(b->schedule);
    backup_download_free(b->download);
    free(b);
}

void backups_round(struct backups *b)
{
    if (!atomic_load(&b->host.attention))
        return;
    atomic_store(&b->host.attention, false);
    backup_download_round(b->download);
    if (b->schedule != NULL)
        backup_schedule_round(b->schedule, &b->status);
}
