/* stale.c - reads from any server that has the cell's state. This needs no leader. */

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

enum {
    REPEAT_MS = 500, /* for this long, a round that failed at once is repeated */
    REPEAT_PAUSE_MS = 50,
    SILENT_MS = 250, /* a round that took this long did not fail at once */
};

struct stale {
    call_take *take;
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
        return call_take_answer(c, answer, s->take);
    if (unary_wait_ms(c->deadline_ns, 1) <= 0)
        return fail(COORD_ERR_TIMEOUT, "%s", why);
    if (now_ns() - s->round_ns >= ms_to_ns(SILENT_MS))
        return ask(c, COORD_OK);
    if (now_ns() - s->first_ns >= ms_to_ns(REPEAT_MS))
        return fail(COORD_ERR_UNAVAILABLE, "%s", why);
    return call_pause(c, REPEAT_PAUSE_MS, ask);
}

static coord_error ask(struct call *c, coord_error e)
{
    struct stale *s = c->state;
    if (e != COORD_OK)
        return e;
    if (c->session != NULL && coord_session_state_now(c->session) == COORD_SESSION_EXPIRED)
        return fail(COORD_ERR_EXPIRED, "the session expired");
    const struct unary_search search = {.first = (uint32_t)s->first_ns, .refuses = has_no_state};
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = coord__v1__read__unpack(NULL, s->length, s->read);
    CHECK(request.read != NULL);
    s->round_ns = now_ns();
    e = call_ask_first(c, &request, search, asked);
    coord__v1__read__free_unpacked(request.read, NULL);
    return e;
}

coord_error op_stale(struct call *c, const Coord__V1__Read *read, call_take *take)
{
    struct stale *s = call_state(c, sizeof *s + coord__v1__read__get_packed_size(read));
    s->length = coord__v1__read__pack(read, s->read);
    s->take = take;
    s->first_ns = now_ns();
    return ask(c, COORD_OK);
}
