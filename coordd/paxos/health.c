/* health.c - the members' fitness (libcoord/base/fitness.h). The status shows it, and it guides
 * decisions such as when a leader steps down and who succeeds it. It does not change a quorum. */
#include "coordd/paxos/core.h"

_Static_assert((int)PAXOS_MEMBERS_MAX <= FITNESS_MEMBERS_MAX, "a mesh has a bit for each place");

enum { TRIP_RISE_SAMPLES = 8 };

void health_on_progress(struct paxos *p)
{
    if (p->announcement.heard_ns != 0)
        pace_note(&p->pace, acceptor_held_durable(&p->acceptor), p->announcement.chosen, p->now_ns,
                  FITNESS_LAG_MS);
}

void health_on_announcement(struct paxos *p, uint64_t chosen)
{
    if (p->now_ns - p->announcement.heard_ns > ms_to_ns(FITNESS_LAG_MS))
        p->pace = (struct pace){0}; /* this member may have missed any number of slots */
    p->announcement = (struct paxos_announcement){chosen, p->now_ns};
    health_on_progress(p);
}

void health_on_accepted(struct leader_peer *peer, const struct message *m,
                        const struct sending *sending, int64_t now_ns)
{
    int64_t trip_ns = now_ns - sending->sent_ns;

    peer->fitness = m->fitness;
    peer->unlinked = m->unlinked;
    if (sending->first <= peer->answered_round)
        return;
    histogram_add(&peer->round_trips, trip_ns);
    /* The estimate falls at once and rises slowly, so that one late answer does not mark a link as
     * slow. */
    peer->trip_ns = ns_min(trip_ns, peer->trip_ns + (trip_ns - peer->trip_ns) / TRIP_RISE_SAMPLES);
}

bool health_keeps_up(const struct paxos *p, uint32_t place)
{
    return p->leader.peers[place].fitness == FITNESS_COUNTS && !stall_is_slow(p, place);
}

uint32_t health_unlinked(const struct paxos *p)
{
    return membership_others(&p->membership) & ~p->up_mask;
}

enum fitness paxos_fitness(const struct paxos *p, int64_t now_ns)
{
    if (p->acceptor.full)
        return FITNESS_DISK_FULL;
    if (p->acceptor.pending_count > 0 && now_ns - p->disk_ns > ms_to_ns(FITNESS_DISK_MS))
        return FITNESS_DISK_HUNG;
    if (p->lost)
        return FITNESS_NO_STATE;
    if (paxos_established(p) && paxos_in_contact(p, now_ns))
        return FITNESS_COUNTS;
    if (!paxos_follows(p, now_ns))
        return FITNESS_NO_LEADER;
    if (!pace_is_kept(&p->pace, now_ns))
        return FITNESS_BEHIND;
    return now_ns < p->acceptor.wait_until_ns ? FITNESS_STARTING : FITNESS_COUNTS;
}

struct mesh paxos_mesh(const struct paxos *p)
{
    struct mesh mesh = {0};

    for (uint32_t i = 0; i < p->membership.places; i++) {
        const struct leader_peer *said = &p->leader.peers[i];
        uint32_t fitness = i == p->membership.self ? paxos_fitness(p, p->now_ns) : said->fitness;
        struct paxos_peer peer;

        paxos_peer(p, p->membership.ids[i], &peer);
        if (membership_votes(&p->membership, i) && peer.ready && fitness == FITNESS_COUNTS)
            mesh.counting |= 1u << i;
        mesh.unlinked[i] = said->unlinked;
    }
    return mesh;
}
