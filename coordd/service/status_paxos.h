/* status_paxos.h - what the service may ask only in a Paxos cell; private. paxos.h describes each
 * value.
 *
 * A Byzantine cell has no sv->paxos. So each file that asks includes this header itself, and
 * inner.h and link.c do not. */
#ifndef COORD_SERVICE_STATUS_PAXOS_H
#define COORD_SERVICE_STATUS_PAXOS_H

#include "coordd/service/status.h"

static inline bool status_linked(const struct service *sv, uint32_t member)
{
    return paxos_linked(sv->paxos, member);
}

static inline struct wall_range status_walls(const struct service *sv)
{
    return paxos_walls(sv->paxos, sv->now_ns, *sv->wall_ms);
}

static inline bool status_in_contact(const struct service *sv)
{
    return sv->leading && paxos_in_contact(sv->paxos, sv->now_ns);
}

static inline enum fitness status_fitness(const struct service *sv)
{
    return paxos_fitness(sv->paxos, sv->now_ns);
}

static inline int64_t status_lease_round_at(const struct service *sv)
{
    return paxos_lease_round_at(sv->paxos);
}

static inline int64_t status_heartbeat_at(const struct service *sv)
{
    return paxos_heartbeat_at(sv->paxos);
}

static inline uint32_t status_leader(const struct service *sv)
{
    return paxos_leader(sv->paxos);
}

static inline uint64_t status_ballot(const struct service *sv)
{
    return paxos_ballot(sv->paxos);
}

static inline int64_t status_leader_heard_ns(const struct service *sv)
{
    return paxos_announcement(sv->paxos).heard_ns;
}

static inline const char *status_why_no_heir(const struct service *sv, uint32_t member)
{
    return paxos_why_no_heir(sv->paxos, member);
}

static inline bool status_election_would_wait(const struct service *sv)
{
    return paxos_election_would_wait(sv->paxos);
}

static inline bool status_established(const struct service *sv)
{
    return paxos_established(sv->paxos);
}

static inline uint64_t status_chosen(const struct service *sv)
{
    return paxos_chosen(sv->paxos);
}

static inline uint64_t status_applied(const struct service *sv)
{
    return paxos_applied(sv->paxos);
}

static inline uint64_t status_next_slot(const struct service *sv)
{
    return paxos_next_slot(sv->paxos);
}

static inline uint32_t status_outstanding(const struct service *sv)
{
    return paxos_outstanding(sv->paxos);
}

static inline bool status_can_propose(const struct service *sv)
{
    return paxos_can_propose(sv->paxos);
}

static inline uint32_t status_window(const struct service *sv)
{
    return paxos_window(sv->paxos);
}

static inline bool status_lost(const struct service *sv)
{
    return paxos_lost(sv->paxos);
}

static inline bool status_short_of_space(const struct service *sv)
{
    return paxos_short_of_space(sv->paxos);
}

static inline uint64_t status_state_bytes_max(const struct service *sv)
{
    return paxos_state_bytes_max(sv->paxos);
}

static inline uint64_t status_round(const struct service *sv)
{
    return paxos_round(sv->paxos);
}

static inline uint64_t status_round_confirmed(const struct service *sv)
{
    return paxos_round_confirmed(sv->paxos);
}

static inline bool status_leads_alone(const struct service *sv)
{
    return paxos_leads_alone(sv->paxos);
}

static inline bool status_round_answered(const struct service *sv, uint64_t round)
{
    return paxos_round_answered(sv->paxos, round);
}

#endif
