/* balancer.c - a model of the load balancers of docs/operate/balancers.md, one in each site.
 *
 * A balancer passes the connections of all its clients to the members in turn, so one client can
 * meet the same member several times in a row. */
#include "tests/sim/search/fleet.h"

enum {
    CHECK_MS = 500, /* the recipe's `inter` */
    FALL_MS = 2000, /* two checks that time out, and the pause before each */
};

void balancers_check(struct fleet *f)
{
    if (f->now_ns % ms_to_ns(CHECK_MS) != 0)
        return;
    for (uint32_t site = 0; site < SITES_COUNT; site++) {
        for (uint32_t id = 1; id <= f->plan.members_count; id++) {
            const struct model_member *m = &f->members[id];
            if (m->state == MEMBER_RUNS && m->term != 0 && !f->is_cut[site][f->plan.sites[id]])
                f->balancers[site].ready_ns[id] = f->now_ns;
        }
    }
}

static bool is_ready(const struct fleet *f, const struct balancer *b, uint32_t id)
{
    return f->plan.checks_readiness && f->members[id].state != MEMBER_KILLED &&
           f->now_ns - b->ready_ns[id] < ms_to_ns(FALL_MS);
}

/* A killed member refuses the connection, so the balancer goes on to the next at once. */
struct model_member *balancer_choose(struct fleet *f, uint32_t site)
{
    struct balancer *b = &f->balancers[site];
    bool has_ready = false;
    for (uint32_t id = 1; id <= f->plan.members_count; id++)
        has_ready |= is_ready(f, b, id);
    for (;;) {
        uint32_t id = 1 + b->turn++ % f->plan.members_count;
        if (has_ready ? is_ready(f, b, id) : f->members[id].state != MEMBER_KILLED)
            return &f->members[id];
    }
}
