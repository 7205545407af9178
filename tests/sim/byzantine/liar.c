/* liar.c - changes, withholds and delays what the liars' processes send. */
#include "tests/sim/byzantine/world.h"

bool liar_tells(struct world *w, enum lie lie)
{
    if (!has(w->plan.lies, lie) || !often(&w->random, w->plan.lie_percent))
        return false;
    tally(w, lie);
    return true;
}

void liar_change_mood(struct world *w)
{
    static const uint32_t delays_ms[] = {BFT_FORWARD_MS - 1, BFT_RESEND_MS - 1, BFT_TIMEOUT_MS - 40,
                                         BFT_TIMEOUT_MS - 10, BFT_TIMEOUT_MS - 1};
    static const int64_t clocks_ms[] = {-3600000, 4900, 9900, 9900, 14900, 19900, 21000, 3600000};
    struct gang *g = &w->gang;
    struct prng *r = &w->random;
    bool silent = liar_tells(w, LIE_SILENCE);
    uint32_t kinds = often(r, 40) ? UINT32_MAX : (uint32_t)prng_next(r);
    uint32_t deaf = often(r, 30) ? BFT_ALL : between(r, 0, BFT_ALL);

    if (often(r, 20))
        g->side = between(r, 0, BFT_ALL);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        g->muted[m] = silent && has(deaf, m) ? kinds : 0;
    g->late = liar_tells(w, LIE_DELAY) ? (uint32_t)prng_next(r) : 0;
    g->late_ms = delays_ms[prng_below(r, sizeof delays_ms / sizeof *delays_ms)];
    g->clock_ms = liar_tells(w, LIE_TIME)
                      ? clocks_ms[prng_below(r, sizeof clocks_ms / sizeof *clocks_ms)]
                      : 0;
}

/* ---- sending ---- */

void liar_transmit(struct world *w, uint32_t liar, const struct node *sender, uint32_t members,
                   uint32_t kind, struct blob *bytes)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(w->gang.muted[m], kind) && !has(w->plan.liars, m))
            members &= ~(1u << m);
    network_send(w, liar, sender, members, kind, bytes,
                 has(w->gang.late, kind) ? w->gang.late_ms : 0);
}

void liar_say(struct world *w, uint32_t liar, uint32_t members, const struct bft_message *m)
{
    struct blob *bytes = bft_encode(&w->scratch, m);

    liar_transmit(w, liar, NULL, members, network_kind(m), bytes);
    blob_unref(bytes);
}

static void garble(struct node *n, uint32_t members, const struct blob *bytes)
{
    struct prng *r = &n->world->random;
    struct blob *bad = blob_copy(blob_slice(bytes));

    for (uint32_t i = between(r, 1, 3); i > 0; i--) {
        uint8_t bit = (uint8_t)(1u << between(r, 0, 7));
        bad->data[prng_below(r, bad->length)] ^= bit;
    }
    if (often(r, 20))
        bad->length = prng_below(r, bad->length);
    liar_transmit(n->world, n->member, n, members, 0, bad);
    blob_unref(bad);
}

/* One side gets another block for the slot, and for the slots behind it, with the gang's votes.
 * Returns the members who are to get the original. */
static uint32_t equivocate(struct node *n, uint32_t members, struct bft_message *m)
{
    struct world *w = n->world;
    struct bft_block *block = &m->propose;
    struct variant *parent = &w->gang.variants[(block->ref.slot - 1) % BFT_WINDOW];
    struct variant *own = &w->gang.variants[block->ref.slot % BFT_WINDOW];
    uint32_t side = members & (w->gang.clock_ms != 0 ? BFT_ALL : w->gang.side);

    if (bft_same_hash(&own->original, &block->ref.block))
        return members & ~side;
    if (bft_same_hash(&parent->original, &block->parent)) {
        block->parent = parent->other;
    } else if (liar_tells(w, LIE_INVALID_BLOCK)) {
        blob_unref(block->body);
        block->body = w->plan.witnessed ? witnessed_forge(w) : keys_body(0);
    } else if (w->gang.clock_ms == 0 && !liar_tells(w, LIE_TWO_BLOCKS)) {
        return members;
    }
    own->original = block->ref.block;
    block->time_ms = forge_time_ms(w) + 1;
    bft_block_sign(&w->keys[n->member].key_set, block);
    own->other = block->ref.block;
    liar_say(w, n->member, side, m);
    forge_votes(w, &block->ref, side);
    return members & ~side;
}

static bool falsify_alive(struct world *w, struct bft_alive *alive)
{
    struct prng *r = &w->random;

    alive->wall_ms += (uint64_t)w->gang.clock_ms;
    if (!often(r, 20) || !liar_tells(w, LIE_ALIVE))
        return w->gang.clock_ms != 0;
    alive->view += often(r, 5) ? between(r, 0, 1000) : often(r, 10);
    alive->suspicion = (enum bft_suspicion)between(r, 0, BFT_SUSPICION_MAX);
    alive->decided = often(r, 50) ? alive->decided + spread(r, 1, 1000) : 0;
    alive->convicted = between(r, 0, BFT_ALL);
    return true;
}

static void falsify_fetched(struct world *w, struct bft_fetched *f)
{
    struct prng *r = &w->random;
    struct bft_block *block = &f->blocks[prng_below(r, f->blocks_count)];

    switch (between(r, 0, 3)) {
    case 0:
        blob_unref(block->body);
        block->body = keys_body(NOISE);
        break;
    case 1:
        block->signature.bytes[0] ^= 1;
        break;
    case 2:
        blob_unref(f->blocks[--f->blocks_count].body);
        break;
    default:
        f->has_proof = false;
    }
}

/* True if it changed *m. */
static bool falsify(struct node *n, struct bft_message *m)
{
    struct world *w = n->world;

    if (m->kind == BFT_MESSAGE_ALIVE)
        return falsify_alive(w, &m->alive);
    if (m->kind == BFT_MESSAGE_CHANGE && liar_tells(w, LIE_CHANGE)) {
        bft_change_release(&m->change);
        forge_change(w, n->member, m->change.view, &m->change);
        return true;
    }
    if (m->kind == BFT_MESSAGE_FETCHED && m->fetched.blocks_count > 0 &&
        liar_tells(w, LIE_FETCHED)) {
        falsify_fetched(w, &m->fetched);
        return true;
    }
    return false;
}

void liar_send(struct node *n, uint32_t members, struct blob *bytes, struct bft_message *m)
{
    struct world *w = n->world;
    uint32_t side = forge_audience(w) & members;

    if (m->kind == BFT_MESSAGE_EVIDENCE && has(w->plan.liars, bft_evidence_accused(&m->evidence)))
        return;
    if (has(w->plan.lies, LIE_GARBAGE) && often(&w->random, 10) && liar_tells(w, LIE_GARBAGE))
        garble(n, members, bytes);
    if (m->kind == BFT_MESSAGE_PROPOSE)
        members = equivocate(n, members, m);
    if (m->kind == BFT_MESSAGE_NEW_VIEW && liar_tells(w, LIE_NEW_VIEW) &&
        forge_new_view(w, m->new_view.opening.ref.view, side))
        members &= ~side;
    if (falsify(n, m))
        liar_say(w, n->member, members, m);
    else
        liar_transmit(w, n->member, n, members, network_kind(m), bytes);
}

/* ---- listening ---- */

static void replay(struct world *w, const struct blob *latest, struct blob *old)
{
    if (old != NULL && old != latest && often(&w->random, 20) && liar_tells(w, LIE_REPLAY)) {
        uint32_t audience = forge_audience(w);
        liar_transmit(w, forge_liar(w), NULL, audience, 0, old);
    }
}

void liar_overhear(struct node *sender, struct blob *bytes, const struct bft_message *m)
{
    struct world *w = sender->world;
    struct gang *g = &w->gang;
    struct blob **place;

    if (w->plan.liars == 0)
        return;
    place = &g->heard[prng_below(&w->random, HEARD_MAX)];
    replay(w, bytes, *place);
    blob_unref(*place);
    *place = blob_ref(bytes);
    if (m->kind == BFT_MESSAGE_CHANGE) {
        blob_unref(g->changes[sender->member]);
        g->changes[sender->member] = blob_ref(bytes);
        if (has(w->plan.liars, bft_leader_of(m->change.view)) && liar_tells(w, LIE_NEW_VIEW))
            (void)forge_new_view(w, m->change.view, forge_audience(w));
    }
}

void liar_release(struct world *w)
{
    for (uint32_t i = 0; i < HEARD_MAX; i++)
        blob_unref(w->gang.heard[i]);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        blob_unref(w->gang.changes[m]);
        blob_unref(w->gang.attested[m]);
    }
}
