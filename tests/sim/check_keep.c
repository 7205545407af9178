/* check_keep.c - see check_keep.h. check_end.c fails a run in which a kept lock never ends. */
#include "tests/sim/check_keep.h"

#include <inttypes.h>

#include "coordd/paxos/paxos.h"
#include "tests/sim/sim.h"

enum { KEEPS_ONE_IN = 8 /* runs with an operator */ };

/* Of the correct wall clocks at the start. A week later it is 2^31 seconds, in January 2038. */
#define WALL_MS (((INT64_C(1) << 31) - 7 * 24 * 3600) * 1000)

bool keeps_are_drawn(const struct sim *s)
{
    return s->swarm.age_days != 0 ||
           (s->seed % KEEPS_ONE_IN == 6 && (s->swarm.command_every_ms != 0 || s->variant != NULL));
}

static int64_t true_wall_ms(const struct sim *s)
{
    return WALL_MS + s->skipped_ms + s->now_ns / NS_PER_MS;
}

/* In an aged run the one wrong clock was right at the founding, and has drifted since. */
int64_t keeps_wall_ms(const struct sim *s, const struct server *n)
{
    int64_t own_ms = clock_wall_ms(&n->clock, s->now_ns);
    if (!keeps_are_drawn(s) || (n->index == 0 && s->swarm.members >= 3 && s->swarm.voters_min >= 3))
        return own_ms;
    return true_wall_ms(s);
}

void keeps_set_clock(const struct sim *s, struct clock *c)
{
    c->wall_ms = WALL_MS + (s->now_ns - clock_local(c, s->now_ns)) / NS_PER_MS;
}

/* A late report makes a clock look slow. None is older than the run. */
void check_walls(const struct server *n)
{
    enum { ROUNDING_MS = 3 }; /* of three clocks to milliseconds; keeps.c allows for it */
    struct sim *s = n->sim;
    struct wall_range range = paxos_walls(replica_paxos(n->replica),
                                          clock_local(&n->clock, s->now_ns), keeps_wall_ms(s, n));

    if (range.slowest_ms > true_wall_ms(s) + ROUNDING_MS ||
        range.fastest_ms < true_wall_ms(s) - s->now_ns / NS_PER_MS)
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " takes all wall clocks to be off by %" PRId64 " to %" PRId64
                     " ms",
                     n->id, range.slowest_ms - true_wall_ms(s), range.fastest_ms - true_wall_ms(s));
}

int64_t timer_least_ns(const struct sim *s, uint64_t length_ms)
{
    return (int64_t)length_ms * (PPM - s->swarm.rate_ppm);
}

void check_keep_lasts(struct sim *s, int64_t asked_ns, uint64_t keep_ms, uint64_t left_ms)
{
    int64_t lasts_ns = s->now_ns + ms_to_ns((int64_t)left_ms) - asked_ns;
    if (s->swarm.wild_clocks == 0 && lasts_ns < timer_least_ns(s, keep_ms))
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "a lock kept for %" PRIu64 " ms ends after %" PRId64 " us", keep_ms,
                     lasts_ns / NS_PER_US);
}

void check_keep_over(void *sim, int64_t asked_ns, uint64_t keep_ms)
{
    check_keep_lasts(sim, asked_ns, keep_ms, 0);
}
