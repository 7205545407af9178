/* backup_download.c - see backup_download.h. */
#define _GNU_SOURCE
#include "coordd/host/backup/backup_download.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/host/audit.h"
#include "coordd/host/backup/backup_make.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/state/acl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/seal.h"
#include "libcoord/base/units.h"

enum {
    PIECE_BYTES = 64 * SEAL_PAGE_BYTES,
    YIELD_MS = 5000,       /* a download that is silent this long gives way to another */
    EXPIRE_MS = 60 * 1000, /* and after this long its file is discarded */
};

struct backup_download {
    struct backup_feed feed;
    char path[PATH_MAX];
    bool started; /* the thread was started */

    /* Only the backup thread uses these fields. */
    int fd; /* the backup file, or -1; `why` explains a failure to make it */
    struct backup_info info;
    char why[BACKUP_WHY_BYTES];

    /* Guarded by the feed's mutex. feed.cancelled is set until the thread has seen a new `id`. */
    uint64_t id; /* 0: no download */
    struct backup_minimum minimum;
    int64_t heard_ns;
    bool prepared;           /* the thread has finished its preparation for `id` */
    uint64_t stream, offset; /* the request that the thread must answer; stream 0: none */
    struct blob *answer;     /* owned; the answer to that request */
};

static struct blob *pack(enum err status, const char *message, Coord__V1__BackupPiece *piece)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;

    answer.status = (Coord__V1__Status)status;
    answer.message = (char *)(uintptr_t)message;
    if (piece != NULL) {
        answer.body_case = COORD__V1__ANSWER__BODY_BACKUP;
        answer.backup = piece;
    }
    struct blob *packed = blob_new(coord__v1__answer__get_packed_size(&answer));
    coord__v1__answer__pack(&answer, packed->data);
    return packed;
}

static void switch_to(struct backup_download *d, uint64_t id, struct backup_minimum minimum)
{
    d->id = id;
    d->minimum = minimum;
    d->prepared = false;
    d->feed.cancelled = true;
    d->feed.fed_bytes = 0;
    worker_rouse(&d->feed.worker);
}

static void end_download(struct backup_download *d)
{
    switch_to(d, 0, (struct backup_minimum){0});
}

static bool is_silent(const struct backup_download *d, int64_t ms)
{
    return d->stream == 0 && clock_now_ns() - d->heard_ns >= ms_to_ns(ms);
}

/* ---- backup thread ---- */

static void discard(struct backup_download *d)
{
    if (d->fd >= 0)
        (void)close(d->fd);
    d->fd = -1;
}

static void prepare(struct backup_download *d, struct backup_minimum minimum)
{
    if (!backup_make(&d->feed, d->path, minimum, &d->info, d->why)) {
        LOG_WARNING("backup", log_text("for", "client"), log_text("text", d->why));
        return;
    }
    d->fd = open(d->path, O_RDONLY | O_CLOEXEC);
    if (d->fd < 0)
        (void)snprintf(d->why, sizeof d->why, "cannot open the backup: %s", strerror(errno));
    (void)unlink(d->path);
    LOG_INFO("backup", log_text("for", "client"), log_number("epoch", d->info.epoch),
             log_number("revision", d->info.revision));
}

static struct blob *read_piece(struct backup_download *d, uint64_t offset)
{
    Coord__V1__BackupPiece piece = COORD__V1__BACKUP_PIECE__INIT;

    if (d->fd < 0)
        return pack(ERR_UNAVAILABLE, d->why, NULL);
    piece.file_bytes = (uint64_t)lseek(d->fd, 0, SEEK_END);
    if (offset >= piece.file_bytes || offset % SEAL_PAGE_BYTES != 0)
        return pack(ERR_INVALID, "offset: is not the start of a page of the file", NULL);
    piece.cell = (ProtobufCBinaryData){.data = d->info.cell, .len = sizeof d->info.cell};
    piece.cell_name = d->info.name;
    piece.epoch = d->info.epoch;
    piece.revision = d->info.revision;
    piece.time_ms = d->info.time_ms;
    piece.records_count = d->info.records_count;
    piece.data.data = check_malloc(PIECE_BYTES);
    ssize_t got = pread(d->fd, piece.data.data, PIECE_BYTES, (off_t)offset);
    piece.data.len = (size_t)got;
    struct blob *answer = got > 0
                              ? pack(ERR_OK, "", &piece)
                              : pack(ERR_UNAVAILABLE, "the member cannot read the backup", NULL);
    free(piece.data.data);
    return answer;
}

static void *run(void *context)
{
    struct backup_download *d = context;
    struct worker *w = &d->feed.worker;

    worker_lock(w);
    while (!w->stopping) {
        uint64_t id = d->id, offset = d->offset;
        struct backup_minimum minimum = d->minimum;

        if (d->feed.cancelled) {
            d->feed.cancelled = false;
            worker_unlock(w);
            backup_feed_set_working(&d->feed, true);
            discard(d);
            if (id != 0)
                prepare(d, minimum);
            backup_feed_set_working(&d->feed, false);
            worker_lock(w);
            d->prepared = !d->feed.cancelled;
        } else if (d->stream != 0 && d->answer == NULL) {
            worker_unlock(w);
            struct blob *answer = read_piece(d, offset);
            worker_lock(w);
            d->answer = answer;
            backup_host_wake(d->feed.host);
        } else if (id == 0) {
            worker_wait(w);
        } else if (is_silent(d, EXPIRE_MS)) {
            end_download(d);
        } else {
            (void)worker_wait_ms(w, YIELD_MS);
        }
    }
    worker_unlock(w);
    discard(d);
    return NULL;
}

/* ---- network thread ---- */

/* Handles a request. Returns the answer, or NULL if the backup thread will give it. */
static struct blob *admit(struct backup_download *d, uint64_t stream, const char *principal,
                          const Coord__V1__BackupRequest *q)
{
    Coord__V1__BackupPiece piece = COORD__V1__BACKUP_PIECE__INIT;
    const char *refusal = backup_host_refusal(d->feed.host);

    if (q->id == 0)
        return pack(ERR_INVALID, "id: is 0", NULL);
    if (q->close) {
        if (q->id == d->id && d->stream == 0)
            end_download(d);
        return pack(ERR_OK, "", &piece);
    }
    if (refusal != NULL)
        return pack(ERR_UNAVAILABLE, refusal, NULL);
    if (q->id != d->id && q->offset != 0)
        return pack(ERR_UNAVAILABLE, "the download has expired, or the member has restarted", NULL);
    if (d->stream != 0 || (q->id != d->id && d->id != 0 && !is_silent(d, YIELD_MS)))
        return pack(ERR_THROTTLED, "another backup is being downloaded from this member", NULL);
    if (q->id != d->id) {
        switch_to(d, q->id,
                  (struct backup_minimum){.revision = q->min_revision, .slot = q->min_slot});
        AUDIT_ADMIN(d->feed.host->driver->audit, "backup", log_text("who", principal));
    }
    d->heard_ns = clock_now_ns();
    if (!d->prepared) {
        piece.prepared_bytes = d->feed.fed_bytes;
        return pack(ERR_OK, "", &piece);
    }
    d->stream = stream;
    d->offset = q->offset;
    worker_rouse(&d->feed.worker);
    return NULL;
}

static void send_answer(const struct backup_download *d, uint64_t stream, struct blob *answer)
{
    if (answer != NULL)
        rpc_send_stream(d->feed.host->driver->rpc, stream, answer);
    blob_unref(answer);
}

/* Refuses a request, and returns true, if the state has access lists and the principal does not
 * administer "/", or if the list of "/" is still awaited. A backup holds every node and every
 * session's secret, so the right is checked for each piece. */
static bool denies(const struct backup_download *d, uint64_t stream, const char *principal)
{
    const struct state *state = engine_state(d->feed.host->driver->engine);
    struct acl_verdict v = acl_judge(state, principal, slice_of_string("/"));
    char why[ACL_WHY_BYTES];
    struct replica_view view;

    engine_view(d->feed.host->driver->engine, clock_now_ns(), &view);
    if (view.awaits_root_list) {
        send_answer(d, stream, pack(ERR_UNAVAILABLE, "the cell has not begun to serve", NULL));
        return true;
    }
    if (!acl_any(state) || v.right == ACL_NAMED_ADMIN)
        return false;
    acl_explain(v, principal, ACL_NAMED_ADMIN, why);
    AUDIT_REFUSAL(d->feed.host->driver->audit, "denied", log_text("who", principal),
                  log_text("op", "backup"));
    send_answer(d, stream, pack(ERR_PERMISSION, why, NULL));
    return true;
}

void backup_download_request(struct backup_download *d, uint64_t stream, const char *principal,
                             const Coord__V1__BackupRequest *request)
{
    if (denies(d, stream, principal))
        return;
    d->started = d->started || worker_start(&d->feed.worker, "coordd-download", run, d);
    if (!d->started) {
        send_answer(d, stream, pack(ERR_UNAVAILABLE, "the member cannot create a thread", NULL));
        return;
    }
    worker_lock(&d->feed.worker);
    struct blob *answer = admit(d, stream, principal, request);
    worker_unlock(&d->feed.worker);
    send_answer(d, stream, answer);
}

void backup_download_round(struct backup_download *d)
{
    if (!d->started)
        return;
    backup_feed_round(&d->feed);
    worker_lock(&d->feed.worker);
    struct blob *answer = d->answer;
    uint64_t stream = d->stream;
    if (answer != NULL) {
        d->answer = NULL;
        d->stream = 0;
        d->heard_ns = clock_now_ns();
    }
    worker_unlock(&d->feed.worker);
    send_answer(d, stream, answer);
}

struct backup_download *backup_download_new(struct backup_host *host)
{
    struct backup_download *d = check_calloc(1, sizeof *d);

    d->feed.host = host;
    d->feed.is_plain = host->identity->byzantine;
    d->fd = -1;
    (void)snprintf(d->path, sizeof d->path, "%s/backup.partial", host->dir);
    (void)unlink(d->path);
    return d;
}

struct backup_feed *backup_download_feed(struct backup_download *d)
{
    return &d->feed;
}

void backup_download_free(struct backup_download *d)
{
    if (d->started)
        backup_feed_stop(&d->feed);
    blob_unref(d->answer);
    free(d);
}
