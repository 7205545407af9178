/* age.c - see age.h. */
#include "tests/sim/age.h"

#include <inttypes.h>

#include "coordd/paxos/ballot.h"
#include "tests/sim/sim.h"

enum {
    DAY_MS = 24 * 3600 * 1000,
    ROUNDS_LEFT = 100 * 1000, /* more elections than a run has */
    SEQS_LEFT_MAX = 40,
    UPTIME_LEFT_MS_MAX = 10 * 1000,
};

/* The ballot soon outgrows 32 bits, or its round nearly fills its field. */
uint64_t age_first_ballot(const struct sim *s)
{
    uint64_t rounds = UINT64_C(1) << (BALLOT_PLAIN_BITS - BALLOT_MEMBER_BITS);

    return ballot_make(s->swarm.age_days % 2 == 0 ? UINT16_MAX - 2 : rounds - ROUNDS_LEFT, 1);
}

uint64_t age_first_seq(struct sim *s)
{
    return UINT32_MAX - prng_below(&s->work_random, SEQS_LEFT_MAX);
}

static void skip(struct sim *s, struct clock *c, int64_t true_ms)
{
    clock_leap(c, s->now_ns, true_ms * (PPM + c->ppm));
}

void age_skip(struct sim *s)
{
    /* The milliseconds of one server's clock pass a multiple of 2^31 during the faults. */
    const struct clock *one = &server_draw_member(s, &s->clock_random)->clock;
    int64_t from_ms = clock_local(one, s->now_ns) / NS_PER_MS;
    int64_t to_ms = ((from_ms + (int64_t)s->swarm.age_days * DAY_MS) | INT32_MAX) -
                    (int64_t)prng_below(&s->clock_random, UPTIME_LEFT_MS_MAX);

    s->skipped_ms = (to_ms - from_ms) * PPM / (PPM + one->ppm);
    s->journal.counts[COUNT_AGED_CELLS]++;
    journal_trace(&s->journal, "%" PRId64 " days pass", s->skipped_ms / DAY_MS);
    for (uint32_t i = 0; i < s->swarm.hosts; i++)
        skip(s, &s->hosts[i].clock, s->skipped_ms);
    for (uint32_t i = 0; i < s->servers_count; i++)
        skip(s, &s->servers[i].clock, s->skipped_ms);
    for (uint32_t i = 0; i < s->servers_count; i++) /* their timers ring */
        server_take(&s->servers[i], &(struct server_input){.kind = REPLICA_EVENT_TIME});
}
