/* revoker.c - see revoker.h. The first bytes of an entry's series and rank hold small numbers. */
#include "tests/sim/revoker.h"

#include <inttypes.h>

#include "coordd/state/revocations.h"
#include "tests/sim/sim.h"

enum { ONE_IN = 4, EVERY_MS = 1500 };

/* 0: none. */
static uint8_t rank_in(const struct revocations *set, uint8_t series)
{
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->list[i]->bytes[0] == series)
            return set->list[i]->bytes[REVOCATION_SERIES_BYTES];
    }
    return 0;
}

static uint8_t stored_rank(const struct server *n, uint8_t series)
{
    return rank_in(state_revocations(replica_state(n->replica)), series);
}

static void offer(struct sim *s, struct server *n)
{
    struct revoker *r = &s->revoker;
    uint8_t series[REVOCATION_SERIES_BYTES] = {(uint8_t)prng_below(&r->random, REVOKER_SERIES)};
    uint8_t rank[REVOCATION_RANK_BYTES] = {++r->newest};
    struct buffer entry = BUFFER_INIT;
    if (stored_rank(n, series[0]) > r->stored[series[0]])
        r->stored[series[0]] = stored_rank(n, series[0]);
    if (prng_chance(&r->random, 1, 3))
        rank[0] = (uint8_t)prng_between(&r->random, 1, r->newest);
    revocation_encode(&entry, series, rank, UINT64_MAX, slice_of_string("list"));
    s->journal.counts[COUNT_REVOCATION_LISTS]++;
    journal_trace(&s->journal, "%" PRIu32 " reads list %d of CA %d", n->id, rank[0], series[0]);
    (void)replica_add_revocations(replica_engine(n->replica), buffer_slice(&entry));
    buffer_release(&entry);
    server_take(n, &(struct server_input){.kind = REPLICA_EVENT_TIME});
}

static void on_time(void *object, const struct queue_item *item)
{
    struct sim *s = object;
    struct revoker *r = &s->revoker;
    (void)item;
    if (s->phase > PHASE_FAULTS || r->newest == UINT8_MAX)
        return;
    struct server *n = &s->servers[prng_below(&r->random, s->servers_count)];
    if (server_is_up(n) && !server_is_paused(n))
        offer(s, n);
    sim_after(s, sim_around_ms(&r->random, EVERY_MS), on_time, s, 0, 0, 0, NULL);
}

void revoker_begin(struct sim *s, uint64_t seed)
{
    prng_init(&s->revoker.random, seed);
    if (s->swarm.command_every_ms != 0 && prng_chance(&s->revoker.random, 1, ONE_IN))
        sim_after(s, 0, on_time, s, 0, 0, 0, NULL);
}

bool revoker_is_done(const struct sim *s, char *why, size_t why_bytes)
{
    const struct server *first = NULL;
    for (const struct server *n = s->servers; n < s->servers + s->servers_count; n++) {
        if (!server_is_sound(s, n->id) || n->replica == NULL)
            continue;
        first = first == NULL ? n : first;
        bool stores = replica_members(n->replica)->level >= LEVEL_BOUNDS;
        for (uint8_t series = 0; series < REVOKER_SERIES; series++) {
            uint8_t known = rank_in(replica_revocations(replica_engine(n->replica)), series);
            uint8_t others = rank_in(replica_revocations(replica_engine(first->replica)), series);
            if (known == others && known >= s->revoker.stored[series] &&
                stored_rank(n, series) == (stores ? known : 0))
                continue;
            snprintf(why, why_bytes,
                     "member %" PRIu32 " knows list %d of CA %d and has stored %d; member %" PRIu32
                     " knows %d, and a state had %d",
                     n->id, known, series, stored_rank(n, series), first->id, others,
                     s->revoker.stored[series]);
            return false;
        }
    }
    return true;
}
