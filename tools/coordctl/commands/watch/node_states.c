/* node_states.c - see node_states.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/watch/node_states.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/signals.h"

enum {
    KNOWN_BYTES_MAX = 32 << 20, /* twice READS_MAX contents; beyond it, all states are forgotten */
    READS_MAX = 64,             /* in flight, for so many events at the head of the queue */
    SUCCESSOR_WAIT_MS = 20,     /* an overtaken write waits so long for the next, to save a read */
};

/* The latest state of a node that was found or read. */
struct known {
    char *path; /* owned */
    struct node_state state;
    bool is_read; /* so it is the last state of its revision */
};

/* One read. The library's thread fills `error` and `state`, and then sets is_answered. */
struct reading {
    char *path; /* owned; NULL: the slot is free */
    uint64_t since;
    atomic_bool is_answered;
    coord_error error;
    struct node_state state;
};

struct node_states {
    struct cell *cell;
    struct event_queue *queue;
    void *known; /* owned; a tree of tsearch */
    size_t known_bytes;
    struct reading readings[READS_MAX];
};

static struct node_state copy_of(struct node_state state)
{
    state.value = state.value != NULL ? memory_copy(state.value, state.length) : NULL;
    return state;
}

/* ---- remembered states ---- */

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct known *)a)->path, ((const struct known *)b)->path);
}

static size_t known_bytes(const struct known *k)
{
    return sizeof(*k) + strlen(k->path) + k->state.length;
}

static void known_free(void *known)
{
    struct known *k = known;
    free(k->path);
    free(k->state.value);
    free(k);
}

static struct known *known_find(const struct node_states *s, char *path)
{
    struct known *const *found = tfind(&(struct known){.path = path}, &s->known, by_path);
    return found != NULL ? *found : NULL;
}

static void forget_all(struct node_states *s)
{
    tdestroy(s->known, known_free);
    s->known = NULL;
    s->known_bytes = 0;
}

/* Keeps the newer state. A deletion that an event reports needs no entry. */
static void remember(struct node_states *s, char *path, struct node_state state, bool is_read)
{
    struct known *k = known_find(s, path);
    if (k != NULL &&
        (k->state.revision > state.revision || (k->state.revision == state.revision && k->is_read)))
        return;
    if (k != NULL) {
        s->known_bytes -= known_bytes(k);
        tdelete(k, &s->known, by_path);
        known_free(k);
    }
    if (!state.exists && !is_read)
        return;
    k = memory_resize(NULL, 1, sizeof(*k));
    *k = (struct known){memory_join(path, "", ""), copy_of(state), is_read};
    s->known_bytes += known_bytes(k);
    if (tsearch(k, &s->known, by_path) == NULL)
        abort();
}

/* ---- states in events ---- */

static bool is_write(const struct record *r)
{
    return r->kind == COORD_EVENT_CREATED || r->kind == COORD_EVENT_CONTENT;
}

static bool is_lock(const struct record *r)
{
    return r->kind == COORD_EVENT_LOCK_HELD || r->kind == COORD_EVENT_LOCK_FREE;
}

/* Returns whether the record has its node's state. ret->value is borrowed from it. */
static bool state_in(const struct record *r, struct node_state *ret)
{
    bool is_missing = record_is_missing(r);
    if (!is_missing && r->value == NULL)
        return false;
    *ret = (struct node_state){.revision = r->revision, .exists = !is_missing};
    if (!is_missing) {
        ret->generation = is_write(r) ? r->revision : r->stat.content_generation;
        ret->value = r->value;
        ret->length = r->value_length;
    }
    return true;
}

/* Looks for the state in `event`, and then in the queue from `next` on. */
static bool find_in_events(const struct node_states *s, const struct record *event, size_t next,
                           struct node_state *ret)
{
    for (const struct record *r = event; r != NULL; r = event_queue_at(s->queue, next++))
        if (r->revision >= event->revision && strcmp(r->path, event->path) == 0 && state_in(r, ret))
            return true;
    return false;
}

static bool is_answer_for(const struct known *k, const struct record *event)
{
    return k != NULL && k->is_read && k->state.revision >= event->revision;
}

/* Applies the three rules of node_states.h. ret->value is borrowed while the queue is locked. */
static bool look_up(const struct node_states *s, const struct record *event, size_t next,
                    struct node_state *ret)
{
    const struct known *k = known_find(s, event->path);
    bool is_unchanged = k != NULL && k->state.exists && is_lock(event) && event->exists &&
                        k->state.generation == event->stat.content_generation;
    if (!is_unchanged && find_in_events(s, event, next, ret))
        return true;
    if (k == NULL || !(is_unchanged || is_answer_for(k, event)))
        return false;
    *ret = k->state;
    return true;
}

/* ---- reads ---- */

static void on_answer(void *context, const coord_result *result)
{
    struct reading *r = context;
    r->error = result->error == COORD_ERR_NO_NODE ? COORD_OK : result->error;
    r->state = (struct node_state){.revision = result->revision};
    if (result->error == COORD_OK) {
        r->state.exists = true;
        r->state.generation = result->stat.content_generation;
        r->state.length = result->length;
        if (result->content != NULL)
            r->state.value = memory_copy(result->content, result->length);
    }
    atomic_store(&r->is_answered, true);
    signals_wake();
}

static void reading_release(struct reading *r)
{
    free(r->path);
    free(r->state.value);
    *r = (struct reading){0};
}

/* Starts a read of the event's node, unless one is in flight or no slot is free. */
static void ask(struct node_states *s, const struct record *event)
{
    struct reading *r = NULL;
    for (size_t i = 0; i < READS_MAX; i++) {
        if (s->readings[i].path == NULL)
            r = &s->readings[i];
        else if (strcmp(s->readings[i].path, event->path) == 0)
            return;
    }
    if (r == NULL)
        return;
    r->path = memory_join(event->path, "", "");
    r->since = event->revision;
    char *address = walk_address(event->path);
    coord_error error = coord_get_async(s->cell->session, address, COORD_FOREVER, on_answer, r);
    free(address);
    if (error != COORD_OK)
        on_answer(r, &(coord_result){.error = error});
}

/* Also asks for the events that follow, so that their reads overlap with the runs of the command.
 * The queue is locked. */
static void ask_ahead(struct node_states *s, const struct record *event, bool also_overtaken)
{
    struct node_state unused;
    for (size_t next = 0; next < READS_MAX && event != NULL; next++) {
        bool is_overtaken = is_write(event) && event->value == NULL;
        if ((also_overtaken || !is_overtaken) && !look_up(s, event, next, &unused))
            ask(s, event);
        event = event_queue_at(s->queue, next);
    }
}

/* Remembers the answers that have come. Returns the error of a read that was made for `event`. */
static coord_error collect(struct node_states *s, const struct record *event)
{
    coord_error error = COORD_OK;
    for (struct reading *r = s->readings; r < s->readings + READS_MAX; r++) {
        if (!atomic_load(&r->is_answered))
            continue;
        if (r->error == COORD_OK)
            remember(s, r->path, r->state, true);
        else if (r->since >= event->revision && strcmp(r->path, event->path) == 0)
            error = r->error;
        reading_release(r);
    }
    return error;
}

/* Returns COORD_ERR_TIMEOUT while the state is unknown. */
static coord_error attempt(struct node_states *s, const struct record *event, int64_t waited_ms,
                           struct node_state *ret)
{
    coord_error error = collect(s, event);
    struct node_state found;
    pthread_mutex_lock(&s->queue->mutex);
    bool is_found = look_up(s, event, 0, &found);
    if (is_found)
        *ret = copy_of(found);
    if (is_found ? is_answer_for(known_find(s, event->path), event) : error == COORD_OK)
        ask_ahead(s, event, waited_ms >= SUCCESSOR_WAIT_MS);
    pthread_mutex_unlock(&s->queue->mutex);
    if (is_found)
        return COORD_OK;
    return error != COORD_OK ? error : COORD_ERR_TIMEOUT;
}

static coord_error wait_for_state(struct node_states *s, const struct record *event,
                                  struct node_state *ret, bool *told)
{
    const int64_t began_ms = signals_now_ms(), deadline_ms = s->cell->deadline_ms;
    bool is_reported = false;
    coord_error error = COORD_ERR_TIMEOUT;
    event_queue_set_waiting(s->queue, false); /* the answer comes behind the library's events */
    for (int64_t waited_ms = 0; error == COORD_ERR_TIMEOUT;) {
        if (!is_reported && waited_ms >= deadline_ms) {
            text_message("%s: CMD waits until the node can be read",
                         cell_spell(s->cell, event->path));
            is_reported = true;
        }
        int64_t wait_ms = is_reported ? -1 : deadline_ms - waited_ms;
        if (waited_ms < SUCCESSOR_WAIT_MS)
            wait_ms = SUCCESSOR_WAIT_MS - waited_ms;
        *told = signals_is_end(signals_wait(wait_ms));
        waited_ms = signals_now_ms() - began_ms;
        error = *told ? COORD_ERR_CANCELLED : attempt(s, event, waited_ms, ret);
    }
    event_queue_set_waiting(s->queue, true);
    return error;
}

coord_error node_states_find(struct node_states *s, const struct record *event, const char *path,
                             uint64_t since, struct node_state *ret, bool *told)
{
    struct record wanted = *event;
    wanted.path = memory_join(path, "", "");
    wanted.revision = since;
    if (s->known_bytes > KNOWN_BYTES_MAX)
        forget_all(s);
    coord_error error = attempt(s, &wanted, 0, ret);
    if (error == COORD_ERR_TIMEOUT)
        error = wait_for_state(s, &wanted, ret, told);
    if (error == COORD_OK)
        remember(s, wanted.path, *ret, false);
    free(wanted.path);
    return error;
}

struct node_states *node_states_new(struct cell *cell, struct event_queue *queue)
{
    struct node_states *s = memory_resize(NULL, 1, sizeof(*s));
    *s = (struct node_states){.cell = cell, .queue = queue};
    return s;
}

void node_states_free(struct node_states *s)
{
    if (s == NULL)
        return;
    for (struct reading *r = s->readings; r < s->readings + READS_MAX; r++) {
        if (r->path != NULL)
            coord_cancel(s->cell->session, r);
        while (r->path != NULL && !atomic_load(&r->is_answered))
            signals_sleep(1); /* the watch may go on, so a signal must stay pending */
        reading_release(r);
    }
    forget_all(s);
    free(s);
}
