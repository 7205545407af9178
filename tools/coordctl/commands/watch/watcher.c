/* watcher.c - watch: the present state, then one line, or a run of a command, for each
 * event.
 *
 * The library calls back in its own thread, where nothing may block on the cell;
 * so events go through a queue to the main thread. When the queue is full the callback
 * waits: a slow reader of our output slows nobody but us, and once the library has
 * 1024 more waiting, they become one resync. In the shell the callback never waits, because it
 * would delay the news of a lost lock: a full queue becomes one resync at once. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/watch/watcher.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/event_run.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/watch/options.h"

enum { QUEUE_COUNT_MAX = 256, SHELL_QUEUE_COUNT_MAX = 2048, MS_PER_S = 1000 };

struct record {
    coord_event_kind kind; /* 0: the present state */
    uint64_t revision;
    bool exists;
    coord_stat stat;
    char *path;  /* owned */
    char *value; /* owned; NULL: not asked for, or changed again since */
    size_t value_length;
};

struct queue {
    pthread_mutex_t mutex;
    pthread_cond_t taken;
    struct record *records; /* owned; a ring */
    size_t first, count, capacity;
    bool never_waits;
    bool closed;         /* nobody takes any more */
    const char *opening; /* the watched path, while the callback must not wait for ever */
    int64_t open_deadline_ms;
    uint64_t resynced; /* events up to this revision are covered by a resync */
};

struct watcher {
    bool resynced;             /* an access list may have changed since the last check */
    const struct arguments *a; /* borrowed */
    struct cell *cell;         /* borrowed */
    coord_watch *watch;        /* owned */
    struct queue queue;
    uint64_t shown; /* the revision of the present state */
    bool told;      /* to end, by a signal */
};

static void record_release(struct record *r)
{
    free(r->path);
    free(r->value);
}

static struct record record_of(const coord_event *e)
{
    struct record r = {.kind = e->kind,
                       .revision = e->revision,
                       .exists = e->exists,
                       .stat = e->stat,
                       .path = memory_join(e->path, "", "")};
    if (e->value != NULL) {
        r.value = memory_copy(e->value, e->value_length);
        r.value_length = e->value_length;
    }
    return r;
}

/* Nobody takes events before the watch is open, and a failing open waits for the callback. So
 * until then the wait is limited, and the queued events become one resync. */
static void wait_for_room(struct queue *q, uint64_t revision)
{
    if (q->opening == NULL) {
        pthread_cond_wait(&q->taken, &q->mutex);
        return;
    }
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += q->open_deadline_ms / MS_PER_S + 1;
    if (!q->never_waits &&
        (pthread_cond_timedwait(&q->taken, &q->mutex, &until) == 0 || q->opening == NULL))
        return;
    for (size_t i = 0; i < q->capacity; i++)
        record_release(&q->records[i]);
    q->records[q->first] = record_of(
        &(coord_event){.kind = COORD_EVENT_RESYNC, .path = q->opening, .revision = revision});
    q->count = 1;
    q->resynced = revision;
}

static void queue_put(void *context, const coord_event *event)
{
    struct queue *q = context;
    pthread_mutex_lock(&q->mutex);
    while (q->count == q->capacity && !q->closed)
        wait_for_room(q, event->revision);
    bool repeats_resync = event->kind == COORD_EVENT_RESYNC && event->revision == q->resynced;
    if (!q->closed && (event->revision > q->resynced || repeats_resync)) {
        q->records[(q->first + q->count) % q->capacity] = record_of(event);
        q->count++;
    }
    pthread_mutex_unlock(&q->mutex);
    signals_wake();
}

/* *ret is then the caller's to release. */
static bool queue_take(struct queue *q, struct record *ret)
{
    pthread_mutex_lock(&q->mutex);
    bool some = q->count > 0;
    if (some) {
        *ret = q->records[q->first];
        q->first = (q->first + 1) % q->capacity;
        q->count--;
        pthread_cond_signal(&q->taken);
    }
    pthread_mutex_unlock(&q->mutex);
    return some;
}

static void queue_close(struct queue *q)
{
    pthread_mutex_lock(&q->mutex);
    q->closed = true;
    pthread_cond_signal(&q->taken);
    pthread_mutex_unlock(&q->mutex);
}

static const char *kind_word(const struct record *r)
{
    if (event_word(r->kind) != NULL)
        return event_word(r->kind);
    return r->exists ? "present" : "absent";
}

static void print_json(const struct record *r)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "event", kind_word(r));
    json_add_text(object, "path", r->path);
    json_add_u64(object, "revision", r->revision);
    json_add_bool(object, "exists", r->exists);
    if (r->value != NULL)
        json_add_content(object, "content", r->value, r->value_length);
    if (r->exists)
        json_add_stat(object, &r->stat);
    json_finish(object, true, stdout);
}

static void print_line(const struct record *r)
{
    printf("%-13s  ", kind_word(r));
    text_write(stdout, r->path, strlen(r->path));
    printf("  revision %" PRIu64, r->revision);
    if (r->exists)
        printf("  %" PRIu32 " bytes", r->stat.content_bytes);
    if (r->value != NULL) {
        fputs("  ", stdout);
        text_write(stdout, r->value, r->value_length);
    }
    putchar('\n');
}

/* EXIT_DONE, or what the watch ends with. *told: by a signal. */
static int run_command(const struct arguments *a, const struct record *r, bool *told)
{
    for (int i = 0; i < 2 && !*told; i++) /* one of two may be our own that wakes */
        *told = signals_is_end(signals_wait(0));
    if (*told)
        return EXIT_DONE;
    const struct event_words words = {.kind = kind_word(r),
                                      .path = r->path,
                                      .revision = r->revision,
                                      .generation = r->exists ? r->stat.content_generation : 0,
                                      .exists = r->exists,
                                      .value = r->value,
                                      .value_length = r->value_length};
    int code = event_run(option_text(a, &option_exec), &words, told);
    if (code != 0 && !*told)
        text_message("%s: CMD exited with code %d for the %s event of revision %" PRIu64, r->path,
                     code, words.kind, r->revision);
    return *told ? EXIT_DONE : code;
}

/* The same for what is printed. */
static int handle(const struct arguments *a, struct record *r, bool *told)
{
    int code = EXIT_DONE;
    if (option_text(a, &option_exec) != NULL) {
        code = run_command(a, r, told);
    } else {
        if (a->format == OUTPUT_JSON)
            print_json(r);
        else
            print_line(r);
        code = output_flush() ? EXIT_DONE : EXIT_REFUSED;
    }
    record_release(r);
    return code;
}

/* What was shown as present is as late as `shown`: what came of the node itself until then is
 * in there. */
static bool is_in_there(const struct arguments *a, const struct record *r, uint64_t shown)
{
    return r->revision <= shown && r->kind != COORD_EVENT_RESYNC &&
           strcmp(r->path, paths_inside(a->operands[0])) == 0;
}

size_t watcher_pending(struct watcher *w)
{
    pthread_mutex_lock(&w->queue.mutex);
    size_t count = w->queue.count;
    pthread_mutex_unlock(&w->queue.mutex);
    return count;
}

int watcher_print(struct watcher *w)
{
    int code = EXIT_DONE;
    struct record r;
    for (size_t left = watcher_pending(w);
         left > 0 && code == EXIT_DONE && !w->told && queue_take(&w->queue, &r); left--) {
        w->resynced |= r.kind == COORD_EVENT_RESYNC;
        if (is_in_there(w->a, &r, w->shown)) {
            record_release(&r);
            continue;
        }
        char *inside = r.path;
        r.path = memory_join(cell_spell(w->cell, inside), "", "");
        free(inside);
        code = handle(w->a, &r, &w->told);
    }
    return code;
}

/* A watch of a path that has become unreadable would stay silent. */
static bool has_lost_right(struct cell *cell, struct watcher *w)
{
    enum { PROBE_MS = 1000 }; /* short, because events and signals wait meanwhile */
    coord_stat stat;
    coord_error error = coord_stat_get(cell->session, w->a->operands[0], PROBE_MS, &stat);
    w->resynced = error == COORD_ERR_TIMEOUT;
    return error == COORD_ERR_PERMISSION;
}

static int follow(struct cell *cell, const struct arguments *a, struct watcher *w)
{
    for (;;) {
        int code = watcher_print(w);
        if (code != EXIT_DONE || w->told)
            return code;
        if (watcher_pending(w) > 0)
            continue;
        if (atomic_load(&cell->session_lost))
            return text_fail(EXIT_LOST, "%s: the session expired; the watch has ended",
                             a->operands[0]);
        if (w->resynced && has_lost_right(cell, w))
            return cell_refused(cell, a->operands[0], COORD_ERR_PERMISSION);
        w->told = signals_is_end(signals_wait(w->resynced ? 0 : -1));
    }
}

/* With its content, if that is to be shown: then of a moment that is later than `stat`. If the
 * node has gone until then, events tell that. */
static int show_present(struct cell *cell, const struct arguments *a, const coord_stat *stat,
                        bool *told, uint64_t *ret_shown)
{
    const char *path = a->operands[0];
    struct record r = {.exists = stat->size != 0, .stat = *stat};
    if (option_is_set(a, &option_with_value) && r.exists) {
        void *content;
        coord_error error =
            coord_get(cell->session, path, a->deadline_ms, &content, &r.value_length, &r.stat);
        if (error != COORD_OK && error != COORD_ERR_NO_NODE)
            return cell_refused(cell, path, error);
        if (error == COORD_OK) {
            r.value = memory_copy(content, r.value_length);
            coord_free(content);
        }
    }
    r.path = memory_join(path, "", "");
    r.revision = r.exists ? r.stat.modified_revision : 0;
    *ret_shown = r.revision;
    return handle(a, &r, told);
}

static uint32_t what_of(const struct arguments *a)
{
    uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_LOCK;
    what |= option_is_set(a, &option_recursive) ? COORD_WATCH_SUBTREE : 0;
    what |= option_is_set(a, &option_children) ? COORD_WATCH_CHILDREN : 0;
    what |= option_is_set(a, &option_with_value) ? COORD_WATCH_VALUE : 0;
    return what;
}

static int watch(struct cell *cell, const struct arguments *a, struct watcher *w)
{
    struct queue *q = &w->queue;
    coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
    options.what = what_of(a);
    options.from_revision = option_number(a, &option_from);
    coord_stat stat;
    coord_error error = coord_watch_open_with(cell->session, a->operands[0], &options, queue_put, q,
                                              a->deadline_ms, &stat, &w->watch);
    if (error != COORD_OK)
        return cell_refused(cell, a->operands[0], error);
    pthread_mutex_lock(&q->mutex);
    if (!q->never_waits)
        q->opening = NULL;
    pthread_mutex_unlock(&q->mutex);
    return option_number(a, &option_from) == 0 ? show_present(cell, a, &stat, &w->told, &w->shown)
                                               : EXIT_DONE;
}

int watcher_open(struct cell *cell, const struct arguments *a, struct watcher **ret)
{
    size_t capacity = cell->in_shell ? SHELL_QUEUE_COUNT_MAX : QUEUE_COUNT_MAX;
    struct watcher *w = memory_resize(NULL, 1, sizeof(*w));
    *w = (struct watcher){.a = a,
                          .cell = cell,
                          .queue = {.records = memory_resize(NULL, capacity, sizeof(struct record)),
                                    .capacity = capacity,
                                    .never_waits = cell->in_shell,
                                    .opening = paths_inside(a->operands[0]),
                                    .open_deadline_ms = a->deadline_ms}};
    pthread_mutex_init(&w->queue.mutex, NULL);
    pthread_cond_init(&w->queue.taken, NULL);
    int code = watch(cell, a, w);
    if (code == EXIT_DONE)
        *ret = w;
    else
        watcher_close(w);
    return code;
}

void watcher_close(struct watcher *w)
{
    if (w == NULL)
        return;
    queue_close(&w->queue);
    coord_watch_close(w->watch);
    for (struct record r; queue_take(&w->queue, &r);)
        record_release(&r);
    pthread_cond_destroy(&w->queue.taken);
    pthread_mutex_destroy(&w->queue.mutex);
    free(w->queue.records);
    free(w);
}

int watcher_run(struct cell *cell, const struct arguments *a)
{
    int code = cell_need_session_to_follow(cell);
    if (code != EXIT_DONE)
        return code;
    struct watcher *w = NULL;
    code = watcher_open(cell, a, &w);
    if (code == EXIT_DONE)
        code = follow(cell, a, w);
    watcher_close(w);
    return code;
}
