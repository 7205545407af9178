/* stale.c - reads from any server that has the cell's state. This needs no leader.
 *
 * A read goes on the client's stream of stale reads. If that cannot answer it, the read becomes a
 * call of its own, to one server after another. */

#include "libcoord/base/check.h"
#include "libcoord/base/narrow.h"
#include "libcoord/src/ops/ops.h"
#include "libcoord/src/ops/session.h"

enum {
    REPEAT_MS = 500, /* for this long, a round that failed at once is repeated */
    REPEAT_PAUSE_MS = 50,
    SILENT_MS = 250, /* a round that took this long did not fail at once */
};

struct stale {
    enum read_fate fate;
    int64_t first_ns, round_ns; /* when the first and the latest round began */
    size_t length;
    uint8_t read[]; /* packed */
};

/* It has lost its state, or has a wrong one, and waits for another's. */
static const char *has_no_state(const Coord__V1__Answer *a)
{
    return client_status_of(a) == ERR_NOT_LEADER ? "the server is waiting for a snapshot" : NULL;
}

static call_step ask;

/* A round that failed at once may have joined an attempt to connect that was about to fail. */
static coord_error asked(struct call *c, coord_error e)
{
    const struct stale *s = c->state;
    const char *why;
    if (e != COORD_OK)
        return e;
    const Coord__V1__Answer *answer = call_reply(c, 0, &why);
    if (answer != NULL)
        return call_take_answer(c, answer, c->take);
    if (unary_wait_ms(c->deadline_ns, 1) <= 0)
        return fail(COORD_ERR_TIMEOUT, "%s", why);
    if (now_ns() - s->round_ns >= ms_to_ns(SILENT_MS))
        return ask(c, COORD_OK);
    if (now_ns() - s->first_ns >= ms_to_ns(REPEAT_MS))
        return fail(COORD_ERR_UNAVAILABLE, "%s", why);
    return call_pause(c, REPEAT_PAUSE_MS, ask);
}

static coord_error check_session(const struct call *c)
{
    if (c->session != NULL && session_has_expired(c->session))
        return fail(COORD_ERR_EXPIRED, "the session expired");
    return COORD_OK;
}

/* An answer to a call does not show whether its server is cut off. So calls go to all the given
 * servers in turn, which are the first endpoints. */
static coord_error ask(struct call *c, coord_error e)
{
    struct stale *s = c->state;
    if (e != COORD_OK || (e = check_session(c)) != COORD_OK)
        return e;
    const struct unary_search search = {.first = (uint32_t)s->first_ns % c->client->given_count,
                                        .refuses = has_no_state};
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = coord__v1__read__unpack(NULL, s->length, s->read);
    CHECK(request.read != NULL);
    s->round_ns = now_ns();
    e = call_ask_first(c, &request, search, asked);
    coord__v1__read__free_unpacked(request.read, NULL);
    return e;
}

static call_step stream;

static coord_error streamed(struct call *c, coord_error e)
{
    struct stale *s = c->state;
    if (e != COORD_OK || s->fate == READ_ANSWERED)
        return e;
    if (s->fate == READ_AGAIN)
        return stream(c, e);
    s->first_ns = now_ns();
    return ask(c, e);
}

static coord_error stream(struct call *c, coord_error e)
{
    struct stale *s = c->state;
    if (e != COORD_OK || (e = check_session(c)) != COORD_OK)
        return e;
    call_then(c, streamed);
    return call_stream_read(c, slice_of(s->read, s->length), &s->fate);
}

/* A call can wait until the cell is found. The members of a Byzantine cell have no such stream. */
static bool may_stream(const struct call *c)
{
    return client_has_cell(c->client) && !client_is_byzantine(c->client) &&
           c->deadline_ns > c->began_ns;
}

coord_error op_stale(struct call *c, const Coord__V1__Read *read, call_take *take)
{
    Coord__V1__Read copy = *read;
    struct narrow narrow;
    narrow_message(&narrow, &copy.base, copy.op_case);
    struct stale *s = call_state(c, sizeof *s + protobuf_c_message_get_packed_size(&copy.base));
    s->length = protobuf_c_message_pack(&copy.base, s->read);
    s->first_ns = c->began_ns;
    c->take = take;
    return may_stream(c) ? stream(c, COORD_OK) : ask(c, COORD_OK);
}
