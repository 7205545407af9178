/* seal.h - the checksum over every byte of a backup file, except the eight that store it. The
 * server writes it, and the client checks it while it downloads (docs/internals/storage-format.md).
 */
#ifndef COORD_BASE_SEAL_H
#define COORD_BASE_SEAL_H

#include "libcoord/base/bytes.h"

enum { SEAL_PAGE_BYTES = 4096, SEAL_BYTES = 8, SEAL_OFFSET = 2 * SEAL_PAGE_BYTES - SEAL_BYTES };

/* Begins zeroed. */
struct seal {
    uint64_t computed, stored;
    uint64_t bytes; /* added so far */
};

/* Adds the next part of the file. All parts but the last are whole pages. */
void seal_add(struct seal *s, struct slice part);
bool seal_matches(const struct seal *s);

#endif
