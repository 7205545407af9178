/* check_step.c - see check_step.h. */
#include "tests/sim/check_step.h"

#include <inttypes.h>

#include "coordd/paxos/core.h"
#include "coordd/replica/inner.h"
#include "tests/sim/check_stall.h"
#include "tests/sim/inside.h"
#include "tests/sim/sim.h"

static void require(struct server *n, bool holds, const char *otherwise)
{
    if (!holds)
        journal_fail(&n->sim->journal, VERDICT_SAFETY, "member %" PRIu32 ": %s", n->id, otherwise);
}

/* ---- consensus ---- */

/* After a restart it waits for the longest lease that its disk names. */
static void check_grant_is_stored(struct server *n, const struct paxos *p)
{
    require(n, p->acceptor.grant_until_ns - p->now_ns <= ms_to_ns(n->disk.durable.longest_lease_ms),
            "grants a longer lease than its disk knows (A4)");
}

static void check_positions(struct server *n, const struct paxos *p)
{
    const struct sim *s = n->sim;

    for (uint32_t i = 0; i < p->membership.places; i++) {
        uint32_t id = p->membership.ids[i];
        const struct server *m = id == 0 || id > s->servers_count ? NULL : &s->servers[id - 1];

        if (m != NULL && m->has_directory &&
            p->rollback.table.incarnations[i] == m->config.incarnation)
            require(n, p->rollback.table.positions[i].ballot <= m->disk.durable.promised,
                    "has a position that its owner has not made durable (RB1)");
    }
}

/* ---- the service ---- */

static void check_barrier_is_applied(struct server *n, const struct replica *r)
{
    const struct paxos *p = r->paxos;
    bool serves = r->service.leading || paxos_lease_valid(p, p->now_ns);

    if (serves && !n->flipped)
        require(n,
                paxos_established(p) && paxos_barrier(p) == paxos_ballot(p) &&
                    state_leader_ballot(r->state) == paxos_ballot(p),
                "serves before it has applied its barrier (L3)");
}

static void check_level_is_served(struct server *n, const struct replica *r)
{
    require(n, !r->service.leading || replica_members(r)->level >= n->config.level_oldest,
            "serves below its oldest level (HE8)");
}

static void check_term_begins(struct server *n, const struct replica *r,
                              const struct step_before *before)
{
    if (before->begins_term && r->service.term == TERM_BEGINS &&
        r->service.leading_ballot == before->ballot)
        require(n, paxos_applied(r->paxos) == before->applied,
                "changes its state while a term begins");
}

/* A read waits for the slot that a write was given when it was queued, so nothing else may take a
 * slot in between. A member list has a slot reserved, or follows the last entry of the term. */
static void check_slots_are_batches(struct server *n, const struct replica *r,
                                    const struct step_before *before)
{
    if (!before->leads || !r->service.leading || r->service.leading_ballot != before->ballot)
        return;
    for (uint64_t slot = before->next_slot; slot < paxos_next_slot(r->paxos); slot++) {
        const struct log_entry *entry = log_get(&r->paxos->acceptor.log, slot);

        require(n,
                entry == NULL || entry->kind == ENTRY_BATCH ||
                    (entry->kind == ENTRY_MEMBERS &&
                     (r->admin.slot == slot || r->admin.phase == ADMIN_LAST_ENTRY)),
                "proposes a slot that has no batch in its queue");
    }
}

static void check_handed_over(struct server *n, const struct service *sv,
                              const struct step_before *before)
{
    uint64_t timers = before->handed_over == 0 ? 0 : inside_handed_over_timers(sv);

    if (timers != 0 && sv->leading_ballot == before->ballot)
        require(n, timers == before->handed_over,
                "renews a lease whose remaining time it has handed over");
}

struct step_before check_step_before(const struct server *n)
{
    const struct replica *r = n->replica;

    return (struct step_before){.applied = paxos_applied(r->paxos),
                                .ballot = r->service.leading_ballot,
                                .next_slot = paxos_next_slot(r->paxos),
                                .begins_term = r->service.term == TERM_BEGINS,
                                .leads = r->service.leading,
                                .hands_over = r->service.handing_over,
                                .handed_over = inside_handed_over_timers(&r->service)};
}

void check_step(struct server *n, const struct step_before *before)
{
    const struct replica *r = n->replica;
    const char *broken = paxos_check(r->paxos);

    require(n, broken == NULL, broken);
    check_grant_is_stored(n, r->paxos);
    check_positions(n, r->paxos);
    check_barrier_is_applied(n, r);
    check_level_is_served(n, r);
    check_term_begins(n, r, before);
    check_slots_are_batches(n, r, before);
    check_handed_over(n, &r->service, before);
    if (r->service.handing_over && !before->hands_over)
        check_hand_over(n->sim, n);
}
