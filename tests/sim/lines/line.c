/* line.c - a model of TCP connections that share the leader's line: slow start, equal shares of the
 * bandwidth, and stalls after lost packets. The whole round trip is on the way to the client. */
#include <stdlib.h>

#include "coordd/contract/event.h"
#include "libcoord/base/check.h"
#include "tests/sim/lines/world.h"

enum { FIRST_WINDOW_BYTES = 14600, FRAME_BYTES = 14, STALL_MS_MIN = 200, STALL_MS_MAX = 300 };

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void line_write(struct line_flow *f, struct slice bytes, bool is_beat)
{
    struct line_message *m = check_calloc(1, sizeof *m);

    m->end_bytes = f->written_bytes += FRAME_BYTES + bytes.length;
    m->is_beat = is_beat;
    buffer_put(&m->bytes, bytes.data, bytes.length);
    list_append(&f->messages, &m->place);
}

static struct line_message *first_message(const struct line_flow *f)
{
    return container_of_or_null(list_first(&f->messages), struct line_message, place);
}

static void free_message(struct line_message *m)
{
    list_remove(&m->place);
    buffer_release(&m->bytes);
    free(m);
}

void line_clear(struct line_flow *f)
{
    for (struct line_message *m; (m = first_message(f)) != NULL;)
        free_message(m);
}

/* Returns what the connection would send in this tick. Each acknowledged byte widens its window. */
static uint64_t demand(const struct line_world *w, const struct line_flow *f)
{
    uint64_t end =
        least(least(f->written_bytes, f->limit_bytes), FIRST_WINDOW_BYTES + 2 * f->acked_bytes);
    uint64_t own = w->plan.own_bytes_ms == 0 ? UINT64_MAX : w->plan.own_bytes_ms * LINE_TICK_MS;

    return f->stalled_until_ns > w->now_ns ? 0 : least(end - f->sent_bytes, own);
}

static void share_line(struct line_world *w)
{
    struct subscriber *end = w->subscribers + w->plan.clients_count;
    uint64_t left = (uint64_t)w->plan.line_bytes_ms * LINE_TICK_MS, wanted = 0, senders = 0;

    for (struct subscriber *s = w->subscribers; s < end; s++) {
        uint64_t bytes = demand(w, &s->flow);

        wanted += bytes;
        senders += bytes > 0;
    }
    for (struct subscriber *s = w->subscribers; s < end && senders > 0; s++) {
        struct line_flow *f = &s->flow;
        uint64_t bytes = demand(w, f);
        bool is_full = wanted > left;

        if (bytes == 0)
            continue;
        wanted -= bytes;
        bytes = is_full ? least(bytes, left / senders) : bytes;
        senders--;
        left -= bytes;
        f->sent_bytes += bytes;
        if (is_full && f->stalled_until_ns == 0 &&
            prng_chance(&w->random, w->plan.stall_ppm, 1000000)) {
            f->stalled_until_ns =
                w->now_ns + ms_to_ns((int64_t)prng_between(&w->random, STALL_MS_MIN, STALL_MS_MAX));
            w->tallies[LINE_TALLY_STALLS]++;
        }
    }
}

static void deliver(struct subscriber *s, uint64_t arrived_bytes)
{
    struct line_flow *f = &s->flow;

    f->acked_bytes = arrived_bytes;
    if (first_message(f)->bytes.length > STREAM_LARGE_BYTES)
        s->transfer_ns = s->world->now_ns;
    for (struct line_message *m;
         s->is_healthy && (m = first_message(f)) != NULL && m->end_bytes <= arrived_bytes;) {
        subscriber_receive(s, m);
        free_message(m);
    }
}

void line_tick(struct line_world *w)
{
    uint64_t tick = (uint64_t)(w->now_ns / ms_to_ns(LINE_TICK_MS));
    uint64_t then = tick - w->plan.round_trip_ms / LINE_TICK_MS;

    share_line(w);
    for (struct subscriber *s = w->subscribers; s < w->subscribers + w->plan.clients_count; s++) {
        struct line_flow *f = &s->flow;

        f->sent_before[tick % LINE_TRIP_TICKS_MAX] = f->sent_bytes;
        uint64_t arrived_bytes = f->sent_before[then % LINE_TRIP_TICKS_MAX];

        if (arrived_bytes > f->acked_bytes && !f->is_gone && f->stalled_until_ns <= w->now_ns)
            deliver(s, arrived_bytes);
    }
}
