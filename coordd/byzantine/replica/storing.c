/* storing.c - what a server writes: the writes of coordd/byzantine/agreement as items and log
 * entries, checkpoints, and the floor of the log.
 *
 * A write that finds no space is repeated until it succeeds. The server does not vote meanwhile. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

enum { RETRY_MS = 500 };

void storing_init(struct bft_replica *r, const struct replica_durable *durable)
{
    r->storing =
        (struct storing){.retry_at_ns = NEVER_NS, .floor = durable->floor, .last_key = ITEM_BLOCKS};
    r->checkpoint_budget.turn = r->config.turn_work == 0 ? WORK_TURN : r->config.turn_work;
    r->checkpoint_budget.until = 2 * r->checkpoint_budget.turn;
    r->snapshots = (struct snapshots){
        .config = &r->config, .budget = &r->checkpoint_budget, .state = r->state};
    checkpoint_init(&r->snapshots.checkpoint, &r->config);
}

void storing_release(struct bft_replica *r)
{
    effects_release(&r->storing.next);
    effects_release(&r->storing.writing);
    free(r->storing.blocks);
    transfer_release(&r->snapshots);
}

/* ---- the next write ---- */

void storing_item(struct bft_replica *r, uint64_t key, struct blob *bytes)
{
    struct effect *e = effects_add(&r->storing.next, EFFECT_PERSIST_ITEM);

    e->number = key;
    e->bytes = bytes != NULL ? blob_ref(bytes) : NULL;
}

static bool has_item(const struct effects *write, uint64_t key)
{
    for (uint32_t i = 0; i < write->count; i++)
        if (write->list[i].kind == EFFECT_PERSIST_ITEM && write->list[i].number == key)
            return true;
    return false;
}

bool storing_is_pending(const struct bft_replica *r, uint64_t key)
{
    return has_item(&r->storing.next, key) || has_item(&r->storing.writing, key);
}

void storing_level(struct bft_replica *r, uint32_t level, struct blob *record)
{
    struct effect *e = effects_add(&r->storing.next, EFFECT_PERSIST_RECORD);

    e->number = level;
    e->bytes = record;
}

void storing_remember_block(struct bft_replica *r, uint64_t key, const struct bft_ref *ref)
{
    struct storing *s = &r->storing;

    s->blocks = check_realloc(s->blocks, (s->blocks_count + 1) * sizeof *s->blocks);
    s->blocks[s->blocks_count++] = (struct stored_block){key, *ref};
    s->last_key = key > s->last_key ? key : s->last_key;
}

static void drop_obsolete_blocks(struct bft_replica *r, const struct bft_ref *decided)
{
    struct storing *s = &r->storing;
    size_t kept = 0;

    for (size_t i = 0; i < s->blocks_count; i++) {
        if (bft_is_obsolete(&s->blocks[i].ref, decided))
            storing_item(r, s->blocks[i].key, NULL);
        else
            s->blocks[kept++] = s->blocks[i];
    }
    s->blocks_count = kept;
}

void storing_forget_votes(struct bft_replica *r)
{
    drop_obsolete_blocks(r, &(struct bft_ref){.slot = UINT64_MAX});
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        storing_item(r, ITEM_EVIDENCE + m, NULL);
    storing_item(r, ITEM_RECORD, NULL);
    r->storing.next_agrees = r->storing.writing_agrees = false;
    r->storing.is_key_set_unwritten = true;
}

void storing_take(struct bft_replica *r, const struct bft_effect *e)
{
    struct storing *s = &r->storing;

    if (e->kind == BFT_EFFECT_STORE_ENTRY) {
        effects_add(&s->next, EFFECT_PERSIST_ENTRY)->entry =
            (struct log_entry){.slot = e->ref.slot,
                               .ballot = e->ref.view,
                               .kind = ENTRY_BATCH,
                               .value = blob_ref(e->bytes),
                               .chosen = e->ref.slot};
    } else if (e->kind == BFT_EFFECT_STORE_BLOCK) {
        storing_remember_block(r, s->last_key + 1, &e->ref);
        storing_item(r, s->last_key, e->bytes);
    } else if (e->kind == BFT_EFFECT_STORE_EVIDENCE) {
        storing_item(r, ITEM_EVIDENCE + e->member, e->bytes);
    } else {
        storing_item(r, ITEM_RECORD, e->bytes);
        drop_obsolete_blocks(r, &e->ref);
        s->next_agrees = true;
    }
}

static void hand_out(struct bft_replica *r)
{
    struct storing *s = &r->storing;

    s->sequence++;
    s->retry_at_ns = NEVER_NS;
    for (uint32_t i = 0; i < s->writing.count; i++) {
        struct effect *e = effects_add(r->out, s->writing.list[i].kind);

        *e = s->writing.list[i];
        e->sequence = s->sequence;
        if (e->bytes != NULL)
            (void)blob_ref(e->bytes);
        if (e->entry.value != NULL)
            (void)blob_ref(e->entry.value);
    }
}

static void write_next(struct bft_replica *r)
{
    struct storing *s = &r->storing;
    struct effects empty = s->writing;

    s->writing = s->next;
    s->writing_agrees = s->next_agrees;
    s->next = empty;
    s->next_agrees = false;
    hand_out(r);
}

static void written(struct bft_replica *r)
{
    for (uint32_t i = 0; i < r->storing.writing.count; i++)
        if (r->storing.writing.list[i].kind == EFFECT_PERSIST_RECORD)
            r->host.stored_level = (uint32_t)r->storing.writing.list[i].number;
    effects_clear(&r->storing.writing);
    r->storing.written_count++;
    r->storing.is_key_set_unwritten &= !r->storing.writing_agrees;
    if (r->storing.writing_agrees)
        agreement_step(r, (struct bft_event){.kind = BFT_EVENT_STORED});
}

/* ---- checkpoints ---- */

static bool has_state(const struct bft_replica *r)
{
    return !r->lost && r->applied > 0;
}

static struct blob *about_now(const struct bft_replica *r)
{
    struct checkpoint_about about = {.slot = r->applied, .encoding = r->config.state_encoding};

    state_hash(r->state, about.hash);
    return checkpoint_write_about(&about);
}

void storing_cut(struct bft_replica *r, uint64_t floor)
{
    if (floor > r->storing.floor)
        r->storing.floor = effects_add(&r->storing.next, EFFECT_PERSIST_FLOOR)->last_slot = floor;
}

static void cut_behind(struct bft_replica *r, uint64_t checkpoint)
{
    uint64_t floor = checkpoint_log_floor(&r->snapshots);

    if (checkpoint > LOG_KEPT_MIN)
        storing_cut(r, floor < checkpoint - LOG_KEPT_MIN ? floor : checkpoint - LOG_KEPT_MIN);
}

/* ---- both ---- */

void storing_event(struct bft_replica *r, const struct replica_event *e)
{
    struct storing *s = &r->storing;

    if (e->kind == REPLICA_EVENT_PERSISTED && e->sequence == s->sequence && s->writing.count > 0) {
        written(r);
    } else if (e->kind == REPLICA_EVENT_PERSIST_FULL && s->writing.count > 0) {
        s->retry_at_ns = r->now_ns + ms_to_ns(RETRY_MS);
    } else if (e->kind == REPLICA_EVENT_SPACE) {
        checkpoint_space(&r->snapshots, e->low, e->room);
    } else if (e->kind == REPLICA_EVENT_CHECKPOINT_TAKEN) {
        checkpoint_taken(&r->snapshots);
    } else if (e->kind == REPLICA_EVENT_CHECKPOINT_LOST) {
        checkpoint_lost(&r->snapshots);
    } else if (e->kind == REPLICA_EVENT_CHECKPOINTED && checkpoint_saved(&r->snapshots, e->slot)) {
        s->checkpoints_count++;
        cut_behind(r, e->slot);
    }
}

void storing_step(struct bft_replica *r)
{
    struct storing *s = &r->storing;

    if (r->now_ns >= s->retry_at_ns)
        hand_out(r);
    else if (s->writing.count == 0 && s->next.count > 0)
        write_next(r);
    (void)checkpoint_judge_space(&r->snapshots);
    if (!is_applying(r) && checkpoint_step(&r->snapshots, has_state(r)))
        checkpoint_finish(&r->snapshots, r->applied, about_now(r));
}

enum shortage storing_shortage(const struct bft_replica *r)
{
    uint64_t most = r->config.state_bytes_max;

    if (r->snapshots.checkpoint.low)
        return SHORTAGE_DISK;
    return most != 0 && state_bytes(r->state) >= most ? SHORTAGE_MEMORY : SHORTAGE_NONE;
}

int64_t storing_wake_at(const struct bft_replica *r)
{
    return ns_min(r->storing.retry_at_ns, checkpoint_wake_at(&r->snapshots, has_state(r)));
}
