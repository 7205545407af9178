/* fanout.c - decides which followers must fetch a large value from another server.
 *
 * That costs a client round trips, and several servers can fill a slow line. So it is done only for
 * a fleet on a fast line: the first streams of each second get their values from the leader, and
 * their transfers show the line's speed. */
#include "coordd/service/inner.h"

#include "libcoord/base/units.h"

enum { FLEET_PERIOD_MS = 1000 };

static bool is_period_over(const struct service *sv)
{
    return sv->now_ns >= sv->fanout.until_ns;
}

bool fanout_must_fetch(const struct service *sv, const struct client_stream *s)
{
    uint32_t served_count = is_period_over(sv) ? 0 : sv->fanout.served_count;

    return sv->fanout.is_line_fast && sv->now_ns >= s->served_until_ns &&
           served_count + 1 >= sv->config->fleet_streams;
}

void fanout_note_served(struct service *sv, struct client_stream *s)
{
    if (is_period_over(sv)) {
        sv->fanout.until_ns = sv->now_ns + ms_to_ns(FLEET_PERIOD_MS);
        sv->fanout.served_count = 0;
    }
    if (s->served_until_ns != sv->fanout.until_ns &&
        sv->fanout.served_count + 1 < sv->config->fleet_streams) {
        s->served_until_ns = sv->fanout.until_ns;
        sv->fanout.served_count++;
    }
}
