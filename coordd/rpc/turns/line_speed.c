/* line_speed.c - see line_speed.h. */
#include "coordd/rpc/turns/line_speed.h"

#include "libcoord/base/units.h"

enum {
    FAST_BYTES_MIN = 60 * 1024, /* a smaller turn may end quickly on a slow line */
    NEAR_ROUND_TRIP_MS_MAX = 20,
    EVIDENCE_KEPT_MS = 2000,
};

void line_note_turn(struct line_evidence *e, struct line_sample sample)
{
    int64_t until_ns = sample.at_ns + ms_to_ns(EVIDENCE_KEPT_MS);

    if (sample.round_trip_ns > ms_to_ns(NEAR_ROUND_TRIP_MS_MAX))
        e->far_until_ns = until_ns;
    else if (sample.is_done && sample.delivered_bytes >= FAST_BYTES_MIN &&
             sample.taken_ns <= ms_to_ns(LINE_FAST_MS))
        e->fast_until_ns = until_ns;
}

void line_note_jam(struct line_evidence *e)
{
    e->fast_until_ns = 0;
}

enum line_speed line_speed_of(const struct line_evidence *e, bool has_turns, int64_t now_ns)
{
    if (now_ns < e->fast_until_ns)
        return LINE_FAST;
    return has_turns && now_ns >= e->far_until_ns ? LINE_BEING_TIMED : LINE_UNKNOWN;
}
