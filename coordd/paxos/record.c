/* record.c - keeps the member_record (cell_config.h) in the storage current.
 *
 * Writes become durable in order. A raised level is therefore on disk no later than the rows of
 * that level. Likewise, a `chosen` that covers a change of voters is on disk no later than the
 * first promise in the new configuration. */
#include "coordd/paxos/core.h"

static void halt_removed(struct paxos_effects *out)
{
    out->removed = true;
    out->halt = "this member was removed from the cell and never votes again; its data directory "
                "can be deleted";
}

void record_save(struct paxos *p, struct paxos_effects *out)
{
    struct record_state *r = &p->record;
    struct member_record record = {.level = r->level,
                                   .removed = r->removed,
                                   .chosen = p->acceptor.chosen,
                                   .list = p->membership.list};

    r->busy = true;
    r->owed = !p->started || p->acceptor.full;
    if (r->owed)
        return;
    r->chosen = record.chosen;
    acceptor_save_record(&p->acceptor, member_record_encode(&record), r->level, out);
}

void record_tick(struct paxos *p, struct paxos_effects *out)
{
    struct record_state *r = &p->record;

    if (r->owed)
        record_save(p, out);
    r->busy = r->owed || !acceptor_record_durable(&p->acceptor);
    if (r->removed && (!r->busy || p->acceptor.full))
        halt_removed(out);
    if (!r->busy && r->level_durable < r->level) {
        r->level_durable = r->level;
        hello_tell_all(p, out);
        if (p->role == PAXOS_LEADER)
            leader_found(p, out);
    }
}

bool paxos_members_stored(const struct paxos *p)
{
    return !p->record.busy;
}

void record_raise(struct paxos *p, uint32_t level, struct paxos_effects *out)
{
    if (level <= p->record.level)
        return;
    p->record.level = level;
    record_save(p, out);
}

/* Raises the stored level before entries with a member list are stored. That is early enough,
 * because the log has no gaps, and the commands of a level follow its first list. */
void record_before_entries(struct paxos *p, const struct message *m, struct paxos_effects *out)
{
    for (uint32_t i = 0; i < m->entries_count; i++)
        if (m->entries[i].kind == ENTRY_MEMBERS)
            record_raise(p, cell_encoded_level(blob_slice(m->entries[i].value)), out);
}
