/* removed.h - the addresses of the machines that a cell has removed, and the file that keeps them.
 *
 * The member list forgets a removed member, but its machine can come back with an epoch of its own
 * (rule/epoch.h). Each server notes the removals that it sees, and learns the others from its
 * peers. An address is forgotten when the cell lists it again. */
#ifndef COORD_SEATS_REMOVED_H
#define COORD_SEATS_REMOVED_H

#include "coordd/contract/cell_config.h"

enum { REMOVED_MAX = 64 }; /* a further address replaces the oldest */

struct removed {
    char addresses[REMOVED_MAX][CELL_ADDRESS_BYTES_MAX + 1]; /* the oldest first */
    uint32_t count;
    uint64_t saved_hash; /* of what the file has */
};

bool removed_has(const struct removed *r, const char *address);
/* Ignores a text that is no address. */
void removed_add(struct removed *r, const char *address);
/* Adds the servers that were in `before`, and are not in `now`. */
void removed_note_change(struct removed *r, const struct cell_config *before,
                         const struct cell_config *now);
void removed_forget_listed(struct removed *r, const struct cell_config *list);
bool removed_is_saved(const struct removed *r);
/* These two block on the disk. A missing file is an empty list, and a failed write is logged. */
void removed_read(struct removed *r, const char *dir);
void removed_write(struct removed *r, const char *dir);

#endif
