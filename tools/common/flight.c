/* flight.c - see flight.h. */
#include "tools/common/flight.h"

#include "libcoord/base/avl.h"
#include "libcoord/base/units.h"

enum {
    QUEUE_MS_MAX = 1000,
    QUEUE_OF_DEADLINE = 4, /* a request waits for at most this part of its deadline */
    GROWTH_MAX = 8,        /* of the limit, with one answer */
    /* The time of a load up to this size counts as a round trip. The limit falls no lower. */
    SMALL_BYTES = 16 << 10,
};

void flight_init(struct flight *f, size_t window, size_t first_bytes_max, int64_t deadline_ms)
{
    *f = (struct flight){.window = window,
                         .bytes_max = first_bytes_max,
                         .queue_ms = QUEUE_MS_MAX,
                         .trip_ms = SIZE_MAX};
    if (deadline_ms >= 0 && deadline_ms / QUEUE_OF_DEADLINE < QUEUE_MS_MAX)
        f->queue_ms = (size_t)deadline_ms / QUEUE_OF_DEADLINE + 1;
    list_init(&f->loads);
}

bool flight_has_room(const struct flight *f, size_t bytes)
{
    return f->cost == 0 || (f->cost < f->window && f->bytes + bytes <= f->bytes_max);
}

void flight_enter(struct flight *f, struct flight_load *load, size_t cost, size_t bytes,
                  int64_t now_ns)
{
    f->cost += cost;
    f->bytes += bytes;
    *load = (struct flight_load){
        .cost = cost, .bytes = bytes, .flight_bytes_at_start = f->bytes, .started_ns = now_ns};
    list_append(&f->loads, &load->place);
    load->flight_since_ns =
        container_of(list_first(&f->loads), struct flight_load, place)->started_ns;
}

static void adjust(struct flight *f, size_t carried_bytes, size_t took_ms)
{
    size_t trip_ms = f->trip_ms != SIZE_MAX ? f->trip_ms : 0;
    size_t wanted_ms = f->queue_ms + 2 * trip_ms;
    size_t delay_ms = (took_ms > trip_ms ? took_ms - trip_ms : 0) + wanted_ms / GROWTH_MAX + 1;
    size_t bytes = carried_bytes * wanted_ms / delay_ms;
    if (bytes > f->bytes_max || took_ms > 2 * wanted_ms)
        f->bytes_max = bytes > SMALL_BYTES ? bytes : SMALL_BYTES;
}

void flight_leave(struct flight *f, struct flight_load *load, bool has_succeeded, int64_t now_ns)
{
    size_t took_ms = (size_t)((now_ns - load->started_ns) / NS_PER_MS);
    list_remove(&load->place);
    f->cost -= load->cost;
    f->bytes -= load->bytes;
    if (!has_succeeded)
        return;
    if (load->bytes <= SMALL_BYTES && took_ms < f->trip_ms)
        f->trip_ms = took_ms;
    adjust(f, load->flight_bytes_at_start, (size_t)((now_ns - load->flight_since_ns) / NS_PER_MS));
}

void flight_back_off(struct flight *f)
{
    f->window = (f->window + 1) / 2;
}
