/* audit.c - see audit.h. */
#define _GNU_SOURCE
#include "coordd/host/audit.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/host/audit_file.h"
#include "coordd/host/audit_queue.h"
#include "coordd/os/clock.h"
#include "coordd/os/pending_io.h"
#include "coordd/os/worker.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    SYNC_MS = 1000,             /* delay of a sync, because the replicated log shares the disk */
    RETRY_MS = 1000,            /* after a failed write */
    FIELDS_MAX = 264,           /* of an entry; further ones are left out */
    LINE_BYTES_MAX = 32 * 1024, /* a longer line is cut */
    REFUSAL_BYTES_MAX = 4096,   /* refusals are cut earlier, as they are kept for a minute */
};

struct audit {
    const char *dir; /* borrowed */
    struct worker worker;
    struct audit_queue queue; /* guarded by the worker's mutex */
    bool wants_lines;         /* guarded likewise; false while a failed write awaits its retry */
};

struct output {
    const char *name;
    char path[PATH_MAX + 32];
    struct buffer *queued; /* in audit->queue */
    struct buffer lines;   /* taken from the queue, and not written yet */
    int64_t sync_at_ns;
    int error_told;
};

/* Denials and writes rotate audit.log, so administrative entries also go to a file of their own. */
struct writer {
    struct output admin, all;
};

static struct audit_time now(void)
{
    return (struct audit_time){.now_ns = clock_now_ns(), .wall_ms = clock_wall_ms()};
}

static void output_init(struct output *o, const char *dir, const char *name, struct buffer *queued)
{
    *o = (struct output){.name = name, .queued = queued, .sync_at_ns = NEVER_NS};
    (void)snprintf(o->path, sizeof o->path, "%s/%s", dir, name);
}

static void report(struct output *o, int error)
{
    if (error != 0 && error != o->error_told)
        LOG_WARNING("audit", log_text("file", o->name), log_text("problem", strerror(error)),
                    log_text("so", "entries wait in memory until it can be written"));
    o->error_told = error;
}

static void output_take(struct output *o)
{
    if (o->lines.length > 0) {
        buffer_put(&o->lines, o->queued->data, o->queued->length);
        buffer_release(o->queued);
    } else {
        buffer_release(&o->lines);
        o->lines = *o->queued;
        *o->queued = (struct buffer)BUFFER_INIT;
    }
}

static void output_write(struct output *o, bool is_last)
{
    if (o->lines.length > 0) {
        report(o, audit_file_append(o->path, AUDIT_FILE_BYTES_MAX, &o->lines));
        o->sync_at_ns = ns_min(o->sync_at_ns, clock_now_ns() + ms_to_ns(SYNC_MS));
    }
    if (o->lines.length == 0 && o->sync_at_ns != NEVER_NS &&
        (is_last || clock_now_ns() >= o->sync_at_ns)) {
        report(o, audit_file_sync(o->path));
        o->sync_at_ns = NEVER_NS;
    }
}

/* Waits for work, and takes the queue's lines. After a failed write to either file, new lines wait
 * in the queue, which limits their size. Returns false when the thread must end. */
static bool take(struct audit *audit, struct writer *w)
{
    bool failed = w->admin.lines.length > 0 || w->all.lines.length > 0;
    int64_t sync_at_ns = ns_min(w->admin.sync_at_ns, w->all.sync_at_ns);
    worker_lock(&audit->worker);
    struct audit_time time = now();
    int64_t until_ns = failed ? time.now_ns + ms_to_ns(RETRY_MS)
                              : ns_min(sync_at_ns, audit_queue_tick(&audit->queue, time));
    audit->wants_lines = !failed;
    if (!audit->worker.stopping && (failed || audit->queue.lines.length == 0)) {
        if (until_ns == NEVER_NS)
            worker_wait(&audit->worker);
        else
            (void)worker_wait_ms(&audit->worker, ns_max(until_ns - time.now_ns, 0) / NS_PER_MS + 1);
    }
    bool stopping = audit->worker.stopping;
    if (stopping)
        audit_queue_finish(&audit->queue, now());
    if (!failed || stopping) {
        output_take(&w->admin);
        output_take(&w->all);
    }
    worker_unlock(&audit->worker);
    return !stopping;
}

static void *run(void *context)
{
    struct audit *audit = context;
    struct writer w;
    output_init(&w.admin, audit->dir, "audit-admin.log", &audit->queue.admin_lines);
    output_init(&w.all, audit->dir, "audit.log", &audit->queue.lines);
    for (bool goes_on = true; goes_on;) {
        goes_on = take(audit, &w);
        output_write(&w.admin, !goes_on);
        output_write(&w.all, !goes_on);
    }
    buffer_release(&w.admin.lines);
    buffer_release(&w.all.lines);
    return NULL;
}

struct audit *audit_open(const char *dir)
{
    struct audit *audit = check_calloc(1, sizeof *audit);
    audit->dir = dir;
    audit_queue_init(&audit->queue);
    if (worker_start(&audit->worker, "coordd-audit", run, audit))
        return audit;
    free(audit);
    return NULL;
}

void audit_close(struct audit *audit)
{
    if (audit == NULL)
        return;
    uint32_t io = pending_io_begin(IO_SYNC, 0); /* lets the watchdog notice a hung disk */
    worker_end(&audit->worker);
    pending_io_end(io);
    buffer_release(&audit->queue.lines);
    buffer_release(&audit->queue.admin_lines);
    free(audit);
}

void audit_write(struct audit *audit, enum audit_class class, const char *event,
                 const struct log_field *fields, size_t count)
{
    char text[LINE_BYTES_MAX];
    (void)log_format_event(text, class == AUDIT_CLASS_REFUSAL ? REFUSAL_BYTES_MAX : sizeof text,
                           event, fields, count);
    worker_lock(&audit->worker);
    bool dropping = audit->queue.dropped > 0;
    audit_queue_add(&audit->queue, class, text, now());
    if (audit->wants_lines &&
        (audit->queue.lines.length > 0 || (!dropping && audit->queue.dropped > 0)))
        worker_rouse(&audit->worker);
    worker_unlock(&audit->worker);
}

static const char *next_string(const char *string)
{
    return string + strlen(string) + 1;
}

void audit_write_effect(struct audit *audit, const struct effect *e)
{
    struct log_field fields[FIELDS_MAX];
    const char *event = (const char *)e->bytes->data, *end = event + e->bytes->length;
    size_t count = 0;
    for (const char *key = next_string(event); key < end && count < FIELDS_MAX;
         key = next_string(next_string(key)))
        fields[count++] = log_text(key, next_string(key));
    audit_write(audit, (enum audit_class)e->number, event, fields, count);
}
