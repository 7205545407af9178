/* pool.c - the undecided blocks that a member holds.
 *
 * A block stays until a decision makes it obsolete, even on a branch that the member has left: its
 * vote may be part of a certificate, and then others fetch the block from it. */
#include "coordd/byzantine/agreement/core.h"

const struct bft_block *bft_pool_find(const struct bft *b, uint64_t slot,
                                      const struct bft_hash *hash)
{
    for (uint32_t i = b->pool_count; i-- > 0;) {
        const struct bft_block *block = &b->pool[i].block;

        if (block->ref.slot == slot && bft_same_hash(&block->ref.block, hash))
            return block;
    }
    return NULL;
}

bool bft_pool_add(struct bft *b, const struct bft_block *block, bool decided)
{
    if (bft_pool_find(b, block->ref.slot, &block->ref.block) != NULL)
        return true;
    if (b->pool_count >= (decided ? BFT_BLOCKS_MAX : BFT_BLOCKS_MAX - BFT_CHAIN_MAX))
        return false;
    b->pool[b->pool_count++] = (struct bft_pooled){.block = *block};
    (void)blob_ref(block->body);
    return true;
}

static bool is_block(const struct bft_block *block, uint64_t slot, const struct bft_hash *hash)
{
    return block->body != NULL && block->ref.slot == slot && bft_same_hash(&block->ref.block, hash);
}

/* Returns the block from the pool, or NULL. It also finds a proposal that the member has not voted
 * for, and adds that to the pool. */
static const struct bft_block *obtain(struct bft *b, uint64_t slot, const struct bft_hash *hash,
                                      bool decided)
{
    const struct bft_block *block = bft_pool_find(b, slot, hash);

    if (block != NULL)
        return block;
    block = is_block(&b->opening, slot, hash) ? &b->opening : &b->proposals[slot % BFT_WINDOW];
    return is_block(block, slot, hash) && bft_pool_add(b, block, decided) ? block : NULL;
}

enum bft_chain bft_pool_walk(struct bft *b, uint64_t slot, struct bft_hash hash, bool decided,
                             struct bft_fetch *ret_want)
{
    const struct bft_ref *base = &b->record.decided;

    for (; slot > base->slot; slot--) {
        const struct bft_block *block = obtain(b, slot, &hash, decided);

        if (block == NULL) {
            *ret_want = (struct bft_fetch){.slot = slot, .block = hash, .decided = decided};
            return BFT_CHAIN_LACKING;
        }
        hash = block->parent;
    }
    return slot == base->slot && bft_same_hash(&hash, &base->block) ? BFT_CHAIN_WHOLE
                                                                    : BFT_CHAIN_FOREIGN;
}

void bft_pool_prune(struct bft *b)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < b->pool_count; i++) {
        if (bft_is_obsolete(&b->pool[i].block.ref, &b->record.decided))
            blob_unref(b->pool[i].block.body);
        else
            b->pool[kept++] = b->pool[i];
    }
    b->pool_count = kept;
    for (uint32_t i = 0; i < BFT_WINDOW; i++) {
        struct bft_block *block = &b->proposals[i];

        if (block->body != NULL && bft_is_obsolete(&block->ref, &b->record.decided)) {
            blob_unref(block->body);
            block->body = NULL;
        }
    }
}
