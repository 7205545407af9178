/* positions.h - loads the replica's table for rollback detection, and saves it on a thread of its
 * own. A newer table replaces one that is not saved yet. No vote or answer waits for the save. */
#ifndef COORD_HOST_POSITIONS_H
#define COORD_HOST_POSITIONS_H

#include "coordd/storage/store.h"

struct positions;

/* Loads the table with positions_file_open, and starts the thread that saves it. */
MUST_USE enum store_result positions_open(const char *directory, uint64_t incarnation,
                                          struct buffer *table, bool *ret_copied,
                                          struct positions **ret, char *why, size_t why_bytes);
/* True if the server that last wrote the file had left it marked as in use, as a crash does. */
/* Gives the thread a copy of the table to save, as EFFECT_SAVE_POSITIONS asks. */
void positions_save(struct positions *p, struct slice table);
/* Waits until the thread has written and synced the last table, and frees `p`. A failure only
 * causes a warning. Accepts NULL. */
void positions_close(struct positions *p);

#endif
