/* positions.h - loads the replica's table for rollback detection, and saves it on a thread of its
 * own. A newer table replaces one that is not saved yet. No vote or answer waits for the save.
 *
 * The file is renewed (positions_file.h) at the start, at the stop, and while the log grows. So
 * earlier files that are put back over it look like a copy. A copy's file is not renewed before the
 * first save, because that would make it an original. */
#ifndef COORD_HOST_POSITIONS_H
#define COORD_HOST_POSITIONS_H

#include "coordd/storage/store.h"

struct positions;

/* Loads the table with positions_file_open, and starts the thread that saves it. */
MUST_USE enum store_result positions_open(const char *directory, uint64_t incarnation,
                                          struct buffer *table, bool *ret_copied,
                                          struct positions **ret, char *why, size_t why_bytes);
/* Gives the thread a copy of the table to save, as EFFECT_SAVE_POSITIONS asks. From then on the
 * table alone says whether the directory is a copy. */
void positions_save(struct positions *p, struct slice table);
/* Tells the thread that the log has been written. Accepts NULL. */
void positions_note_write(struct positions *p);
/* Waits until the thread has written and synced the last table, and frees `p`. A failure only
 * causes a warning. Accepts NULL. */
void positions_close(struct positions *p);

#endif
