/* fetch.c - gets the blocks that a member lacks, and serves those of others.
 *
 * A fetched block counts only if a proof, or a block that the member already trusts, has its hash.
 * So answers list blocks from the top down, and a liar can only withhold them. */
#include "coordd/byzantine/agreement/core.h"
#include "libcoord/base/check.h"

enum { FETCH_AGAIN_MS = 50 }; /* the next member is asked after this long without a useful answer */

/* ---- asking ---- */

static bool is_ahead(const struct bft *b, uint32_t member)
{
    /* A peer's report counts only after a delay, because its decisions may still be in transit. */
    return b->peers[member].decided_before > b->record.decided.slot;
}

uint32_t bft_ahead(const struct bft *b)
{
    uint32_t members = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        members |= (uint32_t)is_ahead(b, m) << m;
    return members;
}

void bft_fetch_step(struct bft *b)
{
    struct bft_message m;

    if (b->now_ns < b->fetch_at_ns)
        return;
    for (uint32_t i = 1; i <= BFT_MEMBERS; i++) {
        uint32_t member = (b->fetch_from + i) % BFT_MEMBERS;

        if ((b->want.slot == 0 && !is_ahead(b, member)) || !bft_is_linked(b, member))
            continue;
        m.kind = BFT_MESSAGE_FETCH;
        m.fetch = b->want.slot != 0 ? b->want : (struct bft_fetch){0};
        m.fetch.after = b->record.decided.slot;
        bft_send(b, 1u << member, &m);
        b->fetch_from = member;
        b->fetch_at_ns = b->now_ns + ms_to_ns(FETCH_AGAIN_MS);
        return;
    }
}

void bft_take_fetched(struct bft *b, const struct bft_fetched *f)
{
    const struct bft_ref *proven = &f->proof.certificate.ref;
    uint64_t decided = b->record.decided.slot;
    uint32_t pooled = b->pool_count;
    bool had_target = b->has_target;
    struct bft_fetch want = b->want;

    if (f->has_proof) {
        if (proven->slot <= decided || proven->slot > decided + BFT_CHAIN_MAX ||
            !bft_proof_verify(&b->key_set, &f->proof))
            return;
        want = (struct bft_fetch){.slot = proven->slot, .block = proven->block, .decided = true};
    }
    for (uint32_t i = 0; i < f->blocks_count && want.slot > decided; i++) {
        const struct bft_block *block = &f->blocks[i];

        if (block->ref.slot != want.slot || !bft_same_hash(&block->ref.block, &want.block))
            continue;
        /* The hash does not cover the signature, which a later CHANGE may need. */
        if (!bft_block_verify(&b->key_set, block) || !bft_pool_add(b, block, want.decided))
            break;
        want.slot--;
        want.block = block->parent;
    }
    if (f->has_proof)
        bft_take_proof(b, &f->proof);
    if (b->pool_count > pooled || b->has_target != had_target)
        b->fetch_at_ns = b->now_ns;
}

/* ---- serving ---- */

/* Adds the block to the answer, and borrows its body. Returns false if the answer is full. */
static bool append(struct bft_fetched *f, const struct bft_block *block)
{
    size_t bytes = block->body->length;

    for (uint32_t i = 0; i < f->blocks_count; i++)
        bytes += f->blocks[i].body->length;
    if (f->blocks_count == BFT_FETCH_BLOCKS_MAX || bytes > BFT_BODIES_BYTES_MAX)
        return false;
    f->blocks[f->blocks_count++] = *block;
    return true;
}

static void begin_answer(struct bft_message *m)
{
    m->kind = BFT_MESSAGE_FETCHED;
    m->fetched.blocks_count = 0;
    m->fetched.has_proof = false;
}

bool bft_fetch_range(const struct bft_fetch *f, uint64_t decided, uint64_t *ret_first,
                     uint64_t *ret_last)
{
    bool backwards = f->decided && f->slot > f->after && f->slot <= decided;
    uint64_t first = f->after + 1, last = backwards ? f->slot : decided;
    bool fits = last - first < BFT_FETCH_BLOCKS_MAX;

    *ret_first = fits || !backwards ? first : last - (BFT_FETCH_BLOCKS_MAX - 1);
    *ret_last = fits || backwards ? last : first + (BFT_FETCH_BLOCKS_MAX - 1);
    return backwards;
}

static void read_log(struct bft *b, uint32_t from, const struct bft_fetch *f)
{
    struct bft_peer *peer = &b->peers[from];
    uint64_t decided = b->durable.decided.slot;
    struct bft_effect *e;

    if (peer->reading || decided <= f->after || f->after < b->key_set.genesis.slot)
        return;
    peer->reading = true;
    e = bft_emit(b, BFT_EFFECT_READ);
    e->member = from;
    peer->read_backwards = bft_fetch_range(f, decided, &e->first_slot, &e->last_slot);
}

void bft_take_fetch(struct bft *b, uint32_t from, const struct bft_fetch *f)
{
    const struct bft_block *block = bft_pool_find(b, f->slot, &f->block);
    struct bft_message m;

    if (block == NULL) {
        read_log(b, from, f);
        return;
    }
    begin_answer(&m);
    while (block != NULL && block->ref.slot > f->after && append(&m.fetched, block))
        block = bft_pool_find(b, block->ref.slot - 1, &block->parent);
    bft_send(b, 1u << from, &m);
}

/* Adds a log entry to the answer, and returns false if that is full. A forward answer starts at the
 * last block that has its own proof. If no block has, the answer is only the proof of a later
 * block, and the member fetches backwards from there. */
static bool add_entry(struct bft_fetched *answer, const struct bft_fetched *entry, bool backwards)
{
    if (!backwards && answer->blocks_count == 0) {
        answer->has_proof = true;
        answer->proof = entry->proof;
        if (entry->proof.certificate.ref.slot != entry->blocks[0].ref.slot)
            return true;
    }
    if (!append(answer, &entry->blocks[0]))
        return false;
    (void)blob_ref(entry->blocks[0].body);
    return true;
}

struct blob *bft_fetch_answer(const struct bft_key_set *t, struct arena *scratch,
                              const struct slice *entries, uint32_t count, bool backwards)
{
    struct bft_message m, entry;
    struct blob *answer = NULL;
    bool more = true;

    begin_answer(&m);
    for (uint32_t i = count; more && i-- > 0;) {
        if (!bft_decode(t, scratch, entries[i], &entry))
            break;
        more = entry.kind == BFT_MESSAGE_FETCHED && entry.fetched.blocks_count == 1 &&
               entry.fetched.has_proof && add_entry(&m.fetched, &entry.fetched, backwards);
        bft_message_release(&entry);
    }
    if (m.fetched.blocks_count > 0 || m.fetched.has_proof)
        answer = bft_encode(scratch, &m);
    bft_message_release(&m);
    return answer;
}

void bft_take_entries(struct bft *b, const struct bft_event *e)
{
    struct blob *answer;

    CHECK(e->member < BFT_MEMBERS && b->peers[e->member].reading);
    b->peers[e->member].reading = false;
    answer = bft_fetch_answer(&b->key_set, &b->scratch, e->entries, e->entries_count,
                              b->peers[e->member].read_backwards);
    if (answer != NULL)
        bft_send_bytes(b, 1u << e->member, answer);
    blob_unref(answer);
}
