/* loading.c - a replica at its start: the saved state first, then the log. */
#include "coordd/replica/inner.h"

enum err replica_load_checkpoint(struct engine *e, uint64_t slot, struct slice about,
                                 const char **ret_why)
{
    struct replica *r = replica_of(e);
    struct checkpoint_about *c = &r->loading;

    *ret_why = "the checkpoint's metadata is damaged";
    if (!checkpoint_read_about(about, c) || c->slot != slot ||
        paxos_load_checkpoint(r->paxos, slot, c->membership, ret_why) != ERR_OK)
        return ERR_INVALID;
    c->membership = slice_of(NULL, 0);
    *ret_why = NULL;
    return ERR_OK;
}

enum err replica_load_record(struct engine *e, struct slice key, struct slice value)
{
    return state_load_record(replica_of(e)->state, key, value);
}

enum err replica_load_checkpoint_end(struct engine *e)
{
    struct replica *r = replica_of(e);

    if (state_loaded(r->state) != ERR_OK || !checkpoint_is_of(&r->snapshots, &r->loading, r->state))
        return ERR_INVALID;
    checkpoint_loaded(&r->snapshots, &r->loading);
    saving_loaded(r, &r->loading);
    divergence_loaded(r, &r->loading);
    return ERR_OK;
}

enum err replica_load_entry(struct engine *e, const struct log_entry *entry)
{
    struct replica *r = replica_of(e);
    enum err error = paxos_load(r->paxos, entry);

    if (error == ERR_OK)
        replica_apply_chosen(r);
    return error;
}

void replica_load_positions(struct engine *e, struct slice bytes, bool copied)
{
    paxos_load_positions(replica_of(e)->paxos, bytes, copied);
}

void replica_loaded(struct replica *r, int64_t now_ns)
{
    r->now_ns = now_ns;
    service_loaded(&r->service, now_ns);
    paxos_loaded(r->paxos, now_ns);
}
