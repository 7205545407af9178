/* catching_up.c - honest members lose their checkpoints; their roots and transfers are checked. */
#include <inttypes.h>

#include "coordd/byzantine/replica/inner.h"
#include "tests/sim/byzantine/cell/cell.h"

enum { LOSS_EVERY_MS = 2000, RESTART_MS = 100, ARRIVED_BYTES_SPARE = 16 * 1024 };

/* A root needs three members that have it and tell it. */
bool catching_up_can_spare(const struct cell *c)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct server *n = &c->sim.servers[m];

        if (n->flipped || n->view.lost || n->disk.durable.floor > saver_slot(&n->saver) ||
            n->disk.rows_count + BFT_TAIL_MAX < c->sim.truth.prefix)
            return false;
    }
    return c->replacing.key_set == 0;
}

static void on_loss(void *object, const struct queue_item *item)
{
    struct cell *c = object;
    struct server *n = &c->sim.servers[between(&c->random, 0, BFT_MEMBERS - 1)];

    (void)item;
    if (c->sim.phase == PHASE_HEALED)
        return;
    sim_after(&c->sim, sim_around_ms(&c->random, LOSS_EVERY_MS), on_loss, c, 0, 0, 0, NULL);
    if (!server_is_up(n) || n->disk.durable.floor == 0 || !catching_up_can_spare(c))
        return;
    server_die(n, SERVER_CRASH, sim_around_ms(&c->random, RESTART_MS));
    server_lose_state(n, "the file is gone");
}

void catching_up_begin(struct cell *c)
{
    if (often(&c->random, 60))
        sim_after(&c->sim, 0, on_loss, c, 0, 0, 0, NULL);
}

static void check_stored_state(struct journal *j, const struct server *n)
{
    if (saver_slot(&n->saver) > bft_replica_agreement(n->other).logged)
        journal_fail(j, VERDICT_SAFETY, "member %u has stored a state ahead of its votes", n->id);
}

/* Blocks that wait for the next round are as good as applied: nothing overtakes them. */
static void check_serving(struct journal *j, const struct server *n)
{
    const struct bft_replica *r = n->other;

    if (is_serving(r) && r->applied + r->blocks.count < bft_replica_agreement(r).logged)
        journal_fail(j, VERDICT_SAFETY, "member %u serves, and has not applied its log", n->id);
}

void catching_up_check(struct cell *c, struct server *n)
{
    const struct bft_replica *r = n->other;
    struct bft_ref decided = bft_replica_agreement(r).decided;
    struct journal *j = &c->sim.journal;
    uint64_t *installed = &c->installed_counts[n->index];

    check_stored_state(j, n);
    check_serving(j, n);
    if (r->catch_up.fetching.installed_count > *installed) {
        j->counts[COUNT_TRANSFERS]++;
        n->flipped = false;
    }
    *installed = r->catch_up.fetching.installed_count;
    if (r->catch_up.is_useless && !n->flipped)
        journal_fail(j, VERDICT_SAFETY, "member %u gives up a state that is right", n->id);
    if (decided.view > 0 && decided.slot <= c->sim.truth.prefix &&
        !replacing_voids(c, n, decided.slot) &&
        !bft_same_hash(&decided.block, &c->judge.slots[decided.slot].block))
        journal_fail(j, VERDICT_SAFETY, "member %u goes on from a false block in slot %" PRIu64,
                     n->id, decided.slot);
    c->tallies[CELL_SKIPS] += r->lost && !n->was_lost && !r->catch_up.is_useless && r->applied > 0;
    n->was_lost = r->lost;
    if (n->view.state_bytes > c->state_bytes_max)
        c->state_bytes_max = n->view.state_bytes;
    /* Records take more memory than bytes, and some kinds more than others. */
    if (transfer_received_bytes(&r->snapshots) > 4 * c->state_bytes_max + ARRIVED_BYTES_SPARE)
        journal_fail(j, VERDICT_SAFETY, "member %u takes far more than a state from a peer", n->id);
}
