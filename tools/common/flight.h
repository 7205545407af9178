/* flight.h - congestion control: how many requests and bytes a command may have in flight.
 *
 * On a slow link, the last request and the session's renewals wait behind all that is in flight. An
 * answer's delay beyond the round trip shows how fast the link has carried that. The limit on bytes
 * rises to what it carries in a second and two round trips, and falls to that after a flight that
 * took twice as long.
 *
 * Pure: the caller gives the times, and guards the struct. */
#ifndef COMMON_FLIGHT_H
#define COMMON_FLIGHT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "libcoord/base/list.h"

struct flight {
    size_t cost, window; /* of the requests in flight, and its limit; the caller chooses the unit */
    size_t bytes, bytes_max;
    size_t queue_ms;   /* how long a request may wait behind others */
    size_t trip_ms;    /* the fastest answer to a small request; SIZE_MAX before the first */
    struct list loads; /* oldest first */
};

/* One request in flight. */
struct flight_load {
    struct list place;
    size_t cost, bytes, flight_bytes_at_start;
    int64_t started_ns;
    /* When the oldest load began that flight_bytes_at_start counts. Answers arrive in batches, so
     * it may count some that the link has carried already. */
    int64_t flight_since_ns;
};

/* `deadline_ms` is that of each request. */
void flight_init(struct flight *f, size_t window, size_t first_bytes_max, int64_t deadline_ms);
/* Returns whether a request may join, with `bytes` that are not counted yet. An empty flight has
 * room for any. */
bool flight_has_room(const struct flight *f, size_t bytes);
/* `load` is borrowed until flight_leave. `bytes` are those expected in both directions. */
void flight_enter(struct flight *f, struct flight_load *load, size_t cost, size_t bytes,
                  int64_t now_ns);
/* Only a load that has succeeded shows the speed of the link. */
void flight_leave(struct flight *f, struct flight_load *load, bool has_succeeded, int64_t now_ns);
/* Halves the window, because a request has waited too long behind the others. */
void flight_back_off(struct flight *f);

#endif
