/* streams.c - clients' streams, and the queue of what is to go out on each, events
 * and answers in one order. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/service/wire.h"
#include "coordd/service/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"

/* Field numbers of proto/coord/v1/coord.proto. */
enum {
    REPLY_ITEMS = 1,
    REPLY_TERM = 3,
    REPLY_SESSIONS_COUNT = 4,
    REPLY_QUORUM_TRIP_MS = 5,
    ITEM_ANSWERED = 1,
    ITEM_EVENT = 2,
    ITEM_REDIRECT = 3,
    ITEM_BEGUN = 4,
    ITEM_BEAT = 5,
    ITEM_INVALIDATE = 6,
    ITEM_CACHE_LEASE = 7,
    ITEM_MEMBERS = 8,
    ANSWER_EPOCH = 40,
    ANSWERED_SEQ = 1,
    ANSWERED_READ = 2,
    ANSWERED_ANSWER = 3,
    ANSWERED_CACHED = 4,
    INVALIDATE_NUMBER = 1,
    INVALIDATE_PATH = 2,
    LEASE_STAMP = 1,
    LEASE_MS = 2,
    EVENT_WATCH = 1,
    EVENT_KIND = 2,
    EVENT_REVISION = 3,
    EVENT_STAT = 4,
    EVENT_PATH = 5,
    EVENT_VALUE = 6,
    EVENT_GENERATION = 7,
    EVENT_HANDLE = 8,
    EVENT_NOT_ELECTED = 9,
    EVENT_FOLDER = 10,
    EVENT_FOLDER_POSITION = 11,
    EVENT_MAY_ACKNOWLEDGE = 12,
};

AVL_BY_NUMBER(by_id, struct client_stream, by_id, id)

struct client_stream *streams_find(const struct service *sv, uint64_t id)
{
    return container_of_or_null(avl_find(&sv->streams, &id, by_id), struct client_stream, by_id);
}

/* ---- going out ---- */

size_t streams_sent(const struct service *sv, const struct client_stream *s)
{
    return s->out.length + (s->step == sv->steps ? s->step_bytes : 0);
}

static void send_part(struct service *sv, const struct client_stream *s, size_t from, size_t to)
{
    struct effect *e = effects_add(sv->out, EFFECT_SEND_STREAM);

    e->stream = s->id;
    e->is_urgent = s->has_revocation; /* the lease is not renewed until the client has it */
    e->bytes = blob_copy(slice_of(from == to ? NULL : s->out.data + from, to - from));
}

/* A large message may wait for its turn. The answer to Attach must not wait with it, because a
 * client sends no KeepAlive before it has that answer. */
static void send_out(struct service *sv, struct client_stream *s)
{
    size_t front = s->out.length > STREAM_LARGE_BYTES ? s->begun_bytes : 0;

    s->step_bytes = streams_sent(sv, s);
    s->step = sv->steps;

    if (front > 0)
        send_part(sv, s, 0, front);
    send_part(sv, s, front, s->out.length);
    s->has_revocation = false;
    s->begun_bytes = 0;
    buffer_release(&s->out); /* an idle stream holds no memory */
    list_remove(&s->dirty);
}

static void touched(struct service *sv, struct client_stream *s)
{
    if (streams_sent(sv, s) > STREAM_STEP_BYTES_MAX) {
        buffer_clear(&s->out);
        s->begun_bytes = 0;
        s->overflown = true; /* and not ended here: who sends may be going through its watches */
    }
    if (sv->dirty.previous != &s->dirty) {
        list_remove(&s->dirty);
        list_append(&sv->dirty, &s->dirty);
    }
}

void streams_touch(struct service *sv, struct client_stream *s)
{
    touched(sv, s);
}

/* It has a part of a revision. That must not leave alone: a client that comes back after it would
 * claim to know the whole revision. */
static bool is_torn(const struct service *sv, const struct client_stream *s)
{
    return sv->delivery.torn_revision != 0 && s->told_revision == sv->delivery.torn_revision;
}

/* The stream ends. To its client this is a connection that broke a little earlier. */
static void drop_if_torn(const struct service *sv, struct client_stream *s)
{
    if (!is_torn(sv, s))
        return;
    buffer_release(&s->out);
    list_remove(&s->dirty);
    s->told_revision = s->begun_bytes = 0;
}

void streams_flush(struct service *sv)
{
    struct list *at;

    while ((at = list_first(&sv->whole)) != NULL && budget_take(&sv->budget, WORK_SEND))
        touched(sv, container_of(at, struct client_stream, dirty));
    while ((at = list_first(&sv->dirty)) != NULL) {
        struct client_stream *s = container_of(at, struct client_stream, dirty);

        if (s->overflown) {
            list_remove(&s->dirty);
            streams_end(sv, s, STREAM_STATUS_RESOURCE_EXHAUSTED,
                        "the replies to this stream exceed its send buffer");
        } else if (is_torn(sv, s)) {
            list_remove(&s->dirty);
            list_append(&sv->torn, &s->dirty);
        } else {
            send_out(sv, s);
        }
    }
}

/* Close the message at hand if it is large enough. Not between two events of one
 * revision, nor before a RESYNC instead of the rest of it: a client that was told a
 * revision was told all of it, or to read anew. */
static void cut(struct service *sv, struct client_stream *s, uint64_t revision)
{
    if (s->out.length >= STREAM_FLUSH_BYTES &&
        (revision == 0 || revision != s->last_event_revision))
        send_out(sv, s);
    s->last_event_revision = revision;
}

/* The header of one Item with a field of `length` bytes, which the caller puts. */
static void item_header(struct client_stream *s, uint32_t field, size_t length)
{
    wire_put_header(&s->out, REPLY_ITEMS, wire_bytes_size(field, length));
    wire_put_header(&s->out, field, length);
}

/* An Answer is packed with its status first, and OK is left out. */
static struct slice for_client(struct service *sv, struct slice answer)
{
    enum { STATUS_TAG = 1 << 3 };

    if (answer.length == 0 || answer.data[0] != STATUS_TAG)
        return answer;
    sv->activity.errors++;
    return state_reword_error(sv->state, answer, &sv->reworded);
}

static void put_answer(struct service *sv, struct client_stream *s, uint64_t seq, bool read,
                       bool cached, struct slice answer)
{
    if (s->closing || s->overflown)
        return;
    if (s->kind == REPLICA_STREAM_EXECUTE) {
        answer = for_client(sv, answer);
        buffer_put(&s->out, answer.data, answer.length);
        wire_put_varint(&s->out, ANSWER_EPOCH, status_later_epoch(sv));
        touched(sv, s);
        streams_end(sv, s, STREAM_STATUS_OK, "");
        return;
    }
    if (sv->delivery.stage == DELIVERY_EVENTS && (s->watches.count > 0 || is_torn(sv, s))) {
        deferred_hold_answer(sv, s, seq, read, answer);
        return;
    }
    if (s->missed_count > 0)
        catch_up_before_answer(sv, s);
    cut(sv, s, 0);
    answer = for_client(sv, answer);
    item_header(s, ITEM_ANSWERED,
                wire_varint_size(ANSWERED_SEQ, seq) + wire_varint_size(ANSWERED_READ, read) +
                    wire_bytes_size(ANSWERED_ANSWER, answer.length) +
                    wire_varint_size(ANSWERED_CACHED, cached));
    wire_put_varint(&s->out, ANSWERED_SEQ, seq);
    wire_put_varint(&s->out, ANSWERED_READ, read);
    wire_put_bytes(&s->out, ANSWERED_ANSWER, answer);
    wire_put_varint(&s->out, ANSWERED_CACHED, cached);
    touched(sv, s);
}

void streams_answer(struct service *sv, struct client_stream *s, uint64_t seq, bool read,
                    struct slice answer)
{
    put_answer(sv, s, seq, read, false, answer);
}

void streams_answer_read(struct service *sv, struct client_stream *s, uint64_t seq, bool cached,
                         struct slice answer)
{
    put_answer(sv, s, seq, true, cached, answer);
}

void streams_invalidate(struct service *sv, struct client_stream *s, uint64_t number,
                        struct slice path)
{
    if (s->closing || s->overflown)
        return;
    item_header(s, ITEM_INVALIDATE,
                wire_varint_size(INVALIDATE_NUMBER, number) +
                    wire_bytes_size(INVALIDATE_PATH, path.length));
    wire_put_varint(&s->out, INVALIDATE_NUMBER, number);
    wire_put_bytes(&s->out, INVALIDATE_PATH, path);
    touched(sv, s);
}

void streams_cache_lease(struct service *sv, struct client_stream *s, uint64_t stamp,
                         uint32_t lease_ms)
{
    if (s->closing || s->overflown)
        return;
    item_header(s, ITEM_CACHE_LEASE,
                wire_varint_size(LEASE_STAMP, stamp) + wire_varint_size(LEASE_MS, lease_ms));
    wire_put_varint(&s->out, LEASE_STAMP, stamp);
    wire_put_varint(&s->out, LEASE_MS, lease_ms);
    touched(sv, s);
}

void streams_member_list(struct service *sv, struct client_stream *s,
                         const Coord__V1__MemberList *list)
{
    size_t length = coord__v1__member_list__get_packed_size(list);

    if (s->closing || s->overflown)
        return;
    if (s->kind == REPLICA_STREAM_ZOOKEEPER)
        wire_put_header(&s->out, ZOOKEEPER_REPLY_MEMBERS, length);
    else
        item_header(s, ITEM_MEMBERS, length);
    coord__v1__member_list__pack(list, buffer_extend(&s->out, length));
    touched(sv, s);
}

/* Gives a refusal the number OTHER if it has none. */
static void pack_answer(Coord__V1__Answer answer, struct buffer *packed)
{
    if (answer.status != COORD__V1__STATUS__OK &&
        answer.reason == COORD__V1__ANSWER__REASON__UNSAID)
        answer.reason = COORD__V1__ANSWER__REASON__OTHER;
    coord__v1__answer__pack(&answer,
                            buffer_extend(packed, coord__v1__answer__get_packed_size(&answer)));
}

void streams_answer_message(struct service *sv, struct client_stream *s, uint64_t seq, bool read,
                            const Coord__V1__Answer *answer)
{
    struct buffer packed = BUFFER_INIT;

    pack_answer(*answer, &packed);
    budget_spend(&sv->budget, WORK_ITEM + packed.length / WORK_BYTES);
    streams_answer(sv, s, seq, read, buffer_slice(&packed));
    buffer_release(&packed);
}

void streams_answer_status(struct service *sv, struct client_stream *s, uint64_t seq, bool read,
                           Coord__V1__Status status, const char *message)
{
    streams_refuse_for(sv, s, seq, read, status, REASON_UNSAID, message);
}

void streams_refuse_for(struct service *sv, struct client_stream *s, uint64_t seq, bool read,
                        Coord__V1__Status status, enum reason reason, const char *message)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;

    answer.status = status;
    answer.reason = (Coord__V1__Answer__Reason)reason;
    answer.message = (char *)(uintptr_t)message;
    /* What was only turned away is answered at once, and shows nothing of the state: the
     * stream's watches may not have been told of its revision yet. */
    if (status != COORD__V1__STATUS__THROTTLED && status != COORD__V1__STATUS__NO_SPACE)
        answer.revision = state_revision(sv->state);
    sv->activity.throttled += status == COORD__V1__STATUS__THROTTLED;
    sv->activity.no_space += status == COORD__V1__STATUS__NO_SPACE;
    streams_answer_message(sv, s, seq, read, &answer);
}

/* Adds what a client sets its timeouts by to the SessionReply. */
static void put_pace(const struct service *sv, struct client_stream *s)
{
    wire_put_varint(&s->out, REPLY_SESSIONS_COUNT, state_sessions_count(sv->state));
    wire_put_varint(&s->out, REPLY_QUORUM_TRIP_MS, confirm_trip_ms(sv));
}

void streams_begun(struct service *sv, struct client_stream *s, const Coord__V1__Answer *begun)
{
    struct buffer packed = BUFFER_INIT;
    struct slice answer;

    if (s->closing || s->overflown)
        return;
    pack_answer(*begun, &packed);
    answer = for_client(sv, buffer_slice(&packed));
    item_header(s, ITEM_BEGUN, answer.length);
    buffer_put(&s->out, answer.data, answer.length);
    buffer_release(&packed);
    if (sv->link_host == NULL) {
        wire_put_varint(&s->out, REPLY_TERM, sv->leading_ballot);
        put_pace(sv, s);
        s->begun_bytes = s->out.length;
    }
    touched(sv, s);
    status_tell_members(sv, s);
}

void streams_beat_answer(struct service *sv, struct client_stream *s, Coord__V1__BeatAnswer *answer)
{
    Coord__V1__KeepAliveReply reply = COORD__V1__KEEP_ALIVE_REPLY__INIT;
    size_t length;

    if (s->closing || s->overflown)
        return;
    if (answer->status == COORD__V1__STATUS__OK && sv->link_host == NULL) {
        reply.sessions_count = state_sessions_count(sv->state);
        reply.quorum_trip_ms = confirm_trip_ms(sv);
    }
    if (s->kind == REPLICA_STREAM_SESSION) {
        length = coord__v1__beat_answer__get_packed_size(answer);
        item_header(s, ITEM_BEAT, length);
        coord__v1__beat_answer__pack(answer, buffer_extend(&s->out, length));
        if (reply.sessions_count != 0)
            put_pace(sv, s);
        touched(sv, s);
        return;
    }
    reply.answers = &answer;
    reply.n_answers = 1;
    coord__v1__keep_alive_reply__pack(
        &reply, buffer_extend(&s->out, coord__v1__keep_alive_reply__get_packed_size(&reply)));
    touched(sv, s);
}

static size_t slice_size(uint32_t field, struct slice bytes)
{
    return bytes.length == 0 ? 0 : wire_bytes_size(field, bytes.length);
}

static void put_slice(struct buffer *b, uint32_t field, struct slice bytes)
{
    if (bytes.length > 0)
        wire_put_bytes(b, field, bytes);
}

void streams_event(struct service *sv, struct client_stream *s, const struct event_text *e)
{
    size_t folder_bytes = e->has_folder ? coord__v1__folder_stat__get_packed_size(&e->folder) : 0;

    if (s->closing || s->overflown)
        return;
    if (e->kind != COORD__V1__EVENT__KIND__RESYNC)
        cut(sv, s, e->revision);
    item_header(s, ITEM_EVENT,
                wire_varint_size(EVENT_WATCH, e->watch) + wire_varint_size(EVENT_KIND, e->kind) +
                    wire_varint_size(EVENT_REVISION, e->revision) +
                    slice_size(EVENT_STAT, e->stat) + slice_size(EVENT_PATH, e->path) +
                    slice_size(EVENT_VALUE, e->value) +
                    wire_varint_size(EVENT_GENERATION, e->generation) +
                    wire_varint_size(EVENT_HANDLE, e->handle) +
                    wire_varint_size(EVENT_NOT_ELECTED, e->not_elected) +
                    wire_varint_size(EVENT_MAY_ACKNOWLEDGE, e->may_acknowledge) +
                    (e->has_folder ? wire_bytes_size(EVENT_FOLDER, folder_bytes) : 0) +
                    wire_varint_size(EVENT_FOLDER_POSITION, e->folder_position));
    wire_put_varint(&s->out, EVENT_WATCH, e->watch);
    wire_put_varint(&s->out, EVENT_KIND, e->kind);
    wire_put_varint(&s->out, EVENT_REVISION, e->revision);
    put_slice(&s->out, EVENT_STAT, e->stat);
    put_slice(&s->out, EVENT_PATH, e->path);
    put_slice(&s->out, EVENT_VALUE, e->value);
    wire_put_varint(&s->out, EVENT_GENERATION, e->generation);
    wire_put_varint(&s->out, EVENT_HANDLE, e->handle);
    wire_put_varint(&s->out, EVENT_NOT_ELECTED, e->not_elected);
    if (e->has_folder) {
        wire_put_header(&s->out, EVENT_FOLDER, folder_bytes);
        coord__v1__folder_stat__pack(&e->folder, buffer_extend(&s->out, folder_bytes));
    }
    wire_put_varint(&s->out, EVENT_FOLDER_POSITION, e->folder_position);
    wire_put_varint(&s->out, EVENT_MAY_ACKNOWLEDGE, e->may_acknowledge);
    touched(sv, s);
}

void streams_lags(struct service *sv, const struct replica_event *e)
{
    struct client_stream *s = streams_find(sv, e->stream);

    if (s != NULL)
        s->lagging = true;
}

void streams_drained(struct service *sv, const struct replica_event *e)
{
    struct client_stream *s = streams_find(sv, e->stream);

    if (s == NULL || !s->lagging)
        return;
    s->lagging = false;
    if (s->kind == REPLICA_STREAM_STALE)
        deferred_review(sv, s);
    if (s->closing || !sv->leading)
        return;
    if (deferred_may_read(sv))
        catch_up_stream(sv, s);
    deferred_review(sv, s);
    sv->looked.again = true;
}

/* ---- ending ---- */

void streams_end(struct service *sv, struct client_stream *s, enum stream_status status,
                 const char *text)
{
    streams_end_for(sv, s, status, REASON_OTHER, text);
}

void streams_end_for(struct service *sv, struct client_stream *s, enum stream_status status,
                     enum reason reason, const char *text)
{
    struct effect *e;
    struct lease *l;

    if (s->closing)
        return;
    drop_if_torn(sv, s);
    budget_spend(&sv->budget, WORK_SEND);
    if (s->out.length > 0)
        send_out(sv, s);
    s->closing = true;
    zookeeper_stream_ended(sv, s);
    watches_remove_all(sv, s);
    deferred_drop_all(sv, s);
    blocked_drop_all(sv, s);
    l = s->session == 0 ? NULL : leases_find(sv, s->session);
    if (l != NULL && l->stream == s->id)
        l->stream = 0;
    e = effects_add(sv->out, EFFECT_CLOSE_STREAM);
    e->stream = s->id;
    e->status = status;
    e->reason = reason;
    effect_say(e, text);
}

void streams_redirect(struct service *sv, struct client_stream *s)
{
    Coord__V1__Redirect redirect = COORD__V1__REDIRECT__INIT;

    /* A leader that has fallen silent is not named: clients would blame their own network. */
    redirect.leader = status_follows(sv) ? status_leader(sv) : 0;
    streams_redirect_to(sv, s, redirect);
}

void streams_redirect_to(struct service *sv, struct client_stream *s, Coord__V1__Redirect redirect)
{
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *items[1] = {&item};
    Coord__V1__SessionReply session = COORD__V1__SESSION_REPLY__INIT;
    Coord__V1__KeepAliveReply keepalive = COORD__V1__KEEP_ALIVE_REPLY__INIT;

    if (s->closing || s->kind == REPLICA_STREAM_STALE) /* stale reads need no leader */
        return;
    drop_if_torn(sv, s);
    redirect.address = (char *)(uintptr_t)status_address_of(sv, redirect.leader);
    if (s->kind == REPLICA_STREAM_EXECUTE) {
        streams_answer_status(sv, s, 0, true,
                              s->last_slot != 0 ? COORD__V1__STATUS__MAYBE_APPLIED
                                                : COORD__V1__STATUS__NOT_LEADER,
                              redirect.address);
        return;
    }
    if (s->kind == REPLICA_STREAM_SESSION) {
        item.kind_case = COORD__V1__ITEM__KIND_REDIRECT;
        item.redirect = &redirect;
        session.items = items;
        session.n_items = 1;
        coord__v1__session_reply__pack(
            &session, buffer_extend(&s->out, coord__v1__session_reply__get_packed_size(&session)));
    } else if (s->kind == REPLICA_STREAM_ZOOKEEPER) {
        zookeeper_put_redirect(s, &redirect);
    } else {
        keepalive.redirect = &redirect;
        coord__v1__keep_alive_reply__pack(
            &keepalive,
            buffer_extend(&s->out, coord__v1__keep_alive_reply__get_packed_size(&keepalive)));
    }
    touched(sv, s);
    streams_end(sv, s, STREAM_STATUS_OK, "");
}

/* ---- sweeps ---- */

void streams_begin_sweep(const struct service *sv, struct sweep *sweep)
{
    const struct avl_node *last = avl_last(&sv->streams);

    sweep->after = 0;
    sweep->last = last == NULL ? 0 : container_of(last, struct client_stream, by_id)->id;
}

bool streams_sweep(struct service *sv, struct sweep *sweep,
                   void (*visit)(struct service *, struct client_stream *))
{
    for (struct avl_node *at = avl_above(&sv->streams, &sweep->after, by_id); at != NULL;
         at = avl_next(at)) {
        struct client_stream *s = container_of(at, struct client_stream, by_id);

        if (s->id > sweep->last)
            break;
        if (!budget_take(&sv->budget, WORK_LOOK))
            return false;
        visit(sv, s);
        if (s->out.length > 0)
            budget_spend(&sv->budget, WORK_SEND);
        sweep->after = s->id;
    }
    sweep->after = sweep->last;
    return true;
}

/* ---- life ---- */

void streams_opened(struct service *sv, const struct replica_event *e)
{
    struct client_stream *s = check_calloc(1, sizeof *s);

    s->id = e->stream;
    s->kind = e->stream_kind;
    snprintf(s->principal, sizeof s->principal, "%s", e->principal == NULL ? "" : e->principal);
    memcpy(s->random, e->random, sizeof s->random);
    list_init(&s->dirty);
    list_init(&s->redirects);
    list_init(&s->renewing);
    list_init(&s->waiting);
    list_init(&s->deferred);
    list_init(&s->blocked);
    list_init(&s->blocking);
    CHECK(avl_insert(&sv->streams, &s->by_id, &s->id, by_id) == NULL);
}

static void free_stream(struct service *sv, struct client_stream *s)
{
    struct lease *l = s->session == 0 ? NULL : leases_find(sv, s->session);

    if (l != NULL && l->stream == s->id)
        l->stream = 0;
    watches_remove_all(sv, s);
    deferred_drop_all(sv, s);
    blocked_drop_all(sv, s);
    zookeeper_stream_ended(sv, s);
    list_remove(&s->dirty);
    list_remove(&s->redirects);
    list_remove(&s->renewing);
    list_remove(&s->waiting);
    avl_remove(&sv->streams, &s->by_id);
    buffer_release(&s->out);
    free(s);
}

void streams_closed(struct service *sv, const struct replica_event *e)
{
    struct client_stream *s = streams_find(sv, e->stream);

    if (s != NULL)
        free_stream(sv, s);
}

void streams_free_all(struct service *sv)
{
    struct avl_node *at;

    while ((at = avl_first(&sv->streams)) != NULL)
        free_stream(sv, container_of(at, struct client_stream, by_id));
}

void streams_revoked(struct service *sv, struct client_stream *s)
{
    struct state_revoked taken = {.handle = 0};
    bool has_level = status_members(sv)->level >= command_kind_acknowledge_revoked.traits.level;

    while (state_revoked_next(sv->state, s->session, taken.handle, &taken)) {
        struct event_text event = {.kind = COORD__V1__EVENT__KIND__REVOKED,
                                   .may_acknowledge = has_level && !taken.is_acknowledged,
                                   .revision = state_revision(sv->state),
                                   .generation = taken.generation,
                                   .handle = taken.handle,
                                   .path = taken.path};

        budget_spend(&sv->budget, WORK_ITEM);
        streams_event(sv, s, &event);
        s->has_revocation = true;
    }
}
