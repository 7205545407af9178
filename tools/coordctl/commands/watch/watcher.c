/* watcher.c - watch: the present state, then one line, or a run of a command, for each
 * event. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/watch/watcher.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/arrivals.h"
#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/event_run.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/renew.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/watch/event_queue.h"
#include "tools/coordctl/commands/watch/node_states.h"
#include "tools/coordctl/commands/watch/options.h"

struct watcher {
    bool resynced;             /* an access list may have changed since the last check */
    const struct arguments *a; /* borrowed */
    struct cell *cell;         /* borrowed */
    coord_watch *watch;        /* owned */
    struct event_queue queue;
    struct node_states *states; /* owned; NULL without --exec */
    uint64_t shown;             /* the revision of the present state */
    bool told;                  /* to end, by a signal */
};

static bool wants_value(const struct arguments *a)
{
    return option_is_set(a, &option_with_value) || option_text(a, &option_exec) != NULL;
}

static const char *kind_word(const struct record *r, bool exists)
{
    if (r->is_resync)
        return event_word(COORD_EVENT_RESYNC);
    if (event_word(r->kind) != NULL)
        return event_word(r->kind);
    return exists ? "present" : "absent";
}

static void print_json(const struct record *r)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "event", kind_word(r, r->exists));
    json_add_text(object, "path", r->path);
    json_add_u64(object, "revision", r->revision);
    if (r->kind == COORD_EVENT_RESYNC)
        cJSON_AddNullToObject(object, "exists");
    else
        json_add_bool(object, "exists", !record_is_missing(r));
    if (r->value != NULL)
        json_add_content(object, "content", r->value, r->value_length);
    if (r->exists)
        json_add_stat(object, &r->stat);
    json_finish(object, true, stdout);
}

static void print_line(const struct record *r)
{
    printf("%-13s  ", kind_word(r, r->exists));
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

/* CMD cannot be given the node's state. follow() notices if the session has expired, or if the
 * watched node itself is unreadable. A ZooKeeper client can create a name that is invalid in a
 * read. */
static int leave_out(const struct record *r, coord_error error)
{
    text_message("%s: CMD is not run for the %s event of revision %" PRIu64 ": %s", r->path,
                 kind_word(r, r->exists), r->revision, coord_error_text(error));
    bool goes_on =
        error == COORD_ERR_PERMISSION || error == COORD_ERR_EXPIRED || error == COORD_ERR_INVALID;
    return goes_on ? EXIT_DONE : cell_exit_code(error);
}

/* Returns EXIT_DONE, or the code that the watch ends with. `inside` is the path without a cell. */
static int run_command(struct watcher *w, const struct record *r, const char *inside)
{
    for (int i = 0; i < 2 && !w->told; i++) /* one of two may be our own that wakes */
        w->told = signals_is_end(signals_wait(0));
    if (w->told)
        return EXIT_DONE;
    struct node_state state;
    uint64_t since =
        r->kind == COORD_EVENT_RESYNC && r->revision < w->shown ? w->shown : r->revision;
    coord_error error = node_states_find(w->states, r, inside, since, &state, &w->told);
    if (w->told)
        return EXIT_DONE;
    if (error != COORD_OK)
        return leave_out(r, error);
    const struct event_words words = {.kind = kind_word(r, state.exists),
                                      .path = r->path,
                                      .revision = r->revision,
                                      .generation = state.generation,
                                      .exists = state.exists,
                                      .value = state.value,
                                      .value_length = state.length};
    int code = event_run(option_text(w->a, &option_exec), &words, &w->told);
    if (code != 0 && !w->told)
        text_message("%s: CMD exited with code %d for the %s event of revision %" PRIu64, r->path,
                     code, words.kind, r->revision);
    free(state.value);
    return w->told ? EXIT_DONE : code;
}

/* Runs CMD or prints the record, and releases it. Returns as run_command does. */
static int handle(struct watcher *w, struct record *r, const char *inside)
{
    int code = EXIT_DONE;
    if (w->states != NULL) {
        code = run_command(w, r, inside);
    } else {
        if (w->a->format == OUTPUT_JSON)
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
    return event_queue_count(&w->queue);
}

int watcher_print(struct watcher *w)
{
    int code = EXIT_DONE;
    struct record r;
    for (size_t left = watcher_pending(w);
         left > 0 && code == EXIT_DONE && !w->told && event_queue_take(&w->queue, &r); left--) {
        w->resynced |= r.kind == COORD_EVENT_RESYNC;
        if (is_in_there(w->a, &r, w->shown)) {
            record_release(&r);
            continue;
        }
        char *inside = r.path;
        r.path = memory_join(cell_spell(w->cell, inside), "", "");
        code = handle(w, &r, inside);
        free(inside);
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
            return RENEW_WANTED;
        if (w->resynced && has_lost_right(cell, w))
            return cell_refused(cell, a->operands[0], COORD_ERR_PERMISSION);
        w->told = signals_is_end(signals_wait(w->resynced ? 0 : -1));
    }
}

/* With its content, if that is to be shown: then of a moment that is later than `stat`. If the
 * node has gone until then, events tell that. */
static int show_present(struct cell *cell, const struct arguments *a, const coord_stat *stat,
                        struct watcher *w)
{
    const char *path = a->operands[0];
    struct record r = {.exists = stat->size != 0, .stat = *stat};
    if (wants_value(a) && r.exists) {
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
    w->shown = r.revision;
    return handle(w, &r, paths_inside(path));
}

static uint32_t what_of(const struct arguments *a)
{
    uint32_t what = COORD_WATCH_CONTENT | COORD_WATCH_LOCK;
    what |= option_is_set(a, &option_recursive) ? COORD_WATCH_SUBTREE : 0;
    what |= option_is_set(a, &option_children) ? COORD_WATCH_CHILDREN : 0;
    what |= wants_value(a) ? COORD_WATCH_VALUE : 0;
    return what;
}

static int watch(struct cell *cell, const struct arguments *a, struct watcher *w)
{
    coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
    options.what = what_of(a);
    options.from_revision = option_number(a, &option_from);
    coord_stat stat;
    coord_error error =
        coord_watch_open_with(cell->session, a->operands[0], &options, event_queue_put, &w->queue,
                              a->deadline_ms, &stat, &w->watch);
    if (error != COORD_OK)
        return cell_refused(cell, a->operands[0], error);
    event_queue_start(&w->queue);
    return option_number(a, &option_from) == 0 ? show_present(cell, a, &stat, w) : EXIT_DONE;
}

/* ---- after an expiry ---- */

struct present {
    struct arrivals answered;
    coord_error error;
    char detail[256];
    uint64_t revision; /* of the answer */
    struct record record;
};

static void on_present(void *context, const coord_result *result)
{
    struct present *p = context;
    p->error = result->error == COORD_ERR_NO_NODE ? COORD_OK : result->error;
    snprintf(p->detail, sizeof(p->detail), "%s", result->detail);
    p->revision = result->revision;
    p->record = (struct record){.exists = result->error == COORD_OK, .stat = result->stat};
    p->record.revision = p->record.exists ? result->stat.modified_revision : 0;
    if (result->content != NULL) {
        p->record.value = memory_copy(result->content, result->length);
        p->record.value_length = result->length;
    }
    arrivals_note(&p->answered);
}

/* Reads the node, and opens the watch at the revision of that read. */
static void reopen(struct watcher *w, struct present *p)
{
    const struct arguments *a = w->a;
    coord_session *session = w->cell->session;
    arrivals_begin(&p->answered);
    coord_error error =
        wants_value(a)
            ? coord_get_async(session, a->operands[0], a->deadline_ms, on_present, p)
            : coord_stat_get_async(session, a->operands[0], a->deadline_ms, on_present, p);
    arrivals_await(&p->answered, error == COORD_OK);
    if (p->error != COORD_OK)
        return;
    coord_watch_options options = COORD_WATCH_OPTIONS_INIT;
    options.what = what_of(a);
    options.from_revision = p->revision;
    if (error == COORD_OK)
        error = coord_watch_open_with(session, a->operands[0], &options, event_queue_put, &w->queue,
                                      a->deadline_ms, NULL, &w->watch);
    p->error = error;
    snprintf(p->detail, sizeof(p->detail), "%s", coord_error_detail());
}

/* Reports that events are missing, and then the present state. */
static int resume(struct watcher *w)
{
    const char *path = w->a->operands[0];
    struct present p = {.error = COORD_OK};
    signals_end_with(EXIT_DONE);
    reopen(w, &p);
    signals_end_no_more();
    int code = p.error == COORD_OK ? EXIT_DONE : renew_or_refuse(w->cell, path, p.error, p.detail);
    if (code == EXIT_DONE) {
        event_queue_start(&w->queue);
        struct record resync = {.kind = COORD_EVENT_RESYNC};
        if (w->states != NULL) { /* another read could be newer than the state that follows */
            resync = p.record;
            resync.is_resync = true;
            if (resync.value != NULL)
                resync.value = memory_copy(resync.value, resync.value_length);
        }
        resync.revision = p.revision;
        resync.path = memory_join(path, "", "");
        code = handle(w, &resync, paths_inside(path));
    }
    if (code != EXIT_DONE) {
        record_release(&p.record);
        return code;
    }
    p.record.path = memory_join(path, "", "");
    w->shown = p.record.revision;
    return handle(w, &p.record, paths_inside(path));
}

/* ---- the whole watch ---- */

static struct watcher *watcher_new(struct cell *cell, const struct arguments *a)
{
    struct watcher *w = memory_resize(NULL, 1, sizeof(*w));
    *w = (struct watcher){.a = a, .cell = cell};
    event_queue_init(&w->queue, paths_inside(a->operands[0]), a->deadline_ms);
    event_queue_set_waiting(&w->queue, !cell->in_shell);
    if (option_text(a, &option_exec) != NULL)
        w->states = node_states_new(cell, &w->queue);
    return w;
}

int watcher_open(struct cell *cell, const struct arguments *a, struct watcher **ret)
{
    struct watcher *w = watcher_new(cell, a);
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
    event_queue_close(&w->queue);
    coord_watch_close(w->watch);
    node_states_free(w->states);
    event_queue_release(&w->queue);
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
    while (code == RENEW_WANTED && (code = renew_session(cell, a->operands[0])) == RENEW_WANTED) {
        w = watcher_new(cell, a);
        code = resume(w);
        if (code == EXIT_DONE)
            code = follow(cell, a, w);
        watcher_close(w);
    }
    return code;
}
