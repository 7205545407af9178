/* new_view.c - CHANGE and NEWVIEW (rules 7 and 9 of README.md).
 *
 * A member signs its CHANGE only when the new view is durable, so no later vote in an old view
 * makes it false. The new leader may lie. So it shows the signed CHANGEs, each member repeats the
 * choice, and votes for at most one opening block in a view. */
#include "coordd/byzantine/agreement/choice.h"
#include "coordd/byzantine/agreement/core.h"

/* The leader is stricter than its voters, so that a small difference of clocks costs no view. */
enum { LEADER_TAIL_AHEAD_MS = (BFT_VOTE_AHEAD_MS + BFT_TAIL_AHEAD_MS) / 2 };

/* True if no block of the tail is more than `ahead_ms` in the future. The peak of the wall time
 * counts too, because an honest member may have voted before the clocks were set back. */
static bool tail_is_timely(const struct bft *b, const struct bft_change *c, uint64_t ahead_ms)
{
    uint64_t wall_ms = bft_wall_ms(b), latest_ms = b->peak_ms > wall_ms ? b->peak_ms : wall_ms;

    for (uint32_t i = 0; i < c->tail_count; i++)
        if (c->tail[i].time_ms > latest_ms + ahead_ms)
            return false;
    return true;
}

static bool tail_is_valid(struct bft *b, const struct bft_change *c, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (c->tail[i].body == NULL || !bft_judge_body(b, &c->tail[i]))
            return false;
    return true;
}

static bool verify_change(struct bft *b, const struct bft_change *c)
{
    struct bft_peer *peer = &b->peers[c->member];

    if (!bft_change_verify(&b->key_set, c))
        return false;
    peer->last_change = bft_change_statement(c);
    bft_compare(b, &peer->commit, &peer->last_change);
    return true;
}

static bool choose(struct bft *b, const struct bft_change *const changes[BFT_MEMBERS],
                   struct bft_choice *ret)
{
    bool chosen = bft_choose(changes, ret);

    if (ret->rivals[0] != NULL)
        bft_compare_blocks(b, ret->rivals[0], ret->rivals[1]);
    return chosen;
}

/* Adopts an opening block, unless the pool has no room for the chosen tail. The member can vote for
 * it once it has the ancestors. */
static void adopt(struct bft *b, const struct bft_choice *choice, const struct bft_block *opening)
{
    for (uint32_t i = 0; i < choice->tail_count; i++) {
        const struct bft_block *block = &choice->source->tail[i];

        if (!bft_is_obsolete(&block->ref, &b->record.decided) && !bft_pool_add(b, block, false))
            return;
    }
    blob_unref(b->opening.body);
    b->opening = *opening;
    (void)blob_ref(opening->body);
}

/* ---- CHANGE ---- */

void bft_take_change(struct bft *b, const struct bft_change *c)
{
    struct bft_change *known = &b->peers[c->member].change;

    if (bft_leader_of(c->view) != b->self || c->view < b->record.view || c->view <= known->view ||
        !verify_change(b, c) || !tail_is_timely(b, c, LEADER_TAIL_AHEAD_MS) ||
        !tail_is_valid(b, c, c->tail_count))
        return;
    bft_change_release(known);
    *known = *c;
    for (uint32_t i = 0; i < c->tail_count; i++)
        (void)blob_ref(c->tail[i].body);
}

/* The CHANGE is sent only when the view is durable, because the member must never vote in an
 * earlier view afterwards. */
void bft_send_change(struct bft *b)
{
    const struct bft_record *r = &b->record;
    struct bft_message m;

    if (b->durable.view != r->view || r->high.ref.view == r->view)
        return;
    b->changed_to = r->view;
    m.kind = BFT_MESSAGE_CHANGE;
    m.change = (struct bft_change){.member = b->self, .view = r->view, .high = r->high};
    for (uint32_t i = 0; i < r->tail_count; i++) {
        const struct bft_block *block = bft_pool_find(b, r->tail[i].slot, &r->tail[i].block);

        if (block == NULL) /* impossible with at most two liars */
            return;
        m.change.tail[m.change.tail_count++] = *block;
    }
    bft_change_sign(&b->key_set, &m.change);
    if (bft_leader(b) == b->self)
        bft_take_change(b, &m.change);
    else
        bft_send(b, 1u << bft_leader(b), &m);
}

/* ---- NEWVIEW ---- */

static void lead(struct bft *b)
{
    const struct bft_change *changes[BFT_MEMBERS];
    struct bft_choice choice;
    struct bft_message m;
    struct bft_new_view *v = &m.new_view;

    for (uint32_t i = 0; i < BFT_MEMBERS; i++)
        changes[i] = b->peers[i].change.view == b->record.view ? &b->peers[i].change : NULL;
    if (!choose(b, changes, &choice))
        return;
    m.kind = BFT_MESSAGE_NEW_VIEW;
    v->changes_count = 0;
    for (uint32_t i = 0; i < BFT_MEMBERS; i++) {
        struct bft_change *c = &v->changes[v->changes_count];

        if (changes[i] == NULL)
            continue;
        v->changes_count++;
        *c = *changes[i];
        for (uint32_t k = changes[i] == choice.source ? choice.tail_count : 0; k < c->tail_count;
             k++)
            c->tail[k].body = NULL;
    }
    v->opening = (struct bft_block){
        .ref = {.view = b->record.view, .slot = choice.block->slot + 1, .opening = true},
        .parent = choice.block->block,
        .time_ms = bft_wall_ms(b),
        .body = blob_new(0)};
    bft_block_sign(&b->key_set, &v->opening);
    b->proposed = v->opening.ref;
    b->new_view = bft_encode(&b->scratch, &m);
    bft_send_bytes(b, bft_others(b), b->new_view);
    adopt(b, &choice, &v->opening);
    blob_unref(v->opening.body);
}

void bft_new_view_step(struct bft *b)
{
    uint64_t view = b->record.view;

    if (b->record.high.ref.view == view) {
        blob_unref(b->new_view);
        b->new_view = NULL;
        return;
    }
    if (b->changed_to != view)
        bft_send_change(b);
    if (bft_leader(b) == b->self && b->durable.view == view && b->restarted_in != view &&
        b->proposed.view != view)
        lead(b);
}

void bft_take_new_view(struct bft *b, const struct bft_new_view *v)
{
    const struct bft_change *changes[BFT_MEMBERS] = {0};
    const struct bft_block *opening = &v->opening;
    struct bft_choice choice;

    bft_compare_blocks(b, &b->opening, opening);
    if (!opening->ref.opening || opening->ref.view < b->record.view ||
        opening->ref.view == b->opening.ref.view || !bft_block_verify(&b->key_set, opening) ||
        !bft_judge_body(b, opening))
        return;
    for (uint32_t i = 0; i < v->changes_count; i++) {
        const struct bft_change *c = &v->changes[i];

        if (c->view != opening->ref.view || !verify_change(b, c) ||
            !tail_is_timely(b, c, BFT_TAIL_AHEAD_MS))
            return;
        changes[c->member] = c;
    }
    if (!choose(b, changes, &choice) || !bft_is_child(opening, choice.block) ||
        !tail_is_valid(b, choice.source, choice.tail_count))
        return;
    bft_enter_view(b, opening->ref.view);
    adopt(b, &choice, opening);
}
