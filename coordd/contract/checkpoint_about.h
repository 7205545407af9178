/* checkpoint_about.h - the encoding of a checkpoint's metadata.
 *
 *   version (4), encoding (4), slot (8), hash (16), members: length (4) and bytes, copied (8)
 *   (of a wrong state: wrong_at (8), trusted_mask (4))
 *   barrier (8)
 *
 * All numbers are little-endian. The first format of a checkpoint has no room for more
 * metadata. So the fields from `barrier` on are stored and sent separately, and
 * checkpoint_about_first() returns their offset. A later program may append fields, which this one
 * ignores. Pure. */
#ifndef COORD_CONTRACT_CHECKPOINT_ABOUT_H
#define COORD_CONTRACT_CHECKPOINT_ABOUT_H

#include "libcoord/base/bytes.h"

struct checkpoint_about {
    uint64_t slot;
    uint32_t encoding; /* STATE_ENCODING of the program that made the hash; 0: not recorded */
    uint64_t hash[2];
    struct slice membership; /* borrowed */
    /* The slot at which the state was copied from another member, until a comparison at a later
     * slot confirms it. 0: the state is no unconfirmed copy, or the field was not recorded. */
    uint64_t copied;
    /* If wrong_at is not 0, the state must not be used: the comparison at that slot found it wrong.
     * trusted_mask then has the places of the members with the correct state. */
    uint64_t wrong_at;
    uint32_t trusted_mask;
    uint64_t barrier; /* paxos_barrier() at `slot`; 0: not recorded */
};

struct blob *checkpoint_write_about(const struct checkpoint_about *about);
/* Decodes the metadata. Returns false if it is malformed or has an unknown version. */
bool checkpoint_read_about(struct slice bytes, struct checkpoint_about *ret);
/* Returns the length of the metadata's first part, which ends before `barrier`. */
size_t checkpoint_about_first(struct slice bytes);

#endif
