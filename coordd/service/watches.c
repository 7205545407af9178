/* watches.c - who is to be told of what.
 *
 * Watches live at the leader, with the stream they came on. A client that comes
 * back, or comes to another leader, asks again and says what it knows; the
 * history has the rest (catch_up.c).
 *
 * One index by name serves all three kinds: an event about /a/b/c is looked up
 * at /a/b/c, at its parent for those who watch children, and at each ancestor
 * for those who watch a subtree. The cost grows with the depth of the name and
 * with those who are told, not with those who watch other things, may not read, or are behind. */
#include <stdlib.h>
#include <string.h>

#include "coordd/service/access.h"
#include "coordd/service/inner.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"

struct watched_key {
    struct slice path;
    uint32_t kinds;
    const char *principal;
};

static struct slice name_of(const struct watched *w)
{
    return slice_of(w->path, w->length);
}

static int by_path(const void *key, const struct avl_node *node)
{
    const struct watched *w = container_of(node, struct watched, by_path);
    const struct watched_key *k = key;
    int order = slice_compare(k->path, name_of(w));

    if (order == 0 && k->kinds != w->kinds)
        order = k->kinds < w->kinds ? -1 : 1;
    return order != 0 ? order : strcmp(k->principal, w->principal);
}

AVL_BY_NUMBER(by_id, struct watch, by_id, id)

static struct watched *watched_of(struct service *sv, const struct watch *watch, struct slice path)
{
    uint32_t kinds = (watch->content ? 1u : 0) | (watch->lock ? 2u : 0) |
                     (watch->subtree ? 4u : 0) | (watch->children ? 8u : 0) |
                     (watch->folder ? 16u : 0);
    struct watched_key key = {path, kinds, watch->stream->principal};
    struct avl_node *node = avl_find(&sv->watched, &key, by_path);
    size_t principal_bytes = strlen(key.principal) + 1;
    struct watched *w;

    if (node != NULL)
        return container_of(node, struct watched, by_path);
    w = check_calloc(1, sizeof *w + path.length + 1 + principal_bytes);
    w->length = path.length;
    memcpy(w->path, path.data, path.length);
    w->kinds = key.kinds;
    w->principal = memcpy(w->path + path.length + 1, key.principal, principal_bytes);
    list_init(&w->watches);
    w->missed = &w->watches;
    avl_insert(&sv->watched, &w->by_path, &key, by_path);
    return w;
}

/* All watches are in one order: by their struct watched, then as they are listed there. */
static struct watch *first_of(const struct avl_node *node)
{
    if (node == NULL)
        return NULL;
    return container_of(container_of(node, struct watched, by_path)->watches.next, struct watch,
                        place);
}

static struct watch *watch_after(const struct watch *w)
{
    if (w->place.next == &w->watched->watches)
        return first_of(avl_next(&w->watched->by_path));
    return container_of(w->place.next, struct watch, place);
}

static void unlist(struct watch *w)
{
    if (w->watched->missed == &w->place)
        w->watched->missed = w->place.next;
    list_remove(&w->place);
}

void watches_set_missed(struct watch *w, bool missed)
{
    CHECK(w->missed != missed);
    w->missed = missed;
    unlist(w);
    list_append(w->watched->missed, &w->place);
    if (missed) {
        w->watched->missed = &w->place;
        w->stream->missed_count++;
    } else {
        w->stream->missed_count--;
    }
}

static void drop(struct service *sv, struct client_stream *s, struct watch *watch)
{
    struct watched *w = watch->watched;

    if (watch->missed)
        s->missed_count--;
    if (watch->due)
        s->due_count--;
    if (sv->delivery.watch == watch)
        sv->delivery.watch = watch_after(watch);
    budget_spend(&sv->budget, WORK_ITEM);
    deferred_review(sv, s);
    avl_remove(&s->watches, &watch->by_id);
    sv->activity.watches--;
    unlist(watch);
    free(watch);
    if (sv->meters.active)
        meters_count_watch(sv, s, -1);
    if (list_empty(&w->watches)) {
        avl_remove(&sv->watched, &w->by_path);
        free(w);
    }
}

/* ---- asking ---- */

/* The present state as a GetStat would show it, packed in *bytes. */
static enum err present_state(struct service *sv, char *path, struct buffer *bytes)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__GetStat get = COORD__V1__GET_STAT__INIT;

    budget_spend(&sv->budget, 2 * WORK_ITEM);
    get.path = path;
    read.op_case = COORD__V1__READ__OP_STAT;
    read.stat = &get;
    return state_read(sv->state, &read, leases_left_ms, delays_left_ms, sv, bytes);
}

static struct watch *add(struct service *sv, struct client_stream *s, const Coord__V1__Watch *asked)
{
    struct watch *w = check_calloc(1, sizeof *w);

    w->stream = s;
    w->id = asked->id;
    w->content = asked->content;
    w->lock = asked->lock;
    w->subtree = asked->subtree;
    w->children = asked->children;
    w->value = asked->value;
    /* The members of a Byzantine cell must send the same events, whatever their versions are. */
    w->folder = asked->folder && asked->subtree && sv->link_host == NULL;
    w->value_bytes_max = asked->value_bytes_max;
    w->resumed = asked->resumed;
    w->watched = watched_of(sv, w, slice_of_string(asked->path));
    list_append(w->watched->missed, &w->place);
    avl_insert(&s->watches, &w->by_id, &w->id, by_id);
    sv->activity.watches++;
    meters_add_watch(sv, s);
    return w;
}

void watches_add(struct service *sv, struct client_stream *s, uint64_t seq,
                 const Coord__V1__Watch *asked)
{
    struct buffer bytes = BUFFER_INIT;
    enum err status = present_state(sv, asked->path, &bytes);
    struct watch *w;

    if (!(asked->resumed && asked->known_revision != 0) &&
        access_denies(sv, s, seq, "watch", asked->path, ACL_READ))
        goto out;
    if (status != ERR_OK && status != ERR_NO_NODE) {
        streams_answer(sv, s, seq, true, buffer_slice(&bytes)); /* no path at all */
        goto out;
    }
    if (!asked->content && !asked->lock && !asked->children) {
        streams_answer_status(sv, s, seq, true, COORD__V1__STATUS__INVALID,
                              "watch: at least one of content, lock and children is required");
        goto out;
    }
    if (asked->known_revision > state_revision(sv->state)) {
        streams_answer_status(sv, s, seq, true, COORD__V1__STATUS__INVALID,
                              "known_revision: is above the cell's current revision");
        goto out;
    }
    watches_remove(sv, s, asked->id); /* asked again: replaces */
    if (sv->meters.active && meters_refuse_watch(sv, s, seq, asked))
        goto out;
    if (s->watches.count >= STREAM_WATCHES_MAX) {
        _Static_assert(STREAM_WATCHES_MAX == 4096, "named in the message");
        streams_answer_status(
            sv, s, seq, true, COORD__V1__STATUS__QUOTA,
            "watch: too many on one session; the limit is 4096 watches per session");
        goto out;
    }
    if (s->watches.count == 0)
        s->progress = state_revision(sv->state);
    w = add(sv, s, asked);
    if (asked->known_revision == 0) {
        streams_answer(sv, s, seq, true, buffer_slice(&bytes));
        goto out;
    }
    /* With all others that one message asks for: the history is gone through once. */
    catch_up_later(w, asked->known_revision);
    w->seq = seq;
    w->due = true;
    s->due_count++;
    sv->looked.again = true;
    deferred_review(sv, s);
out:
    buffer_release(&bytes);
}

void watches_answer(struct service *sv, struct client_stream *s, struct watch *w)
{
    struct buffer bytes = BUFFER_INIT;

    w->due = false;
    s->due_count--;
    if (access_denies(sv, s, w->seq, "watch", (char *)w->watched->path, ACL_READ)) {
        if (!w->resumed)
            drop(sv, s, w);
        return;
    }
    (void)present_state(sv, (char *)w->watched->path, &bytes);
    streams_answer(sv, s, w->seq, true, buffer_slice(&bytes));
    buffer_release(&bytes);
}

void watches_remove(struct service *sv, struct client_stream *s, uint64_t id)
{
    struct avl_node *node = avl_find(&s->watches, &id, by_id);
    struct watch *w = container_of_or_null(node, struct watch, by_id);
    bool due = w != NULL && w->due;
    uint64_t seq = due ? w->seq : 0;

    if (w != NULL)
        drop(sv, s, w);
    if (due)
        streams_answer_status(sv, s, seq, true, COORD__V1__STATUS__CANCELLED,
                              "watch: cancelled before it was established");
}

void watches_remove_all(struct service *sv, struct client_stream *s)
{
    struct avl_node *node;

    while ((node = avl_first(&s->watches)) != NULL)
        drop(sv, s, container_of(node, struct watch, by_id));
}

/* ---- telling ---- */

bool watches_wants(const struct watch *w, enum state_event_kind kind, struct slice path,
                   uint32_t *ret_kind)
{
    struct slice name = slice_of(w->watched->path, w->watched->length);
    bool lock = kind == STATE_EVENT_LOCK_HELD || kind == STATE_EVENT_LOCK_FREE;
    bool below = path.length > name.length && memcmp(path.data, name.data, name.length) == 0 &&
                 (name.length == 1 || path.data[name.length] == '/');

    *ret_kind = (uint32_t)kind;
    if (below && w->folder && !slice_equal(path_parent(path), name))
        return false;
    if ((slice_equal(path, name) || (below && w->subtree)) && (lock ? w->lock : w->content))
        return true;
    if (!below || !w->children || (kind != STATE_EVENT_CREATED && kind != STATE_EVENT_DELETED) ||
        !slice_equal(path_parent(path), name))
        return false;
    *ret_kind = kind == STATE_EVENT_CREATED ? COORD__V1__EVENT__KIND__CHILD_ADDED
                                            : COORD__V1__EVENT__KIND__CHILD_REMOVED;
    return true;
}

bool watches_wants_freed(const struct watch *w, enum state_event_kind kind, struct slice path,
                         bool was_free)
{
    uint32_t unused;

    return kind == STATE_EVENT_DELETED && !was_free && !w->content &&
           watches_wants(w, STATE_EVENT_LOCK_FREE, path, &unused);
}

bool watches_touches(const struct watch *w, struct slice top)
{
    struct slice name = slice_of(w->watched->path, w->watched->length);

    return path_within(name, top) || (w->subtree && !w->folder && path_within(top, name)) ||
           ((w->children || w->folder) && slice_equal(path_parent(top), name));
}

static bool may_be_fetched(const struct watch *w, struct slice value)
{
    return w->value_bytes_max != 0 && value.length > w->value_bytes_max;
}

/* The client learns from the Stat which value it must fetch. */
static bool leaves_out(struct service *sv, const struct watch *w, const struct state_event *change,
                       struct slice value)
{
    return may_be_fetched(w, value) && change->stat.length > 0 && fanout_leaves_out(sv, w->stream);
}

void watches_send(struct service *sv, struct client_stream *s, const struct watch *w, uint32_t kind,
                  const struct state_event *change)
{
    struct event_text event = {.watch = w->id,
                               .kind = kind,
                               .not_elected = change->not_elected,
                               .revision = change->revision,
                               .stat = change->stat};
    struct slice path = change->path, content;
    uint64_t generation;

    if (path.length != w->watched->length)
        event.path = path;
    if ((w->value || w->folder) &&
        (kind == COORD__V1__EVENT__KIND__CREATED || kind == COORD__V1__EVENT__KIND__CONTENT) &&
        state_content(sv->state, path, &content, &generation) && generation == change->revision &&
        !state_history_superseded(sv->state, change->revision, change->index) &&
        !leaves_out(sv, w, change, content))
        event.value = content;
    if (w->folder && kind != COORD__V1__EVENT__KIND__RESYNC &&
        !folder_events_complete(sv, w, name_of(w->watched), &event) && !w->value)
        event.value = slice_of(NULL, 0);
    budget_spend(&sv->budget, (s->out.length == 0 ? WORK_SEND : WORK_ITEM) +
                                  (event.path.length + event.value.length) / WORK_BYTES);
    streams_event(sv, s, &event);
}

/* A stream that was sent enough in this step lags from here on. Who was told a
 * part of this revision is told the rest, unless it is far more than that. */
static bool has_room(const struct service *sv, struct client_stream *s, uint64_t revision)
{
    size_t max = revision == s->told_revision ? STREAM_TORN_BYTES_MAX : STREAM_EVENTS_BYTES_MAX;
    bool is_full = streams_sent(sv, s) >= max;

    if (is_full)
        s->lagging = true; /* the transport says when it has drained */
    /* The transport may report a lag between two rounds of one revision. */
    return revision == s->told_revision ? !is_full : !s->lagging;
}

/* Returns whether the event waits for the line's speed. Later ones of its stream wait behind it. */
static bool awaits_line(const struct service *sv, const struct watch *w,
                        const struct state_event *event)
{
    const struct client_stream *s = w->stream;
    struct slice value;
    uint64_t generation;

    if (event->revision == s->told_revision)
        return false;
    return (s->awaits_line && s->missed_count > 0) ||
           (fanout_holds(sv, s) && state_content(sv->state, event->path, &value, &generation) &&
            generation == event->revision && may_be_fetched(w, value));
}

static void tell(struct service *sv, struct client_stream *s, struct watch *w, uint32_t kind,
                 const struct state_event *event)
{
    if (w->missed)
        return; /* the history will tell */
    if (awaits_line(sv, w, event)) {
        s->awaits_line = true;
        catch_up_later(w, event->revision - 1);
        deferred_review(sv, s);
        return;
    }
    if (!has_room(sv, s, event->revision)) {
        if (w->last == event->revision)
            catch_up_torn(sv, s, w, event->revision);
        else
            catch_up_later(w, event->revision - 1);
        return;
    }
    s->told_revision = w->last = event->revision;
    watches_send(sv, s, w, kind, event);
}

/* What the watches of one struct watched get for an event. */
struct verdict {
    const struct watched *of;
    bool freed, wanted;
    uint32_t kind;
};

static struct verdict judge(const struct service *sv, const struct watch *w,
                            const struct state_event *event)
{
    struct verdict v = {.of = w->watched, .kind = COORD__V1__EVENT__KIND__RESYNC};

    if (event->kind == STATE_EVENT_ACL) {
        v.wanted = watches_touches(w, event->path);
        return v;
    }
    v.freed = watches_wants_freed(w, event->kind, event->path, event->was_free);
    v.wanted = watches_wants(w, event->kind, event->path, &v.kind);
    if ((v.freed || v.wanted) && !acl_allows(sv->state, v.of->principal, event->path, ACL_READ))
        v.freed = v.wanted = false;
    return v;
}

static void tell_as_judged(struct service *sv, struct watch *w, struct verdict v,
                           const struct state_event *event)
{
    if (event->kind == STATE_EVENT_ACL) { /* the RESYNC does not name the list's path */
        struct state_event resync = {.revision = event->revision, .path = name_of(v.of)};

        tell(sv, w->stream, w, v.kind, &resync);
        return;
    }
    if (v.freed)
        tell(sv, w->stream, w, COORD__V1__EVENT__KIND__LOCK_FREE, event);
    if (v.wanted)
        tell(sv, w->stream, w, v.kind, event);
}

/* From delivery.watch on, the watches of `name`; all that follow if that is empty. */
static bool tell_on(struct service *sv, struct slice name, const struct state_event *event)
{
    struct verdict v = {.of = NULL};
    struct watch *w;

    while ((w = sv->delivery.watch) != NULL) {
        if (w->watched != v.of && name.length > 0 && !slice_equal(name_of(w->watched), name))
            break;
        if (!budget_take(&sv->budget, WORK_LOOK))
            return false;
        if (w->watched != v.of)
            v = judge(sv, w, event);
        if (w->missed || (!v.freed && !v.wanted)) {
            sv->delivery.watch = first_of(avl_next(&v.of->by_path));
            continue;
        }
        sv->delivery.watch = watch_after(w); /* first, because `w` may move */
        tell_as_judged(sv, w, v, event);
    }
    return true;
}

static void begin_at(struct service *sv, struct slice name)
{
    struct watched_key key = {name, 0, ""};

    budget_spend(&sv->budget, 2 * WORK_LOOK);
    sv->delivery.watch = first_of(avl_at_least(&sv->watched, &key, by_path));
    sv->delivery.name_length = name.length;
}

bool watches_tell(struct service *sv, const struct state_event *event)
{
    struct delivery *d = &sv->delivery;
    bool to_all = event->kind == STATE_EVENT_ACL;

    if (d->name_length == 0) {
        if (!budget_left(&sv->budget))
            return false;
        begin_at(sv, to_all ? slice_of_string("/") : event->path);
    }
    while (tell_on(sv, slice_of(event->path.data, to_all ? 0 : d->name_length), event)) {
        if (d->name_length == 1) {
            d->name_length = 0;
            d->watch = NULL;
            return true;
        }
        begin_at(sv, path_parent(slice_of(event->path.data, d->name_length)));
    }
    return false;
}
