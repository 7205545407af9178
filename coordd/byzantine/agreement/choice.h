/* choice.h - chooses the parent of a new view's opening block (rule 8 of README.md).
 *
 * With at most two liars, the choice is or descends from every block that an earlier view can
 * decide. The leader and every voter compute it from the same CHANGEs. */
#ifndef COORD_BFT_CHOICE_H
#define COORD_BFT_CHOICE_H

#include "coordd/byzantine/agreement/signed.h"

/* The pointers are borrowed from the CHANGEs. */
struct bft_choice {
    const struct bft_ref *block;
    /* The first `tail_count` blocks of this CHANGE's tail lead to `block`. */
    const struct bft_change *source;
    uint32_t tail_count;
    const struct bft_block *rivals[2]; /* two blocks for one slot, or NULL */
};

/* Chooses the block from `changes`, which has each member's verified CHANGE for one view, or NULL.
 * Returns false if another CHANGE is needed; only ret->rivals is valid then. */
bool bft_choose(const struct bft_change *const changes[BFT_MEMBERS], struct bft_choice *ret);

#endif
