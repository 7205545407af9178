/* stale_reads.c - a client's stream of stale reads, which every member serves.
 *
 * A read is judged and answered as any other (requests.c). It waits in the stream's deferred queue
 * while the budget is spent, an entry is being delivered, or the client has much to read. It never
 * waits for a leader, and the stream outlasts a term.
 *
 * Invariants:
 * SS1  Only a read that asks for STALE is served on this stream.
 * SS2  A member without a state, or with a wrong one, serves no read on this stream. */
#include <stdlib.h>

#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/service/wire.h"
#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"

/* Field numbers of coord.v1.StaleReply. */
enum { REPLY_ECHO = 2, REPLY_TOUCH = 3, REPLY_EPOCH = 4 };

/* Returns true, and ends the stream, if this member has no state that a client may see. */
static bool refuses(struct service *sv, struct client_stream *s)
{
    if (status_lost(sv))
        streams_end(sv, s, STREAM_STATUS_UNAVAILABLE, "the server is waiting for a snapshot");
    return s->closing || epoch_wait_refuses(sv, s);
}

/* A follower that hears its leader but cannot keep up gets as stale as one that is cut off. */
static bool is_in_touch(const struct service *sv)
{
    enum fitness fitness = status_fitness(sv);

    return fitness == FITNESS_COUNTS || fitness == FITNESS_STARTING || status_in_contact(sv);
}

static void begin_reply(struct service *sv, struct client_stream *s, bool echo)
{
    wire_put_varint(&s->out, REPLY_ECHO, echo);
    wire_put_varint(&s->out, REPLY_TOUCH,
                    is_in_touch(sv) ? COORD__V1__STALE_REPLY__TOUCH__IN_TOUCH
                                    : COORD__V1__STALE_REPLY__TOUCH__ADRIFT);
    wire_put_varint(&s->out, REPLY_EPOCH, status_later_epoch(sv));
    streams_touch(sv, s);
}

static Coord__V1__Request request_of(const Coord__V1__StaleRead *asked)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;

    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = asked->read;
    q.seq = asked->seq;
    return q;
}

static bool may_serve(const struct service *sv, const struct client_stream *s)
{
    return deferred_may_read(sv) && deferred_reader_has_room(sv, s);
}

static void serve(struct service *sv, struct client_stream *s, const Coord__V1__StaleRead *asked)
{
    Coord__V1__Request q = request_of(asked);

    CHECK(q.read->freshness == COORD__V1__FRESHNESS__STALE); /* SS1 */
    CHECK(!status_lost(sv));                                 /* SS2 */
    requests_look_now(sv, s, &q);
}

/* Returns why the read does not belong on this stream, or NULL. */
static const char *objection_to(const Coord__V1__Read *read)
{
    if (read == NULL || read->op_case == COORD__V1__READ__OP__NOT_SET)
        return "read: has no kind";
    if (read->op_case == COORD__V1__READ__OP_STATUS)
        return "status: ask for it with Execute";
    return read->freshness != COORD__V1__FRESHNESS__STALE ? "freshness: must be STALE" : NULL;
}

static void defer(struct service *sv, struct client_stream *s, const Coord__V1__StaleRead *asked)
{
    size_t length = coord__v1__stale_read__get_packed_size(asked);

    if (!deferred_may_request(sv, s, length)) {
        streams_answer_status(sv, s, asked->seq, true, COORD__V1__STATUS__THROTTLED,
                              "too many requests are waiting");
        return;
    }
    buffer_clear(&sv->scratch);
    coord__v1__stale_read__pack(asked, buffer_extend(&sv->scratch, length));
    deferred_add(sv, s, DEFERRED_REQUEST, 0, 0, buffer_slice(&sv->scratch));
}

static void take_read(struct service *sv, struct client_stream *s,
                      const Coord__V1__StaleRead *asked)
{
    const char *objection = objection_to(asked->read);
    Coord__V1__Request q = request_of(asked);

    if (objection != NULL)
        streams_answer_status(sv, s, asked->seq, true, COORD__V1__STATUS__INVALID, objection);
    else if (sv->meters.active && meters_throttle_read(sv, s, &q))
        return;
    else if (s->deferred_count == 0 && may_serve(sv, s))
        serve(sv, s, asked);
    else
        defer(sv, s, asked);
}

void stale_reads_message(struct service *sv, struct client_stream *s, struct slice bytes)
{
    const Coord__V1__StaleRequest *m =
        incoming_unpack(sv, s, &coord__v1__stale_request__descriptor, bytes);

    if (m == NULL || refuses(sv, s))
        return;
    begin_reply(sv, s, m->echo);
    for (size_t i = 0; i < m->n_reads && !s->overflown; i++)
        take_read(sv, s, m->reads[i]);
}

static void serve_deferred(struct service *sv, struct client_stream *s)
{
    while (s->deferred_count > 0 && may_serve(sv, s)) {
        struct deferred *p = deferred_take_first(sv, s);
        const Coord__V1__StaleRead *asked = unpack_message(
            &sv->arena, &coord__v1__stale_read__descriptor, slice_of(p->bytes, p->length));

        CHECK(asked != NULL); /* it was packed here */
        budget_spend(&sv->budget, WORK_ITEM + p->length / WORK_BYTES);
        serve(sv, s, asked);
        arena_reset(&sv->arena);
        free(p);
    }
}

/* The streams take turns: one that has reads left goes to the back of the list. */
void stale_reads_serve(struct service *sv)
{
    struct list *at;

    budget_next_turn(&sv->budget);
    while ((at = list_first(&sv->stale_waiting)) != NULL && !service_delivers(sv) &&
           budget_left(&sv->budget)) {
        struct client_stream *s = container_of(at, struct client_stream, waiting);

        if (!s->lagging && !deferred_reader_has_room(sv, s)) {
            sv->budget.unfinished = true; /* it has had enough for this step */
            return;
        }
        list_remove(at);
        budget_spend(&sv->budget, WORK_LOOK);
        if (!refuses(sv, s))
            serve_deferred(sv, s);
        deferred_review(sv, s);
    }
}
