/* walls.c - see walls.h. */
#include "coordd/paxos/walls.h"

#include "coordd/paxos/core.h"

enum { MILLION = 1000 * 1000 };

void walls_on_report(struct paxos *p, uint32_t place, uint64_t wall_ms, bool is_first)
{
    struct wall_report *report = &p->walls.reports[place];

    if (wall_ms == 0 || wall_ms > WALLS_MS_MAX)
        return;
    report->latest_ms = (int64_t)wall_ms - p->now_ns / NS_PER_MS;
    if (is_first || report->latest_ms < report->lowest_ms)
        report->lowest_ms = report->latest_ms;
    report->heard_ns = p->now_ns;
    p->walls.known_mask |= 1u << place;
}

static uint32_t older_than(const struct paxos *p, int64_t now_ns, int64_t age_ms)
{
    uint32_t mask = 0;

    for (uint32_t i = 0; i < p->membership.places; i++)
        if (now_ns - p->walls.reports[i].heard_ns >= ms_to_ns(age_ms))
            mask |= 1u << i;
    return mask & p->walls.known_mask;
}

void paxos_set_wall(struct paxos *p, int64_t now_ns, int64_t wall_ms, bool is_used)
{
    int64_t ask_ms = is_used ? WALLS_ASK_OFTEN_MS : WALLS_ASK_MS;
    int64_t step_ms = wall_ms - now_ns / NS_PER_MS - p->walls.own_ms;
    bool stepped = step_ms > WALLS_STEP_MS || step_ms < -WALLS_STEP_MS;

    p->walls.own_ms += step_ms;
    p->walls.owed_mask |= p->up_mask & (stepped ? UINT32_MAX : older_than(p, now_ns, ask_ms));
    if (p->walls.owed_mask != 0)
        p->hellos.repeat_at_ns = ns_min(p->hellos.repeat_at_ns, now_ns);
}

/* Returns the mask of the reports to use: only the recent ones if they and this member make a
 * majority, since every majority has a correct clock. The report of a member that has been down for
 * weeks would widen the range by hours, and no outage would then count towards a kept lock. */
static uint32_t reports_that_count(const struct paxos *p, int64_t now_ns)
{
    uint32_t known = p->walls.known_mask & p->membership.servers;
    uint32_t recent = known & ~older_than(p, now_ns, WALLS_RECENT_MS);

    return quorum_accepted(&p->membership.quorums, recent | 1u << p->membership.self) ? recent
                                                                                      : known;
}

struct wall_range paxos_walls(const struct paxos *p, int64_t now_ns, int64_t wall_ms)
{
    struct wall_range range = {wall_ms, wall_ms};
    uint32_t counted = reports_that_count(p, now_ns);
    int64_t now_ms = now_ns / NS_PER_MS, rate_ppm = p->config.rate_ppm;

    for (uint32_t i = 0; i < p->membership.places; i++) {
        const struct wall_report *report = &p->walls.reports[i];
        /* The sender has also extrapolated its time since it read its wall clock, normally for at
         * most PAXOS_WALL_EVERY_MS. */
        int64_t age_ms = (now_ns - report->heard_ns) / NS_PER_MS + PAXOS_WALL_EVERY_MS;
        int64_t drift_ms = age_ms * rate_ppm / (MILLION - rate_ppm);

        if ((counted >> i & 1) == 0)
            continue;
        if (now_ms + report->lowest_ms - drift_ms < range.slowest_ms)
            range.slowest_ms = now_ms + report->lowest_ms - drift_ms;
        if (now_ms + report->latest_ms + drift_ms > range.fastest_ms)
            range.fastest_ms = now_ms + report->latest_ms + drift_ms;
    }
    return range;
}
