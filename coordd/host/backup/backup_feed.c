/* backup_feed.c - see backup_feed.h. */
#define _GNU_SOURCE
#include "coordd/host/backup/backup_feed.h"

#include <stdio.h>
#include <string.h>

#include "coordd/contract/cell_config.h"
#include "coordd/contract/checkpoint_about.h"
#include "coordd/contract/chunk.h"
#include "coordd/os/clock.h"
#include "coordd/os/pending_io.h"
#include "libcoord/base/units.h"

enum {
    CATCH_UP_MS = 5000,
    CHECKPOINT_MS = 120 * 1000,
    STALL_MS = 5000,
    WHOLE_FILE_MS_PER_MIB = 50, /* checksums of the finished file report no progress */
};

static const char QUARANTINED[] =
    "the member is quarantined: its state differs from the majority's";

void backup_host_wake(struct backup_host *host)
{
    atomic_store(&host->attention, true);
    port_wake(host->driver->port);
}

const char *backup_host_refusal(const struct backup_host *host)
{
    struct replica_view view;

    engine_view(host->driver->engine, clock_now_ns(), &view);
    if (view.quarantined)
        return QUARANTINED;
    return view.lost ? "the member is waiting for a snapshot" : NULL;
}

static void enter(struct backup_feed *f, enum feed_phase phase)
{
    f->phase = phase;
    f->since_ns = clock_now_ns();
}

/* ---- backup thread ---- */

static const char *interruption(const struct backup_feed *f)
{
    return f->cancelled || f->worker.stopping ? "the backup was cancelled" : NULL;
}

void backup_feed_set_working(struct backup_feed *f, bool working)
{
    worker_lock(&f->worker);
    f->working_ns = working ? clock_now_ns() : 0;
    f->fed_bytes = 0;
    worker_unlock(&f->worker);
    backup_host_wake(f->host);
}

const char *backup_feed_interruption(struct backup_feed *f)
{
    worker_lock(&f->worker);
    f->working_ns = clock_now_ns();
    const char *why = interruption(f);
    worker_unlock(&f->worker);
    return why;
}

const char *backup_feed_next(struct backup_feed *f, struct backup_minimum minimum)
{
    worker_lock(&f->worker);
    f->minimum = minimum;
    f->working_ns = 0;
    enter(f, f->phase == FEED_IDLE ? FEED_CATCHING_UP : FEED_WANTS_CHUNK);
    backup_host_wake(f->host);
    while (f->phase != FEED_HAS_CHUNK && f->error == NULL) {
        f->error = interruption(f);
        if (f->error == NULL)
            worker_wait(&f->worker);
    }
    const char *error = f->error;
    f->working_ns = clock_now_ns();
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

/* Asks the checkpoint thread for the next chunk. With `bytes_max` 0, it closes the reader. */
static void read_checkpoint(const struct backup_feed *f, uint64_t bytes_max)
{
    struct effect e = {.kind = EFFECT_READ_CHECKPOINT, .token = f->token, .bytes_max = bytes_max};

    saver_read(f->host->driver->saver, &e);
}

/* Resolves minimum.current to the leader's chosen slot. A Paxos follower waits for fresh news from
 * the leader, because its own chosen slot does not show that it lags, or that it was just cut
 * off. */
static void fix_current_slot(struct backup_feed *f, const struct replica_view *view)
{
    if (f->minimum.current && (view->serving || view->leader_heard_ns > f->since_ns)) {
        f->minimum.slot = view->serving ? view->chosen : view->leader_chosen;
        f->minimum.current = false;
    }
}

static bool has_caught_up(const struct backup_feed *f, const struct replica_view *view)
{
    return view->cell_open && view->applied > 0 && !f->minimum.current &&
           view->applied >= f->minimum.slot && view->revision >= f->minimum.revision;
}

static void ask_for_checkpoint(struct backup_feed *f, const struct replica_view *view)
{
    const struct store_identity *own = f->host->identity;
    struct driver *d = f->host->driver;

    f->info = (struct backup_info){.member = own->self,
                                   .epoch = engine_members(d->engine)->epoch,
                                   .slot = view->applied,
                                   .level_hold = view->level_hold,
                                   .time_ms = (uint64_t)clock_wall_ms()};
    f->last = false;
    memcpy(f->info.cell, own->cell, sizeof f->info.cell);
    (void)snprintf(f->info.name, sizeof f->info.name, "%s", own->cell_name);
    d->engine->want_checkpoint(d->engine);
    d->wake_at_ns = 0;
    enter(f, FEED_SAVING);
}

/* Moves the feed through its phases. Returns NULL, or why the backup fails. */
static const char *advance(struct backup_feed *f)
{
    const char *refusal = backup_host_refusal(f->host);
    int64_t now_ns = clock_now_ns();
    struct replica_view view;

    if (refusal != NULL)
        return refusal;
    engine_view(f->host->driver->engine, now_ns, &view);
    if (f->phase == FEED_CATCHING_UP)
        fix_current_slot(f, &view);
    if (f->phase == FEED_CATCHING_UP && has_caught_up(f, &view))
        ask_for_checkpoint(f, &view);
    if (f->phase == FEED_SAVING && view.checkpoint >= f->info.slot) {
        f->token = BACKUP_TOKEN | ++f->host->tokens_count;
        enter(f, FEED_WANTS_CHUNK);
    }
    if (f->phase == FEED_WANTS_CHUNK) {
        read_checkpoint(f, CHUNK_BYTES);
        enter(f, FEED_READING);
    }
    if (now_ns - f->since_ns < ms_to_ns(f->phase == FEED_CATCHING_UP ? CATCH_UP_MS : CHECKPOINT_MS))
        return NULL;
    if (f->phase != FEED_CATCHING_UP)
        return "the member's checkpoint timed out; its disk is slow or full";
    return view.led ? "the member has not caught up with the leader" : "the member has no leader";
}

const char *backup_feed_stall(const struct backup_feed *f)
{
    int64_t allowance_ms = f->last ? (int64_t)(f->fed_bytes / MIB) * WHOLE_FILE_MS_PER_MIB : 0;

    if (f->working_ns == 0 || clock_now_ns() - f->working_ns < ms_to_ns(STALL_MS + allowance_ms))
        return NULL;
    return "the disk of the backup hangs: it does not respond";
}

/* Returns why the reader must be closed, or NULL. An open reader does no harm until a later
 * checkpoint exists. */
static const char *eviction(const struct backup_feed *f)
{
    struct replica_view view;

    engine_view(f->host->driver->engine, clock_now_ns(), &view);
    if (f->last || view.checkpoint <= f->info.slot)
        return NULL;
    if (saver_is_held_up(f->host->driver->saver))
        return "the disk of the backup hangs or is too slow: state.db-wal reached its bound";
    return backup_feed_stall(f);
}

void backup_feed_round(struct backup_feed *f)
{
    worker_lock(&f->worker);
    if (f->token != 0 &&
        (f->phase == FEED_IDLE || f->phase == FEED_CATCHING_UP || f->error != NULL)) {
        read_checkpoint(f, 0);
        f->token = 0;
    }
    if (f->phase != FEED_IDLE && f->error == NULL) {
        f->error = f->token != 0 ? eviction(f) : NULL;
        if (f->error == NULL && f->phase != FEED_HAS_CHUNK)
            f->error = advance(f);
        if (f->error != NULL)
            worker_rouse(&f->worker);
    }
    if (f->phase != FEED_IDLE || f->working_ns != 0)
        atomic_store(&f->host->attention, true);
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
    f->info.level = engine_members(f->host->driver->engine)->level;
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
    /* Registering the wait lets the watchdog notice a backup disk that hangs. */
    uint32_t io = pending_io_begin(IO_WRITE, 0);

    worker_end(&f->worker);
    pending_io_end(io);
}
