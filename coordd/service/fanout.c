/* fanout.c - decides which followers must fetch a large value from another server.
 *
 * That costs a client round trips, and several servers can fill a slow line. So it is done only for
 * many followers on a fast line. The first streams of each second get their values from the leader,
 * and their transfers show the line's speed. The others are held until then; their values would
 * have waited behind those transfers anyway.
 *
 * Invariants:
 * FO1  A value is left out only while the line is fast.
 * FO2  Nothing overtakes a held event on its stream (watches.c, catch_up.c). */
#include "coordd/service/inner.h"

#include "coordd/service/meters.h"
#include "libcoord/base/units.h"

enum {
    PERIOD_MS = 1000,
    POLL_MS = 2, /* no event tells that the line's speed has become known */
};

static bool is_period_over(const struct service *sv)
{
    return sv->now_ns >= sv->fanout.until_ns;
}

static bool is_among_first(const struct service *sv, const struct client_stream *s)
{
    uint32_t served_count = is_period_over(sv) ? 0 : sv->fanout.served_count;

    return sv->now_ns < s->served_until_ns || served_count + 1 < sv->config->fanout_streams;
}

/* Each fetch from the leader would be one more request of the client's rate. */
static bool is_served(const struct service *sv, const struct client_stream *s)
{
    return is_among_first(sv, s) || meters_limit_rate(sv, s);
}

static bool must_fetch(const struct service *sv, const struct client_stream *s)
{
    return sv->fanout.line == LINE_FAST && !is_served(sv, s); /* FO1 */
}

static void note_served(struct service *sv, struct client_stream *s)
{
    struct fanout *f = &sv->fanout;

    if (is_period_over(sv)) {
        f->until_ns = sv->now_ns + ms_to_ns(PERIOD_MS);
        f->served_count = 0;
    }
    if (s->served_until_ns == f->until_ns || !is_among_first(sv, s))
        return;
    s->served_until_ns = f->until_ns;
    if (++f->served_count + 1 == sv->config->fanout_streams) {
        f->hold_until_ns = sv->now_ns + ms_to_ns(LINE_FAST_MS + POLL_MS);
        f->sending_step = sv->steps;
    }
}

bool fanout_leaves_out(struct service *sv, struct client_stream *s)
{
    if (must_fetch(sv, s))
        return true;
    note_served(sv, s);
    return false;
}

/* ---- holding the others ---- */

bool fanout_holds(const struct service *sv, const struct client_stream *s)
{
    return sv->fanout.hold_until_ns != 0 && sv->fanout.line != LINE_FAST && !is_served(sv, s);
}

void fanout_tick(struct service *sv)
{
    struct fanout *f = &sv->fanout;

    if (f->hold_until_ns == 0)
        return;
    if (service_delivers(sv)) /* the first values may wait for the rest of their revision */
        f->sending_step = sv->steps + 1;
    bool is_timed = f->line == LINE_BEING_TIMED || sv->steps <= f->sending_step;
    if (!is_timed || sv->now_ns >= f->hold_until_ns) {
        f->hold_until_ns = 0;
        sv->looked.again = true;
    }
}

int64_t fanout_wake_at(const struct service *sv)
{
    return sv->leading && sv->fanout.hold_until_ns != 0 ? sv->now_ns + ms_to_ns(POLL_MS) : NEVER_NS;
}

/* ---- reads ---- */

/* Returns the size above which the client can fetch the read's values, or 0. */
static uint32_t inline_bytes_max(const Coord__V1__Read *read)
{
    if (read->op_case == COORD__V1__READ__OP_GET)
        return read->get->content_bytes_max;
    return read->op_case == COORD__V1__READ__OP_LIST ? read->list->content_bytes_max : 0;
}

bool fanout_may_hold(const Coord__V1__Request *q)
{
    return q->kind_case == COORD__V1__REQUEST__KIND_READ && inline_bytes_max(q->read) != 0;
}

enum err fanout_read(struct service *sv, struct client_stream *s, const char *principal,
                     const Coord__V1__Read *asked, struct buffer *answer)
{
    uint32_t bytes_max = inline_bytes_max(asked);
    bool is_whole = bytes_max != 0 && !must_fetch(sv, s);
    Coord__V1__Read read = *asked;
    Coord__V1__Get get;
    Coord__V1__List list;

    if (is_whole && read.op_case == COORD__V1__READ__OP_GET) {
        get = *asked->get;
        get.content_bytes_max = 0;
        read.get = &get;
    } else if (is_whole) {
        list = *asked->list;
        list.content_bytes_max = 0;
        read.list = &list;
    }
    enum err outcome =
        state_read_as(sv->state, principal, &read, leases_left_ms, delays_left_ms, sv, answer);
    if (is_whole && answer->length > bytes_max)
        note_served(sv, s);
    return outcome;
}
