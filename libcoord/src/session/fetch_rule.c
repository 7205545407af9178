/* fetch_rule.c - see fetch_rule.h. */
#include "libcoord/src/session/fetch_rule.h"

#include "libcoord/base/units.h"

enum fetch_verdict fetch_judge(struct fetch_value wanted, struct fetch_value got, uint64_t revision,
                               int64_t waited_ns)
{
    if (got.generation == wanted.generation && got.length == wanted.length)
        return FETCH_TAKE;
    if (revision < wanted.generation && waited_ns < ms_to_ns(FETCH_BEHIND_MS))
        return FETCH_AGAIN;
    return FETCH_FROM_LEADER;
}

bool fetch_is_worthwhile(size_t values_count, int64_t round_trip_ns)
{
    enum { VALUES_MAX = 8, NEAR_MS = 20 };
    return values_count <= (round_trip_ns <= ms_to_ns(NEAR_MS) ? VALUES_MAX : 1);
}

/* A server is usually behind for only a moment, so the pauses begin short, and grow. */
int64_t fetch_pause_ms(int64_t waited_ns)
{
    return 1 + waited_ns / NS_PER_MS / 2;
}
