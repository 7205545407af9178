/* check_keep.c - see check_keep.h. check_end.c fails a run in which a kept lock never ends. */
#include "tests/sim/check_keep.h"

#include <inttypes.h>

#include "tests/sim/sim.h"

enum { KEEPS_ONE_IN = 8 /* runs with an operator */ };

bool keeps_are_drawn(const struct sim *s)
{
    return s->seed % KEEPS_ONE_IN == 6 && (s->swarm.command_every_ms != 0 || s->variant != NULL);
}

int64_t keeps_wall_ms(const struct sim *s, const struct server *n)
{
    int64_t own_ms = clock_wall_ms(&n->clock, s->now_ns);
    if (!keeps_are_drawn(s) || (n->index == 0 && s->swarm.members >= 3 && s->swarm.voters_min >= 3))
        return own_ms;
    return INT64_C(1600000000000) + s->now_ns / NS_PER_MS;
}

void check_keep_over(void *sim, int64_t asked_ns, uint64_t keep_ms)
{
    struct sim *s = sim;
    int64_t lasted = s->now_ns - asked_ns, wanted = ms_to_ns((int64_t)keep_ms);
    /* A member extrapolates the wall clocks of others, at worst since the run began. */
    int64_t drift = (wanted + s->now_ns) / PPM * s->swarm.rate_ppm;
    if (s->swarm.wild_clocks == 0 && lasted < wanted - drift)
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "a lock kept for %" PRIu64 " ms ends after %" PRId64 " us", keep_ms,
                     lasted / NS_PER_US);
}
