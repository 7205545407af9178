/* election.c - when to stand.
 *
 * A replica stands only if a prepare quorum is unhappy, itself included, and no
 * answer shows that its leader lives or has a successor (Omni-Paxos: being
 * connected to a quorum decides, not having missed a heartbeat). A replica that
 * one link cuts off from a healthy leader so never disturbs it.
 *
 * Right before it stands it bids: it asks once more, and each member accepts one
 * bid at a time. A busy member that has not read a rival's Prepare yet finds no
 * quorum for its bid, and so does not depose that rival with a higher ballot.
 *
 * A link that goes down may make a replica ask earlier; it never shortens the
 * firm part of what it granted. */
#include "coordd/paxos/core.h"

bool election_happy(const struct paxos *p)
{
    const struct election *e = &p->election;

    if (p->role == PAXOS_LEADER)
        return paxos_in_contact(p, p->now_ns) || p->now_ns < e->happy_until_ns;
    return p->now_ns < e->happy_until_ns || (e->yielding && p->now_ns < e->pause_until_ns);
}

void election_back_off(struct paxos *p)
{
    p->election.probing = false;
    p->election.yielding = false;
    p->election.pause_until_ns =
        p->now_ns + ms_to_ns((int64_t)prng_between(&p->prng, BACKOFF_MIN_MS, BACKOFF_MAX_MS));
}

/* Whose answer is worth waiting for: those whose link stands, but for the leader
 * that we miss. */
static uint32_t expected(const struct paxos *p)
{
    uint32_t mask = (p->up_mask & p->membership.quorums.voters) | 1u << p->membership.self;
    int leader = membership_index(&p->membership, p->leader_id);

    if (leader >= 0 && (uint32_t)leader != p->membership.self)
        mask &= ~(1u << (uint32_t)leader);
    return mask;
}

static int64_t trip_ns(const struct paxos *p)
{
    return ns_min(distance_among(p, expected(p)), ms_to_ns(p->config.lease_ms));
}

/* The answers to a bid then come when this member's grant has ended. */
static int64_t may_bid_ns(const struct paxos *p)
{
    return p->acceptor.grant_until_ns - trip_ns(p);
}

/* Answers take a round trip, and longer on a busy machine: each attempt that found no
 * quorum in its time gives the next one twice as much, up to a bound. */
int64_t election_patience_ns(const struct paxos *p, int64_t ms)
{
    return (ms_to_ns(ms) << p->election.patience) + trip_ns(p) * 3 / 2;
}

void election_lose_patience(struct paxos *p)
{
    if (p->election.patience < PATIENCE_DOUBLINGS_MAX)
        p->election.patience++;
}

static void send_probe(struct paxos *p, bool bid, struct paxos_effects *out)
{
    struct election *e = &p->election;
    struct message *m =
        paxos_effects_send(out, membership_other_voters(&p->membership), MESSAGE_PROBE);

    e->probing = true;
    e->bidding = m->bid = bid;
    e->crossed = false;
    m->number = ++e->number;
    e->answered_mask = 1u << p->membership.self;
    e->happy_mask = 0;
    e->vetoed = false;
    e->probe_until_ns = p->now_ns + election_patience_ns(p, PROBE_WINDOW_MS);
}

static void ask(struct paxos *p, struct paxos_effects *out)
{
    struct election *e = &p->election;

    e->yielding = false;
    e->asked_ns = e->answered_ns = p->now_ns;
    e->spread = false;
    e->stand_at_ns = ns_max(p->now_ns, may_bid_ns(p)) +
                     (int64_t)prng_below(&p->prng, (uint64_t)ms_to_ns(STAGGER_MS)) +
                     (p->low ? ms_to_ns(LOW_STAND_MS) : 0);
    send_probe(p, false, out);
}

/* Two that stand within a one-way delay of each other both come to nothing. Where
 * the answers took long, draw anew from a span that is long beside that delay: all
 * asked at the same time because all had left the field to the same one.
 *
 * The time before a rival's first Probe came is a head start, and shortens the span. So the member
 * nearest to the lost leader, which notices the loss first, usually succeeds it. */
static void spread_out(struct paxos *p)
{
    struct election *e = &p->election;
    int64_t contested_ns = e->rival_ns == 0 ? 0 : e->answered_ns - ns_max(e->asked_ns, e->rival_ns);
    int64_t span_ns = contested_ns * STAGGER_ROUND_TRIPS;

    if (!e->spread && span_ns > ms_to_ns(STAGGER_MS))
        e->stand_at_ns = ns_max(p->now_ns, may_bid_ns(p)) +
                         (int64_t)prng_below(&p->prng, (uint64_t)span_ns) +
                         (p->low ? ms_to_ns(LOW_STAND_MS) : 0);
    e->spread = true;
}

static void judge(struct paxos *p, struct paxos_effects *out)
{
    struct election *e = &p->election;
    bool all = (expected(p) & ~e->answered_mask) == 0;

    if (e->vetoed) {
        election_back_off(p);
        return;
    }
    if (!quorum_prepared(&p->membership.quorums, e->answered_mask & ~e->happy_mask)) {
        if (e->happy_mask != 0 && (all || p->now_ns >= e->probe_until_ns)) {
            election_back_off(p);
        } else if (p->now_ns >= e->probe_until_ns) {
            election_back_off(p);
            election_lose_patience(p);
        }
        return;
    }
    if (!all && p->now_ns < e->probe_until_ns)
        return;
    spread_out(p);
    if (p->now_ns < ns_max(may_bid_ns(p), e->stand_at_ns))
        return; /* judged again then */
    send_probe(p, true, out);
}

static void yield_to_bid(struct paxos *p)
{
    p->election.probing = false;
    p->election.yielding = true;
    p->election.pause_until_ns = p->now_ns + election_patience_ns(p, BID_PAUSE_MS);
}

/* If this member has accepted a crossing bid, the others must have left that one no quorum. */
static bool has_won(const struct paxos *p)
{
    const struct election *e = &p->election;
    uint32_t accepted = e->answered_mask & ~e->happy_mask;
    uint32_t for_rival = (expected(p) & ~accepted) | 1u << p->membership.self;

    return quorum_prepared(&p->membership.quorums, accepted) &&
           !(e->crossed && quorum_prepared(&p->membership.quorums, for_rival));
}

/* Late answers do not count: their senders may have accepted another bid since. This member's grant
 * may still last, or a sync that ended during the bid may have sent another (A4). */
static void judge_bid(struct paxos *p, struct paxos_effects *out)
{
    struct election *e = &p->election;
    bool late = p->now_ns >= e->probe_until_ns;

    if (!late && has_won(p)) {
        if (!acceptor_free(&p->acceptor, p->now_ns))
            return; /* judged again when the grant ends */
        e->probing = false;
        proposer_stand(p, out);
    } else if (!late && (expected(p) & ~e->answered_mask) != 0) {
        return;
    } else if (e->crossed) {
        yield_to_bid(p);
    } else {
        election_back_off(p);
        if (late)
            election_lose_patience(p);
    }
}

/* One whose storage has not yet taken its last promise could not stand: it would only
 * raise the ballot that the others have to get over. */
bool election_can_stand(const struct paxos *p)
{
    return !p->stopped && !p->acceptor.full && !p->lost && rollback_may_vote(p) &&
           acceptor_promise_durable(&p->acceptor) &&
           membership_votes(&p->membership, p->membership.self) &&
           ballot_configuration(p->acceptor.promised) <= p->membership.applied.configuration;
}

void election_inherit(struct paxos *p, struct paxos_effects *out)
{
    const struct election *e = &p->election;

    if (e->heir_of != 0 && e->heir_of == p->acceptor.promised && e->yielding &&
        p->now_ns < e->pause_until_ns &&
        ballot_configuration(e->heir_of) < p->membership.applied.configuration &&
        election_can_stand(p) && acceptor_free(&p->acceptor, p->now_ns))
        proposer_stand(p, out);
}

/* A ballot of a later configuration cannot be outbid; the change has to be fetched first. */
void election_hear_ballot(struct paxos *p, uint64_t ballot)
{
    if (ballot > p->election.highest_ballot &&
        ballot_configuration(ballot) <= p->membership.applied.configuration)
        p->election.highest_ballot = ballot;
}

void election_tick(struct paxos *p, struct paxos_effects *out)
{
    struct election *e = &p->election;

    if (p->now_ns < e->happy_until_ns || p->now_ns < e->pause_until_ns ||
        p->now_ns < p->acceptor.wait_until_ns || !election_can_stand(p)) {
        e->probing = false;
        return;
    }
    if (!e->probing) {
        /* It was left the field, and does not lead. Perhaps what it was promised is still on
         * its way: others that stand meanwhile would have all of that sent anew, for ever. */
        if (e->yielding)
            election_lose_patience(p);
        ask(p, out);
    }
    if (!e->bidding)
        judge(p, out);
    if (e->bidding)
        judge_bid(p, out);
}

int64_t election_wake_at(const struct paxos *p)
{
    const struct election *e = &p->election;

    if (!election_can_stand(p))
        return NEVER_NS;
    if (e->probing) {
        int64_t stand_at_ns =
            e->bidding ? p->acceptor.grant_until_ns : ns_max(e->stand_at_ns, may_bid_ns(p));

        return p->now_ns < stand_at_ns ? stand_at_ns
                                       : ns_max(e->probe_until_ns, p->now_ns + NS_PER_MS);
    }
    return ns_max(p->acceptor.wait_until_ns, ns_max(e->happy_until_ns, e->pause_until_ns));
}

/* Of two bids that cross, the higher id accepts that of the lower. Its own bid goes on, because
 * the other members may have accepted it already. */
static bool accept_bid(struct paxos *p, uint32_t from)
{
    struct election *e = &p->election;
    bool crosses = e->probing && e->bidding;

    if (p->role == PAXOS_CANDIDATE ||
        (crosses && (e->crossed || p->config.self < p->membership.ids[from])))
        return false;
    if (crosses)
        e->crossed = true;
    else
        yield_to_bid(p);
    return true;
}

void election_on_probe(struct paxos *p, uint32_t from, const struct message *m,
                       struct paxos_effects *out)
{
    struct message *answer = paxos_effects_send(out, 1u << from, MESSAGE_PROBED);

    if (p->election.rival_ns == 0)
        p->election.rival_ns = p->now_ns;
    answer->number = m->number;
    answer->happy = election_happy(p) && !learner_is_mute(p);
    if (m->bid && !answer->happy)
        answer->happy = !accept_bid(p, from);
    answer->ballot = p->acceptor.promised;
    answer->chosen = p->acceptor.chosen;
}

/* Another follower of the leader that we miss may not have noticed the loss yet. */
static bool is_fellow_follower(const struct paxos *p, uint32_t from, const struct message *m)
{
    return p->leader_id != 0 && p->membership.ids[from] != p->leader_id &&
           m->ballot == p->acceptor.promised;
}

void election_on_probed(struct paxos *p, uint32_t from, const struct message *m,
                        struct paxos_effects *out)
{
    struct election *e = &p->election;

    election_hear_ballot(p, m->ballot);
    if (!e->probing || m->number != e->number)
        return;
    e->answered_mask |= 1u << from;
    if (m->happy)
        e->happy_mask |= 1u << from;
    e->vetoed |= m->happy && !is_fellow_follower(p, from, m);
    e->answered_ns = p->now_ns;
    election_tick(p, out);
}
