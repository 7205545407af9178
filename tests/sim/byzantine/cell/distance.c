/* distance.c - lying clocks, a late link, and a crowd that reaches only two servers.
 *
 * Each begins at some time of a run, and the last two end with its faults. */
#include <inttypes.h>

#include "coordd/byzantine/replica/inner.h"
#include "tests/sim/byzantine/cell/cell.h"

enum {
    FALSE_MS_MAX = 120000,
    LATE_MS_MAX = 10000,
    ROUNDING_MS = 2,
};

void distance_begin(struct cell *c)
{
    struct distance *d = &c->distance;
    struct prng p;

    prng_init(&p, c->sim.seed ^ UINT64_C(0xd157a9ce));
    d->since_ns = ms_to_ns(between(&p, 500, 3000));
    if (often(&p, 60))
        d->false_ms = (often(&p, 70) ? -1 : 1) * (int64_t)spread(&p, 500, FALSE_MS_MAX);
    /* Two liars' votes for a block far ahead would stop the cell long after they have mended. */
    if (bft_count(c->gang.members) == 2)
        d->false_ms = ns_min(d->false_ms, BFT_TAIL_AHEAD_MS);
    d->late_member = between(&p, 0, BFT_MEMBERS - 1);
    d->late_ms = often(&p, 40) ? spread(&p, 100, LATE_MS_MAX) : 0;
    for (bool has_crowd = often(&p, 25); has_crowd && bft_count(d->reached) < 2;)
        d->reached |= 1u << between(&p, 0, BFT_MEMBERS - 1);
    d->offers_max = between(&p, 1, 2);
    c->tallies[CELL_FALSE_CLOCKS] = d->false_ms != 0 && c->gang.members != 0;
}

static bool is_on(const struct cell *c)
{
    return c->sim.now_ns >= c->distance.since_ns && c->sim.phase != PHASE_HEALED;
}

int64_t distance_skew_ms(const struct cell *c, uint32_t member)
{
    bool lies = is_liar(c, member) && (is_on(c) || bft_count(c->gang.members) == 1);

    return lies ? c->distance.false_ms : c->skews_ms[member];
}

/* A queue builds up, so the member never seems silent. */
bool distance_delays(struct cell *c, struct server *n, const struct effect *e)
{
    const struct distance *d = &c->distance;

    if (!is_on(c) || d->late_ms == 0 || n->index != d->late_member || c->replacing.key_set != 0)
        return false;
    c->tallies[CELL_LATE]++;
    liar_send_later(n, e->peer, ns_min(d->late_ms, (c->sim.now_ns - d->since_ns) / NS_PER_MS),
                    blob_ref(e->bytes));
    return true;
}

bool distance_cuts_off(struct cell *c, uint32_t client, uint32_t member)
{
    bool cuts = is_on(c) && c->distance.reached != 0 && client % 3 != 0 &&
                (c->distance.reached >> member & 1) == 0;

    c->tallies[CELL_CUT_OFF] += cuts;
    return cuts || succession_cuts_off(c, client, member);
}

/* The time that an honest member signs is not before every honest clock. */
void distance_check(struct cell *c, const struct server *n)
{
    const struct bft_replica *r = n->other;
    int64_t true_ms = r->wall_ms - c->skews_ms[n->index];
    int64_t drift_ms = ROUNDING_MS + (int64_t)LATE_MS_MAX * c->sim.swarm.rate_ppm / PPM;

    if (c->distance.reached != 0) /* so a few clients are a crowd */
        inputs_limit_offers(r->inputs, c->distance.offers_max);
    if (reconfiguration_has_seat(r) && bft_count(c->gang.members) < 3 &&
        (int64_t)bft_wall_ms(r->bft) < true_ms - drift_ms)
        journal_fail(&c->sim.journal, VERDICT_SAFETY,
                     "the time of member %u is %" PRId64 " ms slow", n->id,
                     true_ms - (int64_t)bft_wall_ms(r->bft));
}
