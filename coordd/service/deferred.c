/* deferred.c - what a stream asked for and cannot be served yet.
 *
 * It waits for a slot to be applied, for the lease, for a round that a quorum
 * answers, for its reader to read, for an entry to be delivered, or for the budget; and it is
 * served in the order of asking. */
#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "libcoord/base/check.h"

static bool may(const struct client_stream *s, size_t length, uint32_t times)
{
    return s->deferred_count - s->messages_deferred < times * STREAM_DEFERRED_MAX &&
           s->deferred_bytes + length <= times * (size_t)STREAM_DEFERRED_BYTES_MAX;
}

bool deferred_may(const struct client_stream *s, size_t length)
{
    return may(s, length, 1);
}

static bool all_have_room(const struct service *sv, size_t length)
{
    return sv->deferred_bytes + sizeof(struct deferred) + length <= DEFERRED_BYTES_MAX;
}

bool deferred_may_request(const struct service *sv, const struct client_stream *s, size_t length)
{
    return deferred_may(s, length) && all_have_room(sv, length);
}

bool deferred_may_message(const struct service *sv, const struct client_stream *s, size_t length)
{
    return s->messages_deferred < STREAM_DEFERRED_MAX &&
           s->messages_bytes + length <= STREAM_ATTACH_BYTES_MAX && all_have_room(sv, length);
}

static size_t *bytes_of(struct client_stream *s, enum deferred_kind kind)
{
    return kind == DEFERRED_MESSAGE ? &s->messages_bytes : &s->deferred_bytes;
}

void deferred_review(struct service *sv, struct client_stream *s)
{
    bool is_stale = s->kind == REPLICA_STREAM_STALE;

    if ((s->deferred_count == 0 && s->due_count == 0 && (s->missed_count == 0 || s->lagging)) ||
        (is_stale && s->lagging))
        list_remove(&s->waiting);
    else if (list_empty(&s->waiting))
        list_append(is_stale ? &sv->stale_waiting : &sv->waiting, &s->waiting);
}

/* What the stream waits for is over in a later step, and no event will say so. */
static bool waits_for_a_step(const struct service *sv, const struct client_stream *s)
{
    return budget_is_spent(&sv->budget) || (!s->lagging && !deferred_reader_has_room(sv, s));
}

static struct deferred *defer(struct service *sv, struct client_stream *s, enum deferred_kind kind,
                              struct slice bytes)
{
    struct deferred *p = check_calloc(1, sizeof *p + bytes.length);

    p->kind = kind;
    p->length = bytes.length;
    if (bytes.length > 0)
        memcpy(p->bytes, bytes.data, bytes.length);
    list_append(&s->deferred, &p->place);
    s->deferred_count++;
    s->watches_deferred += kind == DEFERRED_WATCH;
    s->answers_deferred += kind == DEFERRED_ANSWER;
    s->messages_deferred += kind == DEFERRED_MESSAGE;
    *bytes_of(s, kind) += bytes.length;
    sv->looked.again |= waits_for_a_step(sv, s);
    sv->deferred_bytes += sizeof *p + bytes.length;
    deferred_review(sv, s);
    return p;
}

struct deferred *deferred_add(struct service *sv, struct client_stream *s, enum deferred_kind kind,
                              uint64_t wait_slot, uint64_t wait_round, struct slice bytes)
{
    struct deferred *p = defer(sv, s, kind, bytes);

    p->wait_slot = wait_slot;
    p->wait_round = wait_round;
    p->since_ns = sv->now_ns;
    /* Not a message: what it says may be what the blocked write waits for. */
    p->wait_blocked = s->blocked_count > 0 && kind != DEFERRED_MESSAGE ? s->blocked_last : 0;
    slots_hurry(sv, wait_slot);
    return p;
}

void deferred_entered(struct service *sv, struct client_stream *s, uint64_t number)
{
    for (struct list *at = s->deferred.next; at != &s->deferred; at = at->next) {
        struct deferred *p = container_of(at, struct deferred, place);

        if (p->wait_blocked > number)
            return;
        if (p->wait_blocked == 0)
            continue;
        p->wait_blocked = 0;
        if (p->wait_slot < s->last_slot)
            p->wait_slot = s->last_slot;
        slots_hurry(sv, p->wait_slot);
        sv->looked.again = true;
    }
}

void deferred_hold_answer(struct service *sv, struct client_stream *s, uint64_t seq, bool read,
                          struct slice encoded)
{
    struct deferred *p;

    if (!may(s, encoded.length, 2)) { /* requests fill half of that */
        streams_end(sv, s, STREAM_STATUS_RESOURCE_EXHAUSTED, "too many requests are waiting");
        return;
    }
    p = defer(sv, s, DEFERRED_ANSWER, encoded);
    p->seq = seq;
    p->read = read;
}

/* An answer to a write may show what a watch that was asked for before it has still
 * to tell: while one waits to be registered, the answer waits behind it. */
void deferred_answer(struct service *sv, struct client_stream *s, uint64_t seq,
                     struct slice encoded)
{
    if ((s->watches_deferred == 0 && s->answers_deferred == 0) || s->closing)
        streams_answer(sv, s, seq, false, encoded);
    else
        deferred_hold_answer(sv, s, seq, false, encoded);
}

/* It is the caller's from now on. */
static void take(struct service *sv, struct client_stream *s, struct deferred *p)
{
    s->deferred_count--;
    s->watches_deferred -= p->kind == DEFERRED_WATCH;
    s->answers_deferred -= p->kind == DEFERRED_ANSWER;
    s->messages_deferred -= p->kind == DEFERRED_MESSAGE;
    *bytes_of(s, p->kind) -= p->length;
    sv->deferred_bytes -= sizeof *p + p->length;
    list_remove(&p->place);
    if (s->deferred_count == 0)
        deferred_review(sv, s);
}

struct deferred *deferred_take_first(struct service *sv, struct client_stream *s)
{
    struct deferred *p = container_of(s->deferred.next, struct deferred, place);

    take(sv, s, p); /* NOLINT(clang-analyzer-unix.Malloc): a freed request has left the list */
    return p;
}

void deferred_drop_all(struct service *sv, struct client_stream *s)
{
    while (!list_empty(&s->deferred)) {
        budget_spend(&sv->budget, WORK_LOOK);
        free(deferred_take_first(sv, s));
    }
}

/* ---- serving ---- */

/* A reader for whom much waits already is asked to read first. */
bool deferred_reader_has_room(const struct service *sv, const struct client_stream *s)
{
    return !s->lagging && streams_sent(sv, s) < STREAM_LAG_BYTES;
}

/* Only what is applied, under a valid lease or confirmed by a round, is the
 * present; and what a stream asked for is served in the order of asking. */
bool deferred_ready(const struct service *sv, const struct client_stream *s, uint64_t wait_slot,
                    uint64_t wait_round)
{
    if (status_applied(sv) < wait_slot || !deferred_reader_has_room(sv, s) ||
        (!deferred_may_read(sv) && s->kind != REPLICA_STREAM_KEEPALIVE))
        return false;
    if (wait_round == 0 && !confirm_by_lease(sv))
        return sv->leading && status_round_answered(sv, sv->term_round);
    return confirm_is_done(sv, wait_round);
}

static void unpark(struct service *sv, struct client_stream *s, const struct deferred *p)
{
    struct slice bytes = slice_of(p->bytes, p->length);
    ProtobufCAllocator allocator = arena_allocator(&sv->arena);
    Coord__V1__Request *q;

    if (s->kind == REPLICA_STREAM_KEEPALIVE) {
        incoming_beats(sv, s, bytes, true);
    } else if (p->kind == DEFERRED_MESSAGE) {
        incoming_session(sv, s, bytes, p);
    } else {
        q = coord__v1__request__unpack(&allocator, bytes.length, bytes.data);
        CHECK(q != NULL); /* it was packed here */
        if (q->kind_case == COORD__V1__REQUEST__KIND_READ)
            histogram_add(&sv->activity.read_waits, sv->now_ns - p->since_ns);
        requests_look_now(sv, s, q);
    }
    arena_reset(&sv->arena);
}

/* Once the leases are gathered, as they will be given on, none of them may be renewed. And
 * nobody attaches any more: the stream ends soon, and all of it comes again. */
static bool comes_too_late(const struct service *sv, const struct client_stream *s,
                           const struct deferred *p)
{
    return s->kind == REPLICA_STREAM_KEEPALIVE ? step_down_gathered(sv)
                                               : sv->handing_over && p->kind == DEFERRED_MESSAGE;
}

/* No watch is still to be registered, so nothing that they show comes too early. */
void deferred_release_answers(struct service *sv, struct client_stream *s)
{
    struct list *next;

    if (s->answers_deferred == 0 || s->watches_deferred > 0)
        return;
    for (struct list *at = s->deferred.next; at != &s->deferred && !s->closing; at = next) {
        struct deferred *p = container_of(at, struct deferred, place);

        next = at->next;
        if (p->kind != DEFERRED_ANSWER)
            continue;
        budget_spend(&sv->budget, WORK_ITEM);
        take(sv, s, p);
        streams_answer(sv, s, p->seq, p->read, slice_of(p->bytes, p->length));
        free(p);
    }
}

/* The lease may have lapsed while it waited for something else. */
static void want_lease_for(struct service *sv, const struct client_stream *s,
                           const struct deferred *p)
{
    if (!confirm_by_lease(sv) || p->wait_round != 0 || p->wait_blocked != 0 || s->lagging)
        return;
    if (s->kind == REPLICA_STREAM_KEEPALIVE)
        (void)confirm_soon(sv);
    else if (status_applied(sv) >= p->wait_slot)
        service_want_lease(sv);
}

static void unpark_stream(struct service *sv, struct client_stream *s)
{
    struct list *at;

    if (service_delivers(sv) && s->kind != REPLICA_STREAM_KEEPALIVE)
        return;
    deferred_release_answers(sv, s);
    while ((at = list_first(&s->deferred)) != NULL && !s->closing && budget_left(&sv->budget)) {
        struct deferred *p = container_of(at, struct deferred, place);
        bool watch = p->kind == DEFERRED_WATCH;

        if (p->kind != DEFERRED_ANSWER &&
            (p->wait_blocked != 0 || !deferred_ready(sv, s, p->wait_slot, p->wait_round) ||
             comes_too_late(sv, s, p) || (p->may_be_held && fanout_holds(sv, s)))) {
            want_lease_for(sv, s, p);
            break;
        }
        take(sv, s, p); /* first: what is in it may have to wait again, and needs the room */
        if (p->kind == DEFERRED_ANSWER)
            streams_answer(sv, s, p->seq, p->read, slice_of(p->bytes, p->length));
        else
            unpark(sv, s, p);
        budget_spend(&sv->budget, WORK_ITEM + p->length / WORK_BYTES);
        free(p);
        if (watch)
            deferred_release_answers(sv, s);
    }
    if (s->due_count > 0 || s->missed_count > 0)
        catch_up_due(sv, s);
    deferred_review(sv, s);
    sv->looked.again |= !list_empty(&s->waiting) && waits_for_a_step(sv, s);
}

/* With many clients many wait at any time, and each message of another is a step: to look
 * at all of them in each would cost every request as much as there are clients. */
static bool is_worth_a_look(struct service *sv)
{
    struct deferred_look was = sv->looked;

    sv->looked = (struct deferred_look){.applied = status_applied(sv),
                                        .round_confirmed = status_round_confirmed(sv),
                                        .lease_valid = status_lease_valid(sv),
                                        .handing_over = sv->handing_over};
    return was.again || was.applied != sv->looked.applied ||
           was.lease_valid != sv->looked.lease_valid ||
           was.handing_over != sv->looked.handing_over ||
           was.round_confirmed != sv->looked.round_confirmed;
}

/* To serve one may end another: whose session attaches here leaves the stream before. So the
 * next is taken from what is left of them, not from behind the last. */
void deferred_serve(struct service *sv)
{
    struct list *at;

    if (is_worth_a_look(sv))
        list_append_all(&sv->waiting_todo, &sv->waiting);
    budget_next_turn(&sv->budget);
    while ((at = list_first(&sv->waiting_todo)) != NULL && budget_left(&sv->budget)) {
        list_remove(at);
        list_append(&sv->waiting, at);
        unpark_stream(sv, container_of(at, struct client_stream, waiting));
        budget_spend(&sv->budget, WORK_LOOK);
    }
}
