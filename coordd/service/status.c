/* status.c - see status.h. */
#include "coordd/service/status.h"

#include <string.h>

#include "coordd/service/root_list.h"

const char *status_address_of(const struct service *sv, uint32_t member)
{
    const struct cell_member *m = cell_find(status_members(sv), member);

    return m == NULL ? "" : m->address;
}

void status_peer(const struct service *sv, uint32_t member, struct paxos_peer *ret)
{
    if (sv->link_host == NULL) {
        paxos_peer(sv->paxos, member, ret);
        if (ret->as_of_ns != 0) /* an idle leader's last step is up to a heartbeat ago */
            ret->silent_ns += sv->now_ns - ret->as_of_ns;
        return;
    }
    int place = cell_place(status_members(sv), member);
    bool linked = (sv->link_host->linked >> place & 1) != 0;

    *ret = (struct paxos_peer){.linked = linked,
                               .alive = linked,
                               .ready = linked,
                               .level = sv->link_host->program_levels[place]};
}

const char *status_role_text(enum paxos_role role)
{
    static const char *const text[] = {"waiting", "follower", "candidate", "leader"};

    return text[role];
}

void service_view(const struct service *sv, struct service_health health, int64_t now_ns,
                  struct replica_view *ret)
{
    if (sv->link_host != NULL) {
        sv->link_host->view(sv->link_host->context, ret);
        return;
    }
    memset(ret, 0, sizeof *ret);
    ret->quarantined = health.quarantined;
    ret->compared = health.compared;
    ret->role = ret->quarantined ? "quarantined" : status_role_text(paxos_role(sv->paxos));
    ret->leader = paxos_leader(sv->paxos);
    ret->ballot = paxos_ballot(sv->paxos);
    ret->promised = paxos_promised(sv->paxos);
    ret->chosen = paxos_chosen(sv->paxos);
    ret->leader_chosen = paxos_announcement(sv->paxos).chosen;
    ret->leader_heard_ns = paxos_announcement(sv->paxos).heard_ns;
    ret->applied = paxos_applied(sv->paxos);
    ret->last_slot = paxos_last_slot(sv->paxos);
    ret->floor = paxos_floor(sv->paxos);
    ret->lost = paxos_lost(sv->paxos);
    ret->crowded = paxos_crowded(sv->paxos);
    ret->revision = state_revision(sv->state);
    ret->state_bytes = state_bytes(sv->state);
    ret->state_bytes_max = paxos_state_bytes_max(sv->paxos);
    state_hash(sv->state, ret->state_hash);
    ret->serving = sv->leading && paxos_in_contact(sv->paxos, now_ns);
    ret->lease_until_ns = paxos_lease_until(sv->paxos);
    ret->has_admitted = sv->has_admitted;
    ret->awaits_root_list = root_list_is_awaited(sv);
    ret->level_hold = paxos_level_on_hold(sv->paxos);
    ret->cell_open = paxos_open(sv->paxos);
    ret->led = ret->serving || (ret->cell_open && paxos_follows(sv->paxos, now_ns));
    ret->fitness = ret->quarantined ? FITNESS_NO_STATE : paxos_fitness(sv->paxos, now_ns);
    if (!ret->led && ret->fitness == FITNESS_COUNTS)
        ret->fitness = FITNESS_NO_LEADER;
    for (uint32_t i = 0; !ret->cell_open && i < CELL_MEMBERS_MAX; i++)
        if (paxos_awaits(sv->paxos, status_members(sv)->members[i].id))
            ret->awaited[ret->awaited_count++] = status_members(sv)->members[i].id;
}
