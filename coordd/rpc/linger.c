/* linger.c - see linger.h. */
#include "coordd/rpc/linger.h"

#include "coordd/net/trip.h"
#include "coordd/rpc/forward/forward.h"

/* A call is cut off if its connection takes less in a period, or after so many periods. */
enum { PERIOD_BYTES_MIN = 16 * 1024, PERIODS_MAX = 120 };

bool linger_goes_on(struct lingering *l, const struct connection *from)
{
    const struct connection *c = from->kind == CONNECTION_FORWARDED ? origin_carrier(from) : from;
    struct trip_progress progress;

    if (c->closed || ++l->periods_count >= PERIODS_MAX || !trip_read_progress(c->fd, &progress) ||
        progress.acked_bytes < l->acked_bytes + PERIOD_BYTES_MIN)
        return false;
    l->acked_bytes = progress.acked_bytes;
    return true;
}
