/* succession.c - three to five members lie, one at a time, and the operator replaces each.
 *
 * All of them give Beats the same false answer, so their words would add up to a quorum if a client
 * kept them. In the end, half of the clients reach only one member, and must lose their sessions.
 */
#include "tests/sim/byzantine/cell/cell.h"

enum { FAULT_MS_PER_LIAR = 3500, AHEAD_MS_MAX = 3600000 };

void succession_draw(struct succession *s, struct prng *p, struct swarm *w, struct gang *g)
{
    s->is_on = true;
    s->liars_count = between(p, 3, BFT_MEMBERS);
    s->lie = often(p, 70) ? CELL_BEAT_OK : CELL_BEAT_EXPIRED;
    s->ahead_ns = often(p, 70) ? (uint64_t)ms_to_ns(spread(p, 1000, AHEAD_MS_MAX)) : 0;
    g->repertoire &= ~(1u << CELL_BEAT_OK | 1u << CELL_BEAT_EXPIRED);
    w->fault_ms = s->liars_count * FAULT_MS_PER_LIAR + w->ttl_max_ms;
    w->think_ms = between(p, 400, 1200);
    if (often(p, 60)) /* so that many sessions outlive all liars */
        w->crash_every_ms = w->power_every_ms = w->blackout_every_ms = w->cut_every_ms =
            w->pause_every_ms = w->sync_fail_every_ms = w->crash_at_checkpoint_ppm = 0;
}

static uint32_t draw_other(struct cell *c, uint32_t excluded)
{
    for (;;) {
        uint32_t bit = 1u << between(&c->random, 0, BFT_MEMBERS - 1);

        if ((bit & excluded) == 0 || excluded == BFT_ALL)
            return bit;
    }
}

bool succession_round(struct cell *c, uint32_t *ret_member)
{
    struct succession *s = &c->succession;
    struct gang *g = &c->gang;

    if (g->members == 0) {
        c->tallies[CELL_THIRD_LIARS] = bft_count(s->past) >= 3;
        if (bft_count(s->past) < s->liars_count)
            g->members = draw_other(c, s->past);
        else if (s->reached == 0)
            s->reached = draw_other(c, s->past);
    }
    if ((g->members & ~s->past) != 0) {
        journal_trace(&c->sim.journal, "the liar is now %#x", g->members);
        s->past |= g->members;
        s->exposed_ns = c->sim.now_ns + ms_to_ns(c->sim.swarm.ttl_max_ms / 3); /* after a Beat */
    }
    if (g->members == 0 || c->sim.now_ns < s->exposed_ns)
        return false;
    *ret_member = (uint32_t)__builtin_ctz(g->members);
    return true;
}

bool succession_cuts_off(const struct cell *c, uint32_t client, uint32_t member)
{
    const uint32_t reached = c->succession.reached;

    return reached != 0 && (reached >> member & 1) == 0 && client % 2 == 0 &&
           c->sim.phase != PHASE_HEALED;
}
