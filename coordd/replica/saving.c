/* saving.c - connects checkpoints and transfers (coordd/snapshot) with consensus. */
#include "coordd/replica/inner.h"
#include "coordd/replica/peer_codec.h"

static struct blob *encode(const struct replica_config *config, const struct transfer_message *t)
{
    struct message m = {.kind = t->answer ? MESSAGE_TRANSFERRED : MESSAGE_TRANSFER,
                        .number = t->number,
                        .chunk = t->chunk,
                        .ahead = t->ahead,
                        .first_slot = t->slot,
                        .done = t->done,
                        .records = t->records,
                        .about = t->about};

    return peer_encode(config, &m);
}

void saving_init(struct replica *r)
{
    r->snapshots = (struct snapshots){
        .config = &r->config, .budget = &r->service.budget, .encode = encode, .state = r->state};
    checkpoint_init(&r->snapshots.checkpoint, &r->config);
}

/* ---- checkpoints ---- */

/* Returns the metadata for a checkpoint at `slot`. It has the hash of the applied state, unless
 * that state is quarantined. */
static struct blob *about_now(const struct replica *r, uint64_t slot)
{
    struct checkpoint_about about = {
        .slot = slot, .encoding = r->config.state_encoding, .copied = divergence_copied(r)};
    struct buffer membership = BUFFER_INIT;
    struct blob *written;

    about.wrong_at = divergence_quarantined(r, &about.trusted_mask);
    if (about.wrong_at == 0) {
        state_hash(r->state, about.hash);
        about.barrier = paxos_barrier(r->paxos);
    }
    paxos_put_membership(r->paxos, &membership);
    about.membership = buffer_slice(&membership);
    written = checkpoint_write_about(&about);
    buffer_release(&membership);
    return written;
}

/* Returns the barrier of a loaded checkpoint. Old ones have it only in the state. It is not
 * taken from a state that is known to be wrong, because too high a ballot would discard chosen
 * values. */
static uint64_t barrier_of(const struct replica *r, const struct checkpoint_about *about)
{
    if (about->barrier != 0 || about->wrong_at != 0)
        return about->barrier;
    return state_leader_ballot(r->state);
}

void saving_loaded(struct replica *r, const struct checkpoint_about *about)
{
    paxos_passed_barrier(r->paxos, barrier_of(r, about));
}

static bool has_state(const struct replica *r)
{
    return !paxos_lost(r->paxos) && paxos_applied(r->paxos) > 0;
}

void saving_judge_space(struct replica *r)
{
    if (checkpoint_judge_space(&r->snapshots)) {
        struct paxos_event e = {
            .kind = PAXOS_EVENT_SPACE, .now_ns = r->now_ns, .low = r->snapshots.checkpoint.low};

        paxos_step(r->paxos, &e, &r->owed);
    }
}

void saving_checkpoint_step(struct replica *r)
{
    struct snapshots *s = &r->snapshots;

    if (divergence_owes_mark(r) &&
        checkpoint_can_mark(s, divergence_trusts(r, s->transfers.in.source)))
        checkpoint_mark(s, about_now(r, s->checkpoint.slot_owed));
    if (checkpoint_step(s, has_state(r)))
        checkpoint_finish(s, paxos_applied(r->paxos), about_now(r, paxos_applied(r->paxos)));
}

static void cut(struct replica *r)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_CUT, .now_ns = r->now_ns};

    e.slot = checkpoint_log_floor(&r->snapshots);
    if (e.slot > paxos_floor(r->paxos))
        paxos_step(r->paxos, &e, &r->owed);
}

void replica_want_checkpoint(struct engine *e)
{
    struct replica *r = replica_of(e);

    checkpoint_want(&r->snapshots, paxos_applied(r->paxos), paxos_applied(r->paxos));
}

/* ---- transfers ---- */

static struct transfer_view view_of(const struct replica *r)
{
    struct transfer_view v = {.members = replica_members(r),
                              .applied = paxos_applied(r->paxos),
                              .needs = paxos_needs(r->paxos),
                              .withheld = divergence_found(r)};

    (void)paxos_behind(r->paxos, &v.ahead);
    for (int i = 0; i < CELL_MEMBERS_MAX; i++) {
        v.linked |= (uint32_t)paxos_linked(r->paxos, v.members->members[i].id) << i;
        v.trusted |= (uint32_t)divergence_trusts(r, v.members->members[i].id) << i;
    }
    return v;
}

static bool is_behind(const struct replica *r)
{
    uint32_t from;

    return paxos_behind(r->paxos, &from);
}

bool saving_is_first(const struct replica *r)
{
    const struct cell_member *self = cell_find(replica_members(r), r->config.self);

    return self != NULL && self->joined_slot != 0 && self->role == MEMBER_LEARNER &&
           paxos_applied(r->paxos) == 0;
}

/* Replaces the state with the transferred one, which is durable. */
static void install(struct replica *r, uint64_t slot)
{
    struct paxos_event e = {.kind = PAXOS_EVENT_INSTALL, .now_ns = r->now_ns, .slot = slot};
    struct checkpoint_about about;
    bool first = saving_is_first(r);

    state_free(r->state);
    r->state = transfer_install(&r->snapshots, &about);
    state_count_work(r->state, &r->service.budget.work);
    service_set_state(&r->service, r->state);
    saving_loaded(r, &about);
    e.bytes = about.membership;
    paxos_step(r->paxos, &e, &r->owed);
    if (first)
        replica_note(r, NOTE_ADMIN, 0, "took the state of another member to join the cell");
    else
        replica_note(r, NOTE_WARNING, slot,
                     "took the state of another member: installed its snapshot of this slot");
    r->counts.snapshots++;
    divergence_installed(r, slot);
    transfer_end(&r->snapshots);
}

static void arrived(struct replica *r)
{
    const struct transfer_in *in = &r->snapshots.transfers.in;
    bool trusted = divergence_trusts(r, in->source);

    if (trusted && paxos_can_install(r->paxos, in->slot)) {
        install(r, in->slot);
    } else if (!trusted || (paxos_lost(r->paxos) ? in->slot < paxos_needs(r->paxos)
                                                 : in->slot <= paxos_applied(r->paxos))) {
        /* Drop the snapshot. Meanwhile the log has caught up, the snapshot has become too old, or
         * this member has stopped trusting its sender. */
        transfer_end(&r->snapshots);
    }
}

void saving_transfer_step(struct replica *r)
{
    enum transfer_phase phase = r->snapshots.transfers.in.phase;

    if (phase == TRANSFER_ARRIVED) {
        arrived(r);
    } else if (phase == TRANSFER_ASKING || is_behind(r)) {
        struct transfer_view v = view_of(r);

        transfer_fetch(&r->snapshots, &v);
    }
    transfer_expire(&r->snapshots);
}

void saving_message(struct replica *r, uint32_t from, const struct message *m)
{
    struct transfer_view v = view_of(r);
    struct transfer_message t = {.answer = m->kind != MESSAGE_TRANSFER,
                                 .number = m->number,
                                 .chunk = m->chunk,
                                 .ahead = m->ahead,
                                 .slot = m->first_slot,
                                 .done = m->done,
                                 .records = m->records,
                                 .about = m->about};

    transfer_receive(&r->snapshots, &v, from, &t);
}

void saving_withdraw(struct replica *r)
{
    struct transfer_view v = view_of(r);

    checkpoint_abandon(&r->snapshots);
    transfer_withdraw(&r->snapshots, &v);
}

/* ---- both ---- */

void saving_event(struct replica *r, const struct replica_event *e)
{
    struct snapshots *s = &r->snapshots;

    if (e->kind == REPLICA_EVENT_SPACE) {
        checkpoint_space(s, e->low, e->room);
        saving_judge_space(r);
    } else if (e->kind == REPLICA_EVENT_CHECKPOINT_TAKEN) {
        struct transfer_view v = view_of(r);

        checkpoint_taken(s);
        transfer_room(s, &v);
    } else if (e->kind == REPLICA_EVENT_CHECKPOINT_LOST) {
        transfer_lost(s);
        checkpoint_lost(s);
    } else if (e->kind == REPLICA_EVENT_CHECKPOINT_READ) {
        transfer_read(s, e);
    } else if (!transfer_saved(s, e->slot)) {
        if (checkpoint_saved(s, e->slot)) {
            r->counts.checkpoints++;
            cut(r);
        } else {
            divergence_marked(r);
        }
    }
}

int64_t saving_wake_at(const struct replica *r)
{
    return ns_min(checkpoint_wake_at(&r->snapshots, has_state(r)),
                  transfer_wake_at(&r->snapshots, is_behind(r)));
}
