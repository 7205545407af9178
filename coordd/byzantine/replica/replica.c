/* replica.c - the step of a Byzantine cell's server. */
#include "coordd/byzantine/replica/inner.h"

static bool is_member(const struct bft_replica *r, uint32_t peer)
{
    return peer >= 1 && peer <= BFT_MEMBERS && peer != r->config.self;
}

static void on_link(struct bft_replica *r, const struct replica_event *e)
{
    uint32_t bit = 1u << (e->peer - 1);

    r->host.linked = e->link == REPLICA_LINK_UP ? r->host.linked | bit : r->host.linked & ~bit;
    r->strangers &= ~bit;
    hello_send(r, r->host.linked & bit);
    upgrade_link(r, e->peer - 1);
    transfer_link(&r->snapshots, e->peer);
}

static void dispatch(struct bft_replica *r, const struct replica_event *e)
{
    switch (e->kind) {
    case REPLICA_EVENT_TIME:
        agreement_step(r, (struct bft_event){.kind = BFT_EVENT_TIME});
        blocks_next_round(r);
        serving_tick(r, e->unread_ns);
        reports_expire(r);
        agreement_end_round(r);
        break;
    case REPLICA_EVENT_PEER_LINK:
        if (is_member(r, e->peer))
            on_link(r, e);
        break;
    case REPLICA_EVENT_PEER_MESSAGE:
        if (is_member(r, e->peer))
            agreement_frame(r, e->peer - 1, e->bytes);
        break;
    case REPLICA_EVENT_LOG_READ:
        if (!catch_up_log_read(r, e) && !ending_log_read(r, e))
            agreement_log_read(r, e);
        break;
    case REPLICA_EVENT_PERSISTED:
    case REPLICA_EVENT_PERSIST_FULL:
    case REPLICA_EVENT_SPACE:
    case REPLICA_EVENT_CHECKPOINT_TAKEN:
    case REPLICA_EVENT_CHECKPOINTED:
    case REPLICA_EVENT_CHECKPOINT_LOST:
    case REPLICA_EVENT_CHECKPOINT_READ:
        if (!fetching_event(r, e))
            storing_event(r, e);
        break;
    case REPLICA_EVENT_STREAM_MESSAGE:
        /* Let agreement read the clock first, because a receipt must not be older than its
         * input. */
        agreement_step(r, (struct bft_event){.kind = BFT_EVENT_TIME});
        /* fall through */
    case REPLICA_EVENT_STREAM_OPENED:
    case REPLICA_EVENT_STREAM_CLOSED:
        clients_event(r, e);
        break;
    case REPLICA_EVENT_STREAM_LAGS: /* reports cannot wait; the transport has its own bound */
    case REPLICA_EVENT_STREAM_DRAINED:
        break;
    case REPLICA_EVENT_STOP:
        if (bft_leader_of(bft_status(r->bft).view) == r->self)
            agreement_step(r, (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
        break;
    }
}

void bft_replica_step(struct bft_replica *r, const struct replica_event *event, struct effects *out)
{
    bool ends_round = event->kind == REPLICA_EVENT_TIME;

    effects_clear(out);
    if (r->halt != NULL) {
        effect_say(effects_add(out, EFFECT_HALT), r->halt);
        return;
    }
    r->out = r->snapshots.out = out;
    r->now_ns = r->snapshots.now_ns = ns_max(r->now_ns, event->now_ns);
    r->wall_ms = event->wall_ms;
    budget_begin_step(&r->checkpoint_budget, ends_round);
    if (!is_serving(r) && !r->lost && reconfiguration_has_seat(r))
        serving_begin(r);
    dispatch(r, event);
    reconfiguration_step(r);
    catch_up_step(r);
    upgrade_step(r);
    kept_step(r);
    if (event->kind != REPLICA_EVENT_PERSIST_FULL)
        storing_step(r);
    view_tell_changes(r);
    out->wake_at_ns = ns_min(agreement_wake_at(r, ends_round), storing_wake_at(r));
    if (is_serving(r)) /* otherwise serving_tick does not advance the service's deadline */
        out->wake_at_ns = ns_min(out->wake_at_ns, r->service.wake_at_ns);
    if (budget_end_step(&r->checkpoint_budget) || r->blocks.count > 0)
        out->wake_at_ns = r->now_ns;
    r->out = r->snapshots.out = NULL;
}

/* ---- what the host asks between steps ---- */

void bft_replica_want_checkpoint(struct engine *e)
{
    struct bft_replica *r = bft_replica_of(e);

    checkpoint_want(&r->snapshots, r->applied, r->applied);
}

bool bft_replica_add_revocations(struct engine *e, struct slice entry)
{
    struct bft_replica *r = bft_replica_of(e);

    return revocations_add(&r->revocations, entry, state_time_ms(r->state), NULL) !=
           REVOCATION_NO_ROOM;
}

const struct revocations *bft_replica_revocations(struct engine *e)
{
    return &bft_replica_of(e)->revocations;
}

const struct state *bft_replica_state(const struct bft_replica *r)
{
    return r->state;
}

const struct cell_config *bft_replica_members(const struct bft_replica *r)
{
    return &r->host.members;
}

const struct bft_key *bft_replica_peers(const struct bft_replica *r)
{
    return r->reconfiguration.peers.keys;
}

const struct bft_key_set *bft_replica_key_set(const struct bft_replica *r)
{
    return &r->signing;
}

struct bft_status bft_replica_agreement(const struct bft_replica *r)
{
    return r->bft != NULL ? bft_status(r->bft) : (struct bft_status){0};
}
