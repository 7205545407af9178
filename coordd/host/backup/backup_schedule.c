/* backup_schedule.c - see backup_schedule.h. */
#define _GNU_SOURCE
#include "coordd/host/backup/backup_schedule.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coordd/host/backup/backup_folder.h"
#include "coordd/host/backup/backup_make.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    START_MS = 1000, /* lets a restarted member catch up before an overdue backup */
    RETRY_FIRST_MS = 1000,
    RETRY_MAX_MS = 10 * 60 * 1000,
};

struct backup_schedule {
    struct backup_feed feed;
    const struct backup_config *config; /* borrowed */
    struct backup_folder folder;
    struct backup_status status; /* guarded by the feed's mutex */
    const char *logged;          /* the stall that was logged, or NULL; network thread only */
};

/* Publishes the result of a backup in the status, and logs an error. A `time_ms` of 0 keeps the
 * previous time. */
static void report(struct backup_schedule *s, uint64_t time_ms, const char *error)
{
    worker_lock(&s->feed.worker);
    if (time_ms != 0)
        s->status.time_ms = time_ms;
    (void)snprintf(s->status.error, sizeof s->status.error, "%s", error);
    bool stopping = s->feed.worker.stopping;
    worker_unlock(&s->feed.worker);
    backup_host_wake(s->feed.host);
    if (error[0] != '\0' && !stopping)
        LOG_ERROR("backup", log_text("dir", s->config->dir), log_text("text", error));
}

static bool back_up(struct backup_schedule *s)
{
    char why[BACKUP_WHY_BYTES] = "", path[BACKUP_PATH_BYTES];
    struct backup_info info;

    if (!backup_folder_create(&s->folder, why) ||
        !backup_make(&s->feed, s->folder.partial, (struct backup_minimum){.current = true}, &info,
                     why) ||
        !backup_folder_publish(&s->folder, info.time_ms, path, why)) {
        report(s, 0, why);
        return false;
    }
    bool pruned = backup_folder_prune(&s->folder, info.time_ms, (uint32_t)s->config->keep, why);
    LOG_INFO("backup", log_text("file", path), log_number("epoch", info.epoch),
             log_number("revision", info.revision), log_number("records", info.records_count));
    report(s, info.time_ms, pruned ? "" : why);
    return true;
}

/* Sleeps until `due_ns`. Returns false if the thread must stop. */
static bool sleep_until(struct backup_feed *f, int64_t due_ns)
{
    struct worker *w = &f->worker;

    backup_feed_set_working(f, false);
    worker_lock(w);
    for (int64_t left_ns; !w->stopping && (left_ns = due_ns - clock_now_ns()) > 0;)
        (void)worker_wait_ms(w, left_ns / NS_PER_MS + 1);
    bool running = !w->stopping;
    worker_unlock(w);
    backup_feed_set_working(f, running);
    return running;
}

static void *run(void *context)
{
    struct backup_schedule *s = context;
    const int64_t every_ns = ms_to_ns((int64_t)s->config->every_ms), now_ms = clock_wall_ms();
    backup_feed_set_working(&s->feed, true);
    uint64_t newest_ms = backup_folder_newest(&s->folder, (uint64_t)now_ms);
    int64_t age_ns = ms_to_ns(now_ms - (int64_t)newest_ms), retry_ns = 0;
    int64_t due_ns = clock_now_ns() + ns_max(every_ns - age_ns, ms_to_ns(START_MS));

    (void)unlink(s->folder.partial);
    backup_folder_restrict(&s->folder, s->feed.host->identity->cell);
    report(s, newest_ms, "");
    while (sleep_until(&s->feed, due_ns)) {
        due_ns = clock_now_ns() + every_ns;
        if (back_up(s)) {
            retry_ns = 0;
        } else {
            retry_ns =
                ns_min(ns_max(2 * retry_ns, ms_to_ns(RETRY_FIRST_MS)), ms_to_ns(RETRY_MAX_MS));
            due_ns = ns_min(due_ns, clock_now_ns() + retry_ns);
        }
    }
    return NULL;
}

struct backup_schedule *backup_schedule_new(struct backup_host *host,
                                            const struct backup_config *config)
{
    struct backup_schedule *s = check_calloc(1, sizeof *s);
    const struct cell_config *list = engine_members(host->driver->engine);

    s->feed.host = host;
    s->config = config;
    s->status.every_ms = config->every_ms;
    backup_folder_init(&s->folder, config->dir, host->identity,
                       cell_seat(list, host->identity->self), list->epoch);
    s->folder.feed = &s->feed;
    if (worker_start(&s->feed.worker, "coordd-backup", run, s))
        return s;
    free(s);
    return NULL;
}

void backup_schedule_free(struct backup_schedule *s)
{
    if (s == NULL)
        return;
    backup_feed_stop(&s->feed);
    backup_folder_release(&s->folder);
    free(s);
}

struct backup_feed *backup_schedule_feed(struct backup_schedule *s)
{
    return &s->feed;
}

void backup_schedule_round(struct backup_schedule *s, struct backup_status *ret_status)
{
    backup_feed_round(&s->feed);
    worker_lock(&s->feed.worker);
    *ret_status = s->status;
    /* A backup thread that hangs cannot report that itself. */
    const char *stall = backup_feed_stall(&s->feed);
    worker_unlock(&s->feed.worker);
    if (stall != NULL)
        (void)snprintf(ret_status->error, sizeof ret_status->error, "%s", stall);
    if (stall != NULL && s->logged == NULL)
        LOG_ERROR("backup", log_text("dir", s->config->dir), log_text("text", stall));
    s->logged = stall;
}
