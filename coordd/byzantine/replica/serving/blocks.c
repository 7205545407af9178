/* blocks.c - see blocks.h. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

enum {
    PROGRESS_EVERY_MS = 5000, /* the interval of progress marks, in the blocks' time */
    ROUND_TURNS = 2,
};

struct waiting_block {
    struct list place;
    uint64_t time_ms;
    struct blob *body; /* owned */
};

static struct waiting_block *first_of(const struct blocks *q)
{
    return container_of(q->waiting.next, struct waiting_block, place);
}

static void drop_first(struct bft_replica *r)
{
    struct waiting_block *w = first_of(&r->blocks);

    body_release(&r->applying.body);
    r->applying = (struct applying){0};
    r->blocks.count--;
    r->blocks.bytes -= w->body->length;
    list_remove(&w->place);
    blob_unref(w->body);
    free(w);
}

void blocks_init(struct bft_replica *r)
{
    list_init(&r->blocks.waiting);
    arena_init(&r->blocks.arena, ARENA_BYTES_MAX);
}

void blocks_release(struct bft_replica *r)
{
    while (r->blocks.count > 0)
        drop_first(r);
    arena_release(&r->blocks.arena);
    buffer_release(&r->blocks.command);
}

/* ---- one block ---- */

static void begin(struct bft_replica *r, const struct waiting_block *w)
{
    struct applying *a = &r->applying;

    a->stage = BLOCK_INPUTS;
    a->slot = r->applied + 1;
    a->revision_before = state_revision(r->state);
    state_hash(r->state, a->hash_before);
    link_begin_block(&r->service, &a->links,
                     w->time_ms / PROGRESS_EVERY_MS > state_time_ms(r->state) / PROGRESS_EVERY_MS);
    apply_time(r, w->time_ms);
    (void)body_decode(blob_slice(w->body), &a->body); /* honest voters have validated it */
}

static void end(struct bft_replica *r, const struct waiting_block *w)
{
    r->applied++;
    checkpoint_applied(&r->snapshots, &(struct log_entry){.slot = r->applied, .value = w->body});
    if (reconfiguration_apply(r, &r->applying.body))
        ending_keep_root(r);
    roots_remember(r);
    drop_first(r);
}

/* Continues the block for up to `work_max` units. Returns true once its last report has been
 * sent. */
static bool serve(struct bft_replica *r, uint64_t work_max)
{
    struct applying *a = &r->applying;

    serving_enter(r);
    link_resume_block(&r->service, &a->links, work_max);
    while (a->stage == BLOCK_INPUTS && link_deliver(&r->service, &a->links))
        if (!apply_next(r))
            a->stage = BLOCK_LINKS;
    if (a->stage == BLOCK_LINKS && link_end_block(&r->service, &a->links))
        a->stage = BLOCK_REPORTS;
    serving_leave(r);
    while (a->stage == BLOCK_REPORTS && link_has_time(&r->service, &a->links))
        if (!reports_send_last(r))
            return true;
    return false;
}

static void work_on_first(struct bft_replica *r, uint64_t work_max)
{
    const struct waiting_block *w = first_of(&r->blocks);
    uint64_t before = r->service.budget.work;

    if (!is_applying(r))
        begin(r, w);
    while (!is_serving(r) && apply_next(r))
        continue;
    if (!is_serving(r) || serve(r, work_max))
        end(r, w);
    reports_expire(r);
    r->blocks.round_work += r->service.budget.work - before;
}

/* ---- the queue ---- */

/* Works on the first block within the round's budget. Returns true if that block is finished. */
static bool work_within_round(struct bft_replica *r)
{
    uint64_t most = ROUND_TURNS * r->checkpoint_budget.turn, before = r->applied;

    if (r->blocks.count > 0 && r->blocks.round_work < most)
        work_on_first(r, most - r->blocks.round_work);
    return r->applied > before;
}

/* Excuses the leader for the inputs of the newest block that are not applied yet, because it has
 * got them decided. */
static void excuse_leader(struct bft_replica *r, const struct blob *body)
{
    struct body b = {0};

    (void)body_decode(blob_slice(body), &b);
    for (uint32_t i = r->blocks.count == 1 ? r->applying.next : 0; i < b.inputs_count; i++) {
        struct bft_hash hash;

        input_hash(&r->signing, b.inputs[i], &hash);
        inputs_decided(r->inputs, &hash);
    }
    body_release(&b);
}

void blocks_add(struct bft_replica *r, uint64_t slot, uint64_t time_ms, struct blob *body)
{
    struct waiting_block *w = check_calloc(1, sizeof *w);
    struct blocks *q = &r->blocks;

    CHECK(slot == r->applied + q->count + 1);
    w->time_ms = time_ms;
    w->body = blob_ref(body);
    list_init(&w->place);
    list_append(&q->waiting, &w->place);
    q->count++;
    q->bytes += body->length;
    while (q->count > (is_serving(r) ? BLOCKS_WAITING_MAX : 0) ||
           q->bytes > BLOCKS_WAITING_BYTES_MAX)
        work_on_first(r, LINK_WORK_UNBOUNDED);
    if (q->count == 1)
        (void)work_within_round(r);
    if (q->count > 0)
        excuse_leader(r, body);
}

/* The round ends after a block that had paused, so that a checkpoint finds a state between two
 * blocks. */
void blocks_next_round(struct bft_replica *r)
{
    bool had_paused = is_applying(r);

    r->blocks.round_work = 0;
    while (work_within_round(r) && !had_paused)
        continue;
}

void blocks_finish(struct bft_replica *r)
{
    while (r->blocks.count > 0)
        work_on_first(r, LINK_WORK_UNBOUNDED);
}
