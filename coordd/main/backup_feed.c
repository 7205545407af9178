/* backup_feed.c - see backup_feed.h. */
#define _GNU_SOURCE
#include "coordd/main/backup_feed.h"

#include <stdio.h>
#include <string.h>

#include "coordd/contract/checkpoint_about.h"
#include "coordd/contract/chunk.h"
#include "coordd/main/clock.h"
#include "coordd/paxos/cell_config.h"
#include "coordd/storage/pending_io.h"
#include "libcoord/base/units.h"

enum { CATCH_UP_MS = 5000, CHECKPOINT_MS = 120 * 1000 };

static const char QUARANTINED[] =
    "the member is quarantined: its state differs from the majority's";

void backup_host_wake(struct backup_host *host)
{
    atomic_store(&host->attention, true);
    rpc_wake(host->driver->rpc);
}

const char *backup_host_refusal(const struct backup_host *host)
{
    struct replica_view view;

    replica_view(host->driver->replica, clock_now_ns(), &view);
    if (view.quarantined)
        return QUARANTINED;
    return view.lost ? "the member is waiting for a snapshot" : NULL;
}

static void enter(struct backup_feed *f, enum feed_phase phase)
{
    f->phase = phase;
    f->until_ns =
        clock_now_ns() + ms_to_ns(phase == FEED_CATCHING_UP ? CATCH_UP_MS : CHECKPOINT_MS);
}

/* ---- backup thread ---- */

static const char *interruption(const struct backup_feed *f)
{
    return f->cancelled || f->worker.stopping ? "the backup was cancelled" : NULL;
}

const char *backup_feed_interruption(struct backup_feed *f)
{
    worker_lock(&f->worker);
    const char *why = interruption(f);
    worker_unlock(&f->worker);
    return why;
}

const char *backup_feed_next(struct backup_feed *f, uint64_t min_revision)
{
    worker_lock(&f->worker);
    f->min_revision = min_revision;
    enter(f, f->phase == FEED_IDLE ? FEED_CATCHING_UP : FEED_WANTS_CHUNK);
    backup_host_wake(f->host);
    while (f->phase != FEED_HAS_CHUNK && f->error == NULL) {
        f->error = interruption(f);
        if (f->error == NULL)
            worker_wait(&f->worker);
    }
    const char *error = f->error;
    worker_unlock(&f->worker);
    return error;
}

void backup_feed_end(struct backup_feed *f)
{
    worker_lock(&f->worker);
    f->phase = FEED_IDLE;
    f->error = NULL;
    buffer_release(&f->chunk);
    buffer_release(&f->about);
    worker_unlock(&f->worker);
    backup_host_wake(f->host);
}

/* ---- network thread ---- */

/* With 0 bytes, closes the reader. */
static void read_checkpoint(const struct backup_feed *f, uint64_t bytes_max)
{
    struct effect e = {.kind = EFFECT_READ_CHECKPOINT, .token = f->token, .bytes_max = bytes_max};

    saver_read(f->host->driver->saver, &e);
}

static bool has_caught_up(const struct backup_feed *f, const struct replica_view *view)
{
    if (!view->cell_open || view->applied == 0)
        return false;
    return f->min_revision == BACKUP_CURRENT ? view->led && view->applied >= view->chosen
                                             : view->revision >= f->min_revision;
}

static void ask_for_checkpoint(struct backup_feed *f, uint64_t slot)
{
    const struct store_identity *own = f->host->identity;
    struct driver *d = f->host->driver;

    f->info = (struct backup_info){.member = own->self,
                                   .epoch = replica_members(d->replica)->epoch,
                                   .slot = slot,
                                   .time_ms = (uint64_t)clock_wall_ms()};
    memcpy(f->info.cell, own->cell, sizeof f->info.cell);
    (void)snprintf(f->info.name, sizeof f->info.name, "%s", own->cell_name);
    replica_want_checkpoint(d->replica);
    d->wake_at_ns = 0;
    enter(f, FEED_SAVING);
}

/* NULL, or why the backup fails. */
static const char *advance(struct backup_feed *f)
{
    const char *refusal = backup_host_refusal(f->host);
    int64_t now_ns = clock_now_ns();
    struct replica_view view;

    if (refusal != NULL)
        return refusal;
    replica_view(f->host->driver->replica, now_ns, &view);
    if (f->phase == FEED_CATCHING_UP && has_caught_up(f, &view))
        ask_for_checkpoint(f, view.applied);
    if (f->phase == FEED_SAVING && view.checkpoint >= f->info.slot) {
        f->token = BACKUP_TOKEN | ++f->host->tokens_count;
        enter(f, FEED_WANTS_CHUNK);
    }
    if (f->phase == FEED_WANTS_CHUNK) {
        read_checkpoint(f, CHUNK_BYTES);
        enter(f, FEED_READING);
    }
    if (now_ns < f->until_ns)
        return NULL;
    if (f->phase != FEED_CATCHING_UP)
        return "the member's checkpoint timed out; its disk is slow or full";
    return view.led ? "the member has not caught up with the leader" : "the member has no leader";
}

void backup_feed_round(struct backup_feed *f)
{
    worker_lock(&f->worker);
    if (f->token != 0 && (f->phase == FEED_IDLE || f->phase == FEED_CATCHING_UP)) {
        read_checkpoint(f, 0);
        f->token = 0;
    }
    if (f->phase != FEED_IDLE && f->phase != FEED_HAS_CHUNK && f->error == NULL) {
        f->error = advance(f);
        if (f->error != NULL)
            worker_rouse(&f->worker);
        atomic_store(&f->host->attention, true);
    }
    worker_unlock(&f->worker);
}

static const char *keep_chunk(struct backup_feed *f, const struct replica_event *event)
{
    struct checkpoint_about about;

    if (event->slot < f->info.slot || !checkpoint_read_about(event->about, &about))
        return "the member cannot open its checkpoint";
    if (about.wrong_at != 0)
        return QUARANTINED;
    buffer_clear(&f->chunk);
    buffer_put(&f->chunk, event->bytes.data, event->bytes.length);
    buffer_clear(&f->about);
    buffer_put(&f->about, event->about.data, event->about.length);
    f->info.about = buffer_slice(&f->about);
    f->info.slot = event->slot;
    /* The level may have risen since the checkpoint was requested. */
    f->info.level = replica_members(f->host->driver->replica)->level;
    f->last = event->last;
    f->fed_bytes += event->bytes.length;
    f->phase = FEED_HAS_CHUNK;
    return backup_host_refusal(f->host);
}

void backup_feed_take(struct backup_feed *f, const struct replica_event *event)
{
    if (event->token != f->token)
        return;
    worker_lock(&f->worker);
    if (f->phase == FEED_READING && f->error == NULL) {
        f->error = keep_chunk(f, event);
        worker_rouse(&f->worker);
    }
    worker_unlock(&f->worker);
}

void backup_feed_stop(struct backup_feed *f)
{
    /* If the backup disk hangs, the watchdog ends this wait. */
    uint32_t io = pending_io_begin(IO_WRITE, 0);

    worker_end(&f->worker);
    pending_io_end(io);
}
