/* lease.c - see lease.h. */
#include "coordd/paxos/lease.h"

#include "coordd/paxos/core.h"

enum { TRIP_SAMPLES = 4 }; /* an ordinary sample has a weight of 1/4 in the smoothed round trip */

/* Returns `ms` in ns, less the margin for clock rates. Until that time has passed here, `ms` has
 * certainly not passed at a follower. */
static int64_t certain_ns(const struct paxos *p, uint32_t ms)
{
    return ms_to_ns(ms) - (int64_t)ms * 2 * p->config.rate_ppm;
}

static void count_grants(struct paxos *p)
{
    struct leader *l = &p->leader;
    int64_t granted[PAXOS_MEMBERS_MAX], firm[PAXOS_MEMBERS_MAX];

    for (uint32_t i = 0; i < p->membership.places; i++) {
        granted[i] = l->peers[i].granted_ns;
        firm[i] = l->peers[i].firm_until_ns;
    }
    granted[p->membership.self] = firm[p->membership.self] = NEVER_NS;
    l->lease.granted_ns = quorum_accepted_since(&p->membership.quorums, granted);
    l->lease.until_ns = quorum_accepted_since(&p->membership.quorums, firm);
}

void lease_begin(struct paxos *p)
{
    count_grants(p);
}

static uint32_t least_firm_ms(const struct paxos *p)
{
    int64_t trips_ms = p->leader.lease.trip_ns * LEASE_FIRM_TRIPS / NS_PER_MS;

    return (uint32_t)ns_min(ns_max(trips_ms, p->config.firm_ms), p->config.lease_ms);
}

static bool followers_hold_all(const struct paxos *p)
{
    for (uint32_t i = 0; i < p->membership.places; i++)
        if (i != p->membership.self && (p->up_mask >> i & 1) != 0 &&
            p->leader.peers[i].held + 1 < p->leader.next_slot)
            return false;
    return true;
}

/* Returns the interval between heartbeats. A quiet cell doubles it if the linked followers have all
 * entries, the result is at most LEASE_BRIDGED_MS_MAX, and most of lease_ms remains for delays. */
static uint32_t heartbeat_ms(const struct paxos *p)
{
    uint32_t ms = p->config.heartbeat_ms;
    bool rests =
        p->leader.lease.quiet && 2 * ms <= LEASE_BRIDGED_MS_MAX &&
        ms_to_ns(2 * (int64_t)ms) + p->leader.lease.trip_ns < ms_to_ns(p->config.lease_ms) / 3 &&
        followers_hold_all(p);

    return rests ? 2 * ms : ms;
}

/* An aligned heartbeat comes earlier, never later. The cells of one process then share a wake-up.
 */
int64_t lease_next_heartbeat_ns(const struct paxos *p)
{
    int64_t interval_ns = ms_to_ns(heartbeat_ms(p));

    return p->now_ns + interval_ns - (p->config.aligns_heartbeats ? p->now_ns % interval_ns : 0);
}

uint32_t lease_firm_ms(const struct paxos *p)
{
    bool bridges = p->leader.next_slot == p->acceptor.chosen + 1 && p->config.trusts_clocks &&
                   p->config.heartbeat_ms <= LEASE_BRIDGED_MS_MAX;

    return (uint32_t)ns_min(least_firm_ms(p) + (bridges ? heartbeat_ms(p) : 0), p->config.lease_ms);
}

void paxos_set_quiet(struct paxos *p, bool quiet)
{
    p->leader.lease.quiet = quiet;
}

void lease_asked(struct paxos *p)
{
    struct leader *l = &p->leader;
    int64_t half_ns = ms_to_ns(least_firm_ms(p)) / 2;

    l->lease.renew_ns = p->now_ns + ns_max(half_ns, ms_to_ns(LEADER_ROUND_MIN_MS));
}

/* Updates the smoothed round trip. A grant that arrives with less than half of its firm part left
 * is of little use. Such a trip therefore replaces the estimate at once, or readers would wait for
 * several rounds. */
static void measure(struct paxos *p, int64_t trip_ns)
{
    struct leader_lease *lease = &p->leader.lease;

    if (lease->trip_ns == 0 || trip_ns > ms_to_ns(least_firm_ms(p)) / 2)
        lease->trip_ns = trip_ns;
    else
        lease->trip_ns += (trip_ns - lease->trip_ns) / TRIP_SAMPLES;
}

void lease_granted(struct paxos *p, uint32_t place, const struct sending *sending)
{
    struct leader *l = &p->leader;
    struct leader_peer *peer = &l->peers[place];
    int64_t sent_ns = sending->sent_ns, before_ns = l->lease.granted_ns;
    int64_t firm_until_ns = sent_ns + certain_ns(p, sending->firm_ms);

    firm_until_ns -= p->lead_ns - sending->lead_ns;
    peer->granted_ns = ns_max(peer->granted_ns, sent_ns);
    peer->firm_until_ns = ns_max(peer->firm_until_ns, firm_until_ns);
    if (peer->granted_ns <= before_ns && peer->firm_until_ns <= l->lease.until_ns)
        return;
    count_grants(p);
    if (l->lease.granted_ns > before_ns)
        measure(p, p->now_ns - sent_ns);
}

static void bring_forward(int64_t *until_ns, int64_t by_ns)
{
    if (*until_ns > 0 && *until_ns != NEVER_NS)
        *until_ns -= by_ns;
}

void paxos_set_clock_lead(struct paxos *p, int64_t lead_ns)
{
    int64_t gained_ns = lead_ns - p->lead_ns;

    if (gained_ns <= 0)
        return;
    p->lead_ns = lead_ns;
    if (p->role != PAXOS_LEADER)
        return;
    for (uint32_t i = 0; i < p->membership.places; i++)
        bring_forward(&p->leader.peers[i].firm_until_ns, gained_ns);
    bring_forward(&p->leader.lease.until_ns, gained_ns);
}

int64_t paxos_lease_until(const struct paxos *p)
{
    return p->role == PAXOS_LEADER ? ns_max(p->leader.lease.until_ns, 0) : 0;
}

bool paxos_lease_valid(const struct paxos *p, int64_t now_ns)
{
    return paxos_established(p) && now_ns < p->leader.lease.until_ns;
}

bool paxos_in_contact(const struct paxos *p, int64_t now_ns)
{
    return p->role == PAXOS_LEADER &&
           now_ns - certain_ns(p, p->config.lease_ms) < p->leader.lease.granted_ns;
}

int64_t paxos_lease_round_at(const struct paxos *p)
{
    const struct leader_lease *lease = &p->leader.lease;

    if (p->role != PAXOS_LEADER)
        return NEVER_NS;
    return ns_max(lease->renew_ns, lease->until_ns - ms_to_ns(least_firm_ms(p)) / 2);
}

int64_t paxos_heartbeat_at(const struct paxos *p)
{
    return p->leader.heartbeat_at_ns;
}

int64_t paxos_trip_ns(const struct paxos *p)
{
    return p->leader.lease.trip_ns;
}
