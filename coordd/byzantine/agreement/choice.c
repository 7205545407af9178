/* choice.c - see choice.h.
 *
 * A line is the chain of blocks in one CHANGE, and H is the highest certificate in the CHANGEs. If
 * four COMMITs decided a block, an honest sender of any four CHANGEs has a certificate at least as
 * high, so H covers that block. Five votes leave the block in every honest line. Two liars can hide
 * it only with a contradiction, which exposes the old leader. Without that leader, three of four
 * lines are honest. */
#include "coordd/byzantine/agreement/choice.h"

enum { HONEST_LINES = 3 }; /* without a lying leader, three of the four lines are honest */

/* The lines that pass through one block. */
struct lines {
    const struct bft_change *of[BFT_MEMBERS]; /* NULL: that member's line misses the block */
};

static const struct bft_block *block_at(const struct bft_change *c, uint64_t slot)
{
    if (c == NULL || slot <= c->high.ref.slot || slot > c->high.ref.slot + c->tail_count)
        return NULL;
    return &c->tail[slot - c->high.ref.slot - 1];
}

static bool passes(const struct bft_change *c, const struct bft_ref *ref)
{
    const struct bft_block *block = block_at(c, ref->slot);

    return c != NULL && bft_same_ref(block != NULL ? &block->ref : &c->high.ref, ref);
}

/* Drops the lines that do not pass through `ref`. Returns how many are left. */
static uint32_t narrow(struct lines *l, const struct bft_ref *ref)
{
    uint32_t count = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if (passes(l->of[m], ref))
            count++;
        else
            l->of[m] = NULL;
    }
    return count;
}

/* Chooses H, the highest certificate, and keeps the lines through it. */
static bool start(struct lines *l, struct bft_choice *choice)
{
    const struct bft_change *best = NULL;
    uint32_t count = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct bft_change *c = l->of[m];

        count += c != NULL;
        if (c != NULL && (best == NULL || bft_outranks(&c->high.ref, &best->high.ref)))
            best = c;
    }
    if (count < BFT_QUORUM)
        return false;
    choice->block = &best->high.ref;
    choice->source = best;
    choice->tail_count = 0;
    (void)narrow(l, choice->block);
    return true;
}

static bool find_rivals(const struct lines *l, struct bft_choice *choice)
{
    for (uint64_t slot = choice->block->slot + 1; slot <= choice->block->slot + BFT_TAIL_MAX;
         slot++) {
        const struct bft_block *seen = NULL;

        for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
            const struct bft_block *block = block_at(l->of[m], slot);

            if (seen != NULL && block != NULL && !bft_same_ref(&seen->ref, &block->ref)) {
                choice->rivals[0] = seen;
                choice->rivals[1] = block;
                return true;
            }
            seen = seen != NULL ? seen : block;
        }
    }
    return false;
}

/* Moves the choice to a child that at least `lines_min` lines contain. Returns false if there is
 * none. */
static bool descend(struct lines *l, uint32_t lines_min, struct bft_choice *choice)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct bft_block *child = block_at(l->of[m], choice->block->slot + 1);
        struct lines through = *l;

        if (child != NULL && narrow(&through, &child->ref) >= lines_min) {
            choice->block = &child->ref;
            choice->source = l->of[m];
            choice->tail_count = (uint32_t)(child - l->of[m]->tail) + 1;
            *l = through;
            return true;
        }
    }
    return false;
}

bool bft_choose(const struct bft_change *const changes[BFT_MEMBERS], struct bft_choice *ret)
{
    struct lines l;
    uint32_t lines_min = 1;

    *ret = (struct bft_choice){0};
    memcpy((void *)l.of, (const void *)changes, sizeof l.of);
    if (!start(&l, ret))
        return false;
    if (find_rivals(&l, ret)) {
        memcpy((void *)l.of, (const void *)changes, sizeof l.of);
        l.of[bft_leader_of(ret->block->view)] = NULL;
        if (!start(&l, ret))
            return false;
        if (find_rivals(&l, ret))
            lines_min = HONEST_LINES;
    }
    while (descend(&l, lines_min, ret))
        continue;
    return true;
}
