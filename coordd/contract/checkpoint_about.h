/* checkpoint_about.h - what a checkpoint says of itself, in bytes.
 *
 *   version (4), encoding (4), slot (8), hash (16), members: length (4) and bytes, copied (8)
 *   (of a wrong state: wrong_at (8), trusted_mask (4))
 *   barrier (8)
 *
 * Little-endian. Programs of the first release read the first line, and refuse a checkpoint
 * that has anything behind it there. So the rest is stored and sent apart from it, where they
 * do not look: checkpoint_about_first() tells where it begins. A later program may put more
 * behind it; this one passes over that. Pure. */
#ifndef COORD_CONTRACT_CHECKPOINT_ABOUT_H
#define COORD_CONTRACT_CHECKPOINT_ABOUT_H

#include "libcoord/base/bytes.h"

struct checkpoint_about {
    uint64_t slot;
    uint32_t encoding; /* STATE_ENCODING of who made the hash; 0: it did not say */
    uint64_t hash[2];
    struct slice membership; /* borrowed */
    /* Up to this slot it came from another member, and was not compared since; 0: it is
     * the member's own, or it did not say. */
    uint64_t copied;
    /* The state is not to be used: the entry behind which it was found to be wrong, 0: it is
     * not known to be; and who had the right one, by place in the configuration. */
    uint64_t wrong_at;
    uint32_t trusted_mask;
    uint64_t barrier; /* paxos_barrier() there; 0: it did not say */
};

struct blob *checkpoint_write_about(const struct checkpoint_about *about);
/* False if it is damaged. */
bool checkpoint_read_about(struct slice bytes, struct checkpoint_about *ret);
/* How long the part is that every program reads. */
size_t checkpoint_about_first(struct slice bytes);

#endif
