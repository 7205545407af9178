/* rounds.c - see rounds.h. */
#include "coordd/paxos/rounds.h"

#include "coordd/paxos/core.h"

static const struct sending *sending_at(const struct rounds *r, uint64_t index)
{
    return &r->sendings[index % LEADER_ROUNDS];
}

void rounds_count(struct paxos *p)
{
    struct leader *l = &p->leader;
    uint64_t each[PAXOS_MEMBERS_MAX], confirmed;

    for (uint32_t i = 0; i < p->membership.places; i++)
        each[i] = l->peers[i].answered_round;
    each[p->membership.self] = l->rounds.latest;
    confirmed = quorum_accepted_through(&p->membership.quorums, each);
    if (confirmed <= l->rounds.confirmed)
        return;
    l->rounds.confirmed = confirmed;
    l->rounds.quickest = 0;
    for (uint32_t i = 0; i < p->membership.places; i++)
        l->rounds.quickest |= (uint32_t)(each[i] >= confirmed) << i;
    l->rounds.quickest &= p->membership.quorums.voters & membership_others(&p->membership);
}

static void advance(struct paxos *p)
{
    struct rounds *r = &p->leader.rounds;

    r->latest++;
    r->is_stale = false;
    if (paxos_leads_alone(p))
        r->confirmed = r->latest;
}

void rounds_begin(struct paxos *p)
{
    struct rounds *r = &p->leader.rounds;

    advance(p);
    r->sendings[r->sendings_count++ % LEADER_ROUNDS] =
        (struct sending){.first = r->latest,
                         .sent_ns = p->now_ns,
                         .lead_ns = p->lead_ns,
                         .firm_ms = lease_firm_ms(p)};
}

uint64_t rounds_take(struct paxos *p)
{
    struct rounds *r = &p->leader.rounds;

    if (r->latest == 0 ||
        p->now_ns - sending_at(r, r->sendings_count - 1)->sent_ns >= ms_to_ns(LEADER_ROUND_MIN_MS))
        rounds_begin(p);
    else if (r->is_stale)
        advance(p);
    return r->latest;
}

/* Most answers are to one of the last sendings, so the search begins there. */
const struct sending *rounds_find(const struct rounds *r, uint64_t round)
{
    if (round > r->latest)
        return NULL;
    for (uint64_t age = 1; age <= r->sendings_count && age <= LEADER_ROUNDS; age++)
        if (sending_at(r, r->sendings_count - age)->first <= round)
            return sending_at(r, r->sendings_count - age);
    return NULL;
}

uint64_t paxos_round(const struct paxos *p)
{
    return p->leader.rounds.latest;
}

uint64_t paxos_round_confirmed(const struct paxos *p)
{
    return p->leader.rounds.confirmed;
}

bool paxos_round_answered(const struct paxos *p, uint64_t round)
{
    return p->role == PAXOS_LEADER && round <= p->leader.rounds.confirmed;
}

bool paxos_leads_alone(const struct paxos *p)
{
    return p->role == PAXOS_LEADER && p->leader.lease.until_ns == NEVER_NS;
}

void paxos_await_round(struct paxos *p, uint64_t round, int64_t now_ns)
{
    struct leader *l = &p->leader;

    if (round == 0) {
        l->rounds.due_ns = 0;
        return;
    }
    if (l->rounds.due_ns == 0) {
        int64_t wait_ns = ms_to_ns(LEADER_RENEWAL_MS) - l->lease.trip_ns;

        wait_ns = ns_max(wait_ns, ms_to_ns(LEADER_AWAIT_MS_MIN));
        l->rounds.due_ns = now_ns + ns_min(wait_ns, ms_to_ns(PAXOS_AWAIT_MS_MAX));
    }
    l->rounds.is_stale |= round > l->rounds.latest;
    l->heartbeat_at_ns = ns_min(l->heartbeat_at_ns, l->rounds.due_ns);
}
