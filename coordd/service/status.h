/* status.h - the read-only status of the replica: the service's only access to the member list
 * and to consensus. Values are read when needed, so a step copies nothing and none is stale.
 *
 * In a Byzantine cell the service calls only the functions that mention link_host. */
#ifndef COORD_SERVICE_STATUS_H
#define COORD_SERVICE_STATUS_H

#include "coordd/paxos/paxos.h"
#include "coordd/service/link.h"
#include "libcoord/base/units.h"

/* ---- members ---- */

static inline uint32_t status_self(const struct service *sv)
{
    return sv->config->self;
}

static inline const struct cell_config *status_members(const struct service *sv)
{
    return sv->link_host != NULL ? &sv->link_host->members : paxos_members(sv->paxos);
}

static inline bool status_linked(const struct service *sv, uint32_t member)
{
    return paxos_linked(sv->paxos, member);
}

/* Also from link_host. */
void status_peer(const struct service *sv, uint32_t member, struct paxos_peer *ret);

static inline uint32_t status_level_stored(const struct service *sv)
{
    return sv->link_host != NULL ? sv->link_host->members.level : paxos_level_stored(sv->paxos);
}

static inline bool status_level_on_hold(const struct service *sv)
{
    return sv->link_host == NULL && paxos_level_on_hold(sv->paxos);
}

static inline struct wall_range status_walls(const struct service *sv)
{
    return paxos_walls(sv->paxos, sv->now_ns, *sv->wall_ms);
}

/* 0 in the first epoch, so that it is left out of messages. */
static inline uint64_t status_later_epoch(const struct service *sv)
{
    return status_members(sv)->epoch > CELL_EPOCH_FIRST ? status_members(sv)->epoch : 0;
}

/* By member id; "" if unknown. */
const char *status_address_of(const struct service *sv, uint32_t member);

/* ---- consensus; paxos.h describes each value ---- */

static inline bool status_lease_valid(const struct service *sv)
{
    return sv->leading && (sv->link_host != NULL || paxos_lease_valid(sv->paxos, sv->now_ns));
}

static inline bool status_in_contact(const struct service *sv)
{
    return sv->leading && paxos_in_contact(sv->paxos, sv->now_ns);
}

static inline int64_t status_lease_round_at(const struct service *sv)
{
    return paxos_lease_round_at(sv->paxos);
}

static inline int64_t status_heartbeat_at(const struct service *sv)
{
    return paxos_heartbeat_at(sv->paxos);
}

static inline int64_t status_trip_ns(const struct service *sv)
{
    return sv->paxos == NULL ? 0 : paxos_trip_ns(sv->paxos);
}

static inline int64_t status_lease_ns(const struct service *sv)
{
    return ms_to_ns(sv->config->lease_ms == 0 ? PAXOS_LEASE_MS_DEFAULT : sv->config->lease_ms);
}

static inline bool status_follows(const struct service *sv)
{
    return sv->link_host != NULL || paxos_follows(sv->paxos, sv->now_ns);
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

static inline bool status_round_answered(const struct service *sv, uint64_t round)
{
    return paxos_round_answered(sv->paxos, round);
}

const char *status_role_text(enum paxos_role role);

#endif
