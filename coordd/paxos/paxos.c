/* paxos.c - the step: one event in, effects out. Which file answers what:
 *
 *   Prepare, Accept, Relinquish   follower.c       Promise          proposer.c
 *   Accepted                      leader.c         Fetch, Fetched   learner.c
 *   Probe, Probed                 election.c       Refused          here
 *   Positions                     rollback.c       Hello            hello.c */
#include "coordd/paxos/paxos.h"

#include "coordd/paxos/core.h"
#include "libcoord/base/check.h"

static void release_followers(struct paxos *p, uint32_t heir, struct paxos_effects *out)
{
    struct message *m =
        paxos_effects_send(out, membership_others(&p->membership), MESSAGE_RELINQUISH);

    m->ballot = p->leader.ballot;
    m->number = heir;
    if (p->acceptor.chosen == p->leader.last_slot)
        m->chosen = p->acceptor.chosen;
}

/* The only way out of leadership (L4). `heir` stands at once; with 0 there is an election. */
static void leave_role(struct paxos *p, uint32_t heir, struct paxos_effects *out)
{
    bool changed = p->role != PAXOS_FOLLOWER || p->leader_id != 0;

    if (p->role == PAXOS_LEADER)
        release_followers(p, heir, out);
    p->role = PAXOS_FOLLOWER; /* the lease ends before that message leaves */
    p->leader_id = 0;
    p->election.happy_until_ns = ns_min(p->election.happy_until_ns, p->now_ns);
    p->election.probing = false;
    p->accepted_owed = p->promise_owed = false;
    proposer_reset(&p->proposer);
    if (changed)
        paxos_effects_note(out, PAXOS_NOTE_ROLE, 0);
}

void become_follower(struct paxos *p, struct paxos_effects *out)
{
    leave_role(p, 0, out);
}

void relinquish(struct paxos *p, uint32_t to, struct paxos_effects *out)
{
    if (p->role != PAXOS_LEADER) {
        become_follower(p, out);
        return;
    }
    leave_role(p, to != 0 ? to : leader_heir(p, p->membership.quorums.voters), out);
    /* Not at once against the one that was named. */
    p->election.yielding = true;
    p->election.pause_until_ns = p->now_ns + ms_to_ns(PROMISE_PAUSE_MS);
}

/* ---- messages ---- */

static void on_refused(struct paxos *p, uint32_t from, const struct message *m,
                       struct paxos_effects *out)
{
    if (m->stranger) {
        if (p->membership.founded_slot == 0 && p->membership.list.version == 0)
            out->halt = MEMBERSHIP_OTHER_DIRECTORY;
        return;
    }
    election_hear_ballot(p, m->ballot);
    if (p->role == PAXOS_LEADER)
        stall_on_lost(p, from); /* a refusal says nothing of its disk */
    if (m->lease)
        return; /* it may promise later; the attempt has a deadline of its own */
    if ((p->role == PAXOS_CANDIDATE && m->ballot > p->proposer.ballot) ||
        (p->role == PAXOS_LEADER && m->ballot > p->leader.ballot)) {
        become_follower(p, out);
        election_back_off(p);
    }
}

/* The sender's place; -1 if the message is dealt with. */
static int admit(struct paxos *p, const struct paxos_event *e, struct paxos_effects *out)
{
    int index = membership_index(&p->membership, e->from);
    uint32_t from = (uint32_t)index;

    if (from == p->membership.self || p->record.removed)
        return -1;
    if (index >= 0 && !membership_hear(&p->membership, from, e->incarnation)) {
        if (!e->message->stranger) /* two strangers would never stop */
            paxos_effects_send(out, 1u << from, MESSAGE_REFUSED)->stranger = true;
        paxos_effects_note(out, PAXOS_NOTE_STRANGER, e->from);
        return -1;
    }
    if (e->message->kind == MESSAGE_HELLO) {
        hello_on_message(p, e, out);
        return -1;
    }
    if (index >= 0 && !hello_admits(p, from)) {
        hello_ignore(p, from, out);
        return -1;
    }
    return index;
}

static void on_message(struct paxos *p, const struct paxos_event *e, struct paxos_effects *out)
{
    const struct message *m = e->message;
    int index = admit(p, e, out);
    uint32_t from = (uint32_t)index;

    if (index < 0)
        return;
    if (p->record.level < p->config.level)
        record_before_entries(p, m, out);
    if (m->kind == MESSAGE_POSITIONS)
        rollback_on_positions(p, from, m, out);
    if (!rollback_may_vote(p)) {
        rollback_on_heard(p, from, m);
        return;
    }
    switch (m->kind) {
    case MESSAGE_POSITIONS:
    case MESSAGE_HELLO:
        break;
    case MESSAGE_PREPARE:
        rollback_on_promised(p, from, m->ballot, out);
        follower_on_prepare(p, from, m, out);
        break;
    case MESSAGE_PROMISE:
        rollback_on_promised(p, from, m->ballot, out);
        proposer_on_promise(p, from, m, out);
        break;
    case MESSAGE_ACCEPT:
        follower_on_accept(p, from, m, out);
        break;
    case MESSAGE_ACCEPTED:
        leader_on_accepted(p, from, m, out);
        break;
    case MESSAGE_REFUSED:
        on_refused(p, from, m, out);
        break;
    case MESSAGE_PROBE:
        election_on_probe(p, from, m, out);
        break;
    case MESSAGE_PROBED:
        election_on_probed(p, from, m, out);
        break;
    case MESSAGE_FETCH:
        learner_on_fetch(p, from, m, out);
        break;
    case MESSAGE_FETCHED:
        learner_on_fetched(p, from, m, out);
        break;
    case MESSAGE_RELINQUISH:
        follower_on_relinquish(p, from, m, out);
        break;
    case MESSAGE_TRANSFER:
    case MESSAGE_TRANSFERRED:
    case MESSAGE_STATE_HASH:
    case MESSAGE_REVOCATIONS:
        break; /* not for consensus */
    }
}

/* ---- the other events ---- */

void set_link(struct paxos *p, uint32_t place, bool up, struct paxos_effects *out)
{
    uint32_t id = p->membership.ids[place];

    hello_on_link(p, place, up, out);
    if ((p->up_mask >> place & 1) != 0)
        p->unlinked_ns[place] = p->now_ns;
    if (up)
        p->up_mask |= 1u << place;
    else
        p->up_mask &= ~(1u << place);
    if (id == ballot_member(p->acceptor.promised))
        p->promise_again_ns = 0; /* what was under way is lost */
    if (!up && id == ballot_member(p->acceptor.promised))
        p->acceptor.grant_until_ns = ns_min(p->acceptor.grant_until_ns, p->acceptor.firm_until_ns);
    p->fetched_again_ns[place] = 0;
    if (!up && p->role == PAXOS_FOLLOWER && p->leader_id == id)
        p->election.happy_until_ns = ns_min(p->election.happy_until_ns, p->now_ns);
    rollback_on_link(p, place, up, out);
    leader_on_link(p, place, up, out);
}

static void on_link(struct paxos *p, const struct paxos_event *e, struct paxos_effects *out)
{
    int index = membership_index(&p->membership, e->from);

    if (index >= 0)
        set_link(p, (uint32_t)index, e->up, out);
    else if (e->up)
        hello_tell(p, e->from, out);
}

void paxos_lose_state(struct paxos *p, struct paxos_effects *out)
{
    if (p->role != PAXOS_FOLLOWER)
        relinquish(p, 0, out);
    p->election.probing = false;
    p->lost = true;
    hello_tell_all(p, out);
}

static void on_full(struct paxos *p, const struct paxos_event *e, struct paxos_effects *out)
{
    acceptor_full(&p->acceptor, e->sequence);
    p->full_retry_ns = p->now_ns + ms_to_ns(FULL_RETRY_MS);
    p->disk_ns = p->now_ns;
    paxos_effects_note(out, PAXOS_NOTE_FULL, p->config.self);
    if (p->role != PAXOS_FOLLOWER)
        relinquish(p, 0, out);
}

static void on_persisted(struct paxos *p, const struct paxos_event *e, struct paxos_effects *out)
{
    uint64_t held_before = acceptor_held_durable(&p->acceptor);

    acceptor_persisted(&p->acceptor, e->sequence);
    p->disk_ns = p->now_ns;
    health_on_progress(p);
    proposer_on_persisted(p, out);
    leader_on_persisted(p, out);
    follower_on_persisted(p, held_before, out);
}

static void tick(struct paxos *p, struct paxos_effects *out)
{
    rollback_tick(p, out);
    if (p->acceptor.full && p->now_ns >= p->full_retry_ns)
        acceptor_retry(&p->acceptor, out);
    if (!p->acceptor.full)
        acceptor_remember_lease(&p->acceptor, p->config.lease_ms, out);
    if (p->record.busy)
        record_tick(p, out);
    if (p->now_ns >= p->hellos.repeat_at_ns)
        hello_repeat(p, out);
    if (p->fetch_at_ns != NEVER_NS)
        learner_fetch(p, out);
    switch (p->role) {
    case PAXOS_WAITING:
    case PAXOS_FOLLOWER:
        election_tick(p, out);
        break;
    case PAXOS_CANDIDATE:
        proposer_tick(p, out);
        break;
    case PAXOS_LEADER:
        leader_tick(p, out);
        break;
    }
}

void paxos_step(struct paxos *p, const struct paxos_event *e, struct paxos_effects *out)
{
    p->now_ns = ns_max(p->now_ns, e->now_ns);
    if (p->acceptor.pending_count == 0)
        p->disk_ns = p->now_ns;
    acceptor_begin(&p->acceptor);
    if (!p->started)
        start_first_step(p, out);
    switch (e->kind) {
    case PAXOS_EVENT_TIME:
        break;
    case PAXOS_EVENT_LINK:
        on_link(p, e, out);
        break;
    case PAXOS_EVENT_MESSAGE:
        on_message(p, e, out);
        break;
    case PAXOS_EVENT_PERSISTED:
        on_persisted(p, e, out);
        break;
    case PAXOS_EVENT_FULL:
        on_full(p, e, out);
        break;
    case PAXOS_EVENT_SPACE:
        space_on_event(p, e->low);
        break;
    case PAXOS_EVENT_LOG_READ:
        if (!leader_on_read(p, e, out))
            (void)learner_on_read(p, e, out);
        break;
    case PAXOS_EVENT_PROPOSE:
        CHECK(paxos_can_propose(p));
        leader_propose(p, ENTRY_BATCH, e->value, out);
        break;
    case PAXOS_EVENT_ROUND:
        leader_begin_round(p);
        break;
    case PAXOS_EVENT_CONFIRM:
        leader_confirm(p);
        break;
    case PAXOS_EVENT_HAND_OVER:
        relinquish(p, e->from, out);
        break;
    case PAXOS_EVENT_STOP:
        p->stopped = true;
        rollback_share(p, out);
        relinquish(p, 0, out);
        break;
    case PAXOS_EVENT_CUT:
        acceptor_cut(&p->acceptor, e->slot, out);
        break;
    case PAXOS_EVENT_INSTALL:
        learner_install(p, e->slot, e->bytes, out);
        break;
    case PAXOS_EVENT_MEMBERS:
        CHECK(paxos_can_change(p));
        reconfigure_propose(p, e->members, out);
        break;
    case PAXOS_EVENT_RAISE:
        record_raise(p, e->level != 0 ? e->level : p->config.level, out);
        if (e->level == 0)
            hello_release(p, out);
        break;
    case PAXOS_EVENT_HOLD:
        hello_hold(p, p->record.level, out);
        break;
    }
    tick(p, out);
    leader_flush(p, out);
}

void paxos_flush(struct paxos *p, struct paxos_effects *out)
{
    leader_flush(p, out);
    learner_trim(p);
}

const struct log_entry *paxos_next_chosen(struct paxos *p, struct paxos_effects *out)
{
    const struct log_entry *entry;

    if (p->applied == p->acceptor.chosen || p->lost) {
        paxos_flush(p, out);
        return NULL;
    }
    p->applied++;
    entry = log_get(&p->acceptor.log, p->applied);
    CHECK(entry != NULL);
    paxos_passed_barrier(p, barrier_ballot(entry));
    if (entry->kind == ENTRY_FOUND) {
        const char *why = membership_found(&p->membership, entry->slot, blob_slice(entry->value));

        if (why != NULL)
            out->halt = why;
    } else if (entry->kind == ENTRY_OPEN) {
        p->membership.open = p->membership.founded_slot != 0;
        if (!p->membership.open && out->halt == NULL)
            out->halt = "the log opens the cell before it founds it";
    } else if (entry->kind == ENTRY_MEMBERS &&
               cell_apply(&p->membership.applied, blob_slice(entry->value)) != CELL_VOID) {
        reconfigure_applied(p, out);
    }
    if (p->role == PAXOS_LEADER)
        leader_on_applied(p, entry, out);
    return log_get(&p->acceptor.log, p->applied);
}
