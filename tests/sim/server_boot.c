/* server_boot.c - a server starts: what its disk holds becomes a replica. The part
 * that coordd/host/load.c plays. */
#include <inttypes.h>

#include "libcoord/base/check.h"
#include "tests/sim/limit.h"
#include "tests/sim/sim.h"

static bool load_checkpoint(struct server *n)
{
    const struct image *image = n->saver.durable;
    const char *why = "a record does not fit";
    if (image == NULL)
        return true;
    bool good = replica_load_checkpoint(replica_engine(n->replica), image->slot,
                                        blob_slice(image->about), &why) == ERR_OK;
    for (struct avl_node *at = avl_first(&image->records); good && at != NULL; at = avl_next(at)) {
        const struct image_record *r = container_of(at, struct image_record, by_key);
        good = replica_load_record(replica_engine(n->replica), r->key, r->value) == ERR_OK;
    }
    good = good && replica_load_checkpoint_end(replica_engine(n->replica)) == ERR_OK;
    if (!good)
        journal_fail(&n->sim->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " cannot load its own checkpoint of slot %" PRIu64 ": %s",
                     n->id, image->slot, why == NULL ? "it is no state" : why);
    return good;
}

/* The checkpoint was durable before what the log should have held by then. */
static bool has_old_rows(const struct server *n)
{
    uint64_t last =
        saver_slot(&n->saver) < n->disk.rows_count ? saver_slot(&n->saver) : n->disk.rows_count;
    for (uint64_t slot = n->disk.durable.floor + 1; slot <= last; slot++) {
        const struct log_entry *row = disk_row(&n->disk, slot);
        if (row != NULL && !truth_is_chosen(&n->sim->truth, slot, truth_value_hash(row)))
            return true;
    }
    return false;
}

static bool load_paxos(struct server *n)
{
    struct sim *s = n->sim;
    const char *why = NULL;
    /* A held cell is upgraded to a program that does not serve its level. */
    if (s->swarm.old_programs == 0 && n->disk.durable.used != 0)
        n->config.level_oldest = LEVEL_LATEST;
    if (replica_new(&n->config, &n->disk.durable, &n->replica, &why) != ERR_OK) {
        journal_fail(&s->journal, VERDICT_SAFETY, "member %" PRIu32 " cannot be made: %s", n->id,
                     why);
        return false;
    }
    s->journal.counts[COUNT_STARTS_WITH_OLD_ROWS] += has_old_rows(n);
    n->disk.durable.used = 1;
    if (s->swarm.history_bytes != 0 && n->saver.durable == NULL)
        limit_history(replica_state(n->replica), s->swarm.history_bytes);
    if (!load_checkpoint(n))
        return false;
    uint64_t base = saver_slot(&n->saver) > n->disk.durable.floor ? saver_slot(&n->saver)
                                                                  : n->disk.durable.floor;
    if (n->disk.durable.log_damaged)
        base = n->disk.rows_count; /* none of them is there */
    for (uint64_t slot = base + 1; slot <= n->disk.rows_count; slot++) {
        const struct log_entry *row = disk_row(&n->disk, slot);
        if (row == NULL || replica_load_entry(replica_engine(n->replica), row) != ERR_OK) {
            journal_fail(&s->journal, VERDICT_SAFETY,
                         "member %" PRIu32 " cannot load slot %" PRIu64 " of its own log", n->id,
                         slot);
            return false;
        }
    }
    journal_trace(&s->journal, "%" PRIu32 " starts, %" PRIu64 " slots, promised %" PRIu64, n->id,
                  n->disk.rows_count, n->disk.durable.promised);
    journal_mix(&s->journal, 1, n->id);
    if (n->positions != NULL)
        replica_load_positions(replica_engine(n->replica), blob_slice(n->positions), false);
    replica_loaded(n->replica, clock_local(&n->clock, s->now_ns));
    server_list_peers(n);
    return true;
}

void server_start(struct server *n)
{
    struct sim *s = n->sim;
    CHECK(!server_is_up(n));
    if (!n->has_directory)
        return;
    s->journal.counts[COUNT_REMOVED_STARTS] += truth_is_removed(&s->truth, n->id);
    n->life++;
    n->config.seed = prng_next(&s->fault_random);
    server_find_damage(n);
    n->disk.durable.last_slot = n->disk.rows_count;
    if (!(s->variant != NULL ? s->variant->start(n) : load_paxos(n)))
        return;
    server_take(n, &(struct server_input){.kind = REPLICA_EVENT_TIME});
    n->low_told = false;
    n->room_told = UINT64_MAX;
    server_space_changed(n);
    link_review(s, n->index);
}
