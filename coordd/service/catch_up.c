/* catch_up.c - watches that come back with what they know, and readers that are
 * slow.
 *
 * Both are told from the history what they missed, in full and in order: all of a
 * stream in one go, so that a thousand watches that come back cost little more
 * than one. If the history does not reach back, or there is too much to look at,
 * or an answer cannot wait, they get one RESYNC(R) instead: everything later than
 * R will be told. Never silence.
 *
 * Progress marks tell a stream that all its watches are told up to a revision, so
 * that a client which comes back asks for little. */
#include <stdlib.h>

#include "coordd/service/inner.h"
#include "coordd/state/acl.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

static void resync(struct service *sv, struct client_stream *s, const struct watch *w,
                   uint64_t revision)
{
    struct event_text event = {
        .watch = w->id, .kind = COORD__V1__EVENT__KIND__RESYNC, .revision = revision};

    budget_spend(&sv->budget, WORK_ITEM);
    streams_event(sv, s, &event);
}

void catch_up_torn(struct service *sv, struct client_stream *s, struct watch *w, uint64_t revision)
{
    resync(sv, s, w, revision);
    catch_up_later(w, revision);
}

/* The Stat as it was after `revision`, if nothing changed it since. */
static struct slice stat_of(const struct service *sv, const struct state_past *past,
                            struct buffer *bytes)
{
    Coord__V1__Stat *stat;
    bool current;

    buffer_clear(bytes);
    if (past->kind == STATE_EVENT_DELETED || !state_stat(sv->state, past->path, bytes))
        return slice_of(NULL, 0);
    stat = coord__v1__stat__unpack(NULL, bytes->length, bytes->data);
    CHECK(stat != NULL);
    current = stat->modified_revision == past->revision &&
              !state_history_superseded(sv->state, past->revision, past->index);
    coord__v1__stat__free_unpacked(stat, NULL);
    return current ? buffer_slice(bytes) : slice_of(NULL, 0);
}

void catch_up_later(struct watch *w, uint64_t told)
{
    watches_set_missed(w, true);
    w->told = told;
}

/* ---- going through the history ---- */

/* The watches of a stream that are behind, to be found by the name they watch. */
struct behind {
    struct watch **by_name; /* owned; a power of two of chains, each by id */
    size_t capacity;
    uint64_t told_min;
    uint32_t count;
    uint64_t looks;     /* at watches, but for the first of each chain */
    struct buffer stat; /* of the event at hand; an answer may wait in the replica's own */
};

static size_t slot_of(const struct behind *b, struct slice name)
{
    return (size_t)hash_bytes(0, name) & (b->capacity - 1);
}

static struct slice name_of(const struct watch *w)
{
    return slice_of(w->watched->path, w->watched->length);
}

/* Those whom the history has nothing for are told so here. */
static void behind_init(struct behind *b, struct service *sv, struct client_stream *s)
{
    *b = (struct behind){.capacity = 2, .told_min = UINT64_MAX, .stat = BUFFER_INIT};
    while (b->capacity < 2 * (size_t)s->missed_count)
        b->capacity *= 2;
    b->by_name = check_calloc(b->capacity, sizeof b->by_name[0]);
    budget_spend(&sv->budget, s->watches.count * WORK_LOOK);
    for (struct avl_node *at = avl_last(&s->watches); at != NULL; at = avl_previous(at)) {
        struct watch *w = container_of(at, struct watch, by_id);
        size_t slot = slot_of(b, name_of(w));

        if (!w->missed)
            continue;
        if (w->told < state_history_floor(sv->state)) {
            resync(sv, s, w, state_revision(sv->state));
            watches_set_missed(w, false);
            continue;
        }
        w->next_behind = b->by_name[slot];
        b->by_name[slot] = w;
        b->told_min = w->told < b->told_min ? w->told : b->told_min;
        b->count++;
    }
}

static void tell_those_at(struct service *sv, struct client_stream *s, struct behind *b,
                          struct slice name, const struct state_past *past)
{
    struct state_event event = {.not_elected = past->not_elected,
                                .revision = past->revision,
                                .index = past->index,
                                .path = past->path};
    struct watch *first = b->by_name[slot_of(b, name)];
    bool readable = false;
    uint32_t kind;

    budget_spend(&sv->budget, WORK_LOOK);
    for (struct watch *w = first; w != NULL; w = w->next_behind) {
        bool freed, wanted;

        b->looks += w != first;
        if (w->told >= past->revision || !slice_equal(name_of(w), name))
            continue;
        freed = watches_wants_freed(w, past->kind, past->path, past->was_free);
        wanted = watches_wants(w, past->kind, past->path, &kind);
        if (!readable && (freed || wanted)) {
            if (!acl_allows(sv->state, s->principal, past->path, ACL_READ))
                return;
            readable = true;
            event.stat = stat_of(sv, past, &b->stat);
        }
        if (freed)
            watches_send(sv, s, w, COORD__V1__EVENT__KIND__LOCK_FREE, &event);
        if (wanted)
            watches_send(sv, s, w, kind, &event);
    }
}

/* An access list has changed. */
static void resync_touched(struct service *sv, struct client_stream *s,
                           const struct state_past *past)
{
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        const struct watch *w = container_of(at, struct watch, by_id);

        if (w->missed && w->told < past->revision && watches_touches(w, past->path))
            resync(sv, s, w, past->revision);
    }
}

static void tell(struct service *sv, struct client_stream *s, struct behind *b,
                 const struct state_past *past)
{
    struct slice name = past->path;

    if (past->kind == STATE_EVENT_ACL) {
        b->looks += s->watches.count;
        resync_touched(sv, s, past);
        return;
    }
    tell_those_at(sv, s, b, name, past);
    while (name.length > 1) {
        name = path_parent(name);
        tell_those_at(sv, s, b, name, past);
    }
}

static void resync_all(struct service *sv, struct client_stream *s)
{
    for (struct avl_node *at = avl_first(&s->watches); at != NULL && s->missed_count > 0;
         at = avl_next(at)) {
        struct watch *w = container_of(at, struct watch, by_id);

        if (!w->missed)
            continue;
        resync(sv, s, w, state_revision(sv->state));
        watches_set_missed(w, false);
    }
}

/* All up to this revision was told; the rest comes when the reader has read that. */
static void stop_at(struct client_stream *s, uint64_t revision)
{
    s->lagging = true;
    for (struct avl_node *at = avl_first(&s->watches); at != NULL; at = avl_next(at)) {
        struct watch *w = container_of(at, struct watch, by_id);

        if (w->missed && w->told < revision)
            w->told = revision;
    }
}

/* One way through the history for all watches of a stream, in the order of
 * revisions. When as much was sent as makes a reader slow, the rest comes after
 * that has left: a part at a time, of whole revisions. */
static void go_through(struct service *sv, struct client_stream *s, struct behind *b)
{
    struct state_past past = {.revision = b->told_min, .index = UINT32_MAX};
    uint64_t before = b->told_min;

    for (uint32_t looked_at = 0; state_history_next(sv->state, past.revision, past.index, &past);
         looked_at++) {
        if (past.revision != before && streams_sent(sv, s) >= STREAM_LAG_BYTES) {
            stop_at(s, before);
            return;
        }
        if (looked_at == CATCH_UP_EVENTS_MAX || b->looks >= CATCH_UP_LOOKS_MAX ||
            streams_sent(sv, s) >= STREAM_TORN_BYTES_MAX) {
            resync_all(sv, s);
            return;
        }
        before = past.revision;
        tell(sv, s, b, &past);
    }
    for (struct avl_node *at = avl_first(&s->watches); at != NULL && s->missed_count > 0;
         at = avl_next(at)) {
        struct watch *w = container_of(at, struct watch, by_id);

        if (w->missed)
            watches_set_missed(w, false);
    }
}

void catch_up_stream(struct service *sv, struct client_stream *s)
{
    struct behind behind;

    s->awaits_line = false;
    if (s->missed_count == 0)
        return;
    behind_init(&behind, sv, s);
    if (behind.count > 0)
        go_through(sv, s, &behind);
    budget_spend(&sv->budget, behind.looks * WORK_LOOK);
    buffer_release(&behind.stat);
    free(behind.by_name);
}

/* No answer shows a state whose events are still to come. */
void catch_up_before_answer(struct service *sv, struct client_stream *s)
{
    if (!s->lagging)
        catch_up_stream(sv, s);
    resync_all(sv, s);
}

void catch_up_due(struct service *sv, struct client_stream *s)
{
    /* What shows the present waits until it is known again. Without a lease in use, a
     * round has confirmed it after the watch was asked for. */
    if (s->due_count > 0 && confirm_by_lease(sv) && !status_lease_valid(sv)) {
        service_want_lease(sv);
        return;
    }
    if (!budget_left(&sv->budget))
        return;
    if (!s->lagging && !(s->awaits_line && fanout_holds(sv, s)))
        catch_up_stream(sv, s);
    if (s->missed_count > 0)
        return;
    for (struct avl_node *at = avl_first(&s->watches); at != NULL && s->due_count > 0;) {
        struct watch *w = container_of(at, struct watch, by_id);

        at = avl_next(at);
        if (w->due)
            watches_answer(sv, s, w);
    }
}

/* ---- progress marks ---- */

static void mark(struct service *sv, struct client_stream *s)
{
    struct event_text event = {.kind = COORD__V1__EVENT__KIND__PROGRESS,
                               .revision = state_revision(sv->state)};

    if (s->watches.count == 0 || s->lagging || s->closing || s->missed_count > 0 ||
        s->progress == event.revision)
        return;
    s->progress = event.revision;
    streams_event(sv, s, &event);
}

void catch_up_tick(struct service *sv)
{
    if (sv->now_ns >= sv->progress_at_ns) {
        sv->progress_at_ns = sv->now_ns + ms_to_ns(PROGRESS_MS);
        if (!sweep_is_on(&sv->marks)) {
            streams_begin_sweep(sv, &sv->marks);
            sv->marks_round = confirm_soon(sv);
        }
    }
    if (!sweep_is_on(&sv->marks) || service_delivers(sv))
        return;
    if (!confirm_is_done(sv, sv->marks_round)) {
        if (sv->marks_round == 0) /* the lease may have lapsed meanwhile */
            (void)confirm_soon(sv);
        return;
    }
    budget_next_turn(&sv->budget);
    (void)streams_sweep(sv, &sv->marks, mark);
}
