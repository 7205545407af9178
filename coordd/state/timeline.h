/* timeline.h - the times of the latest revisions, one mark for each batch that took any.
 *
 * The timeline exists only in memory. It is in no record and no hash, so no command may depend on
 * it. A zeroed struct is empty. A Byzantine state adds no marks. */
#ifndef COORD_STATE_TIMELINE_H
#define COORD_STATE_TIMELINE_H

#include <stdint.h>

enum { TIMELINE_MARKS_MAX = 1 << 16 }; /* further marks overwrite the oldest */

struct timeline_mark {
    uint64_t after, time_ms;
};

struct timeline {
    struct timeline_mark *ring; /* owned */
    uint64_t count;             /* the number of marks ever added */
};

/* Records `time_ms` as the time of the revisions above `after`, up to the next mark. `after` must
 * increase with each call. */
void timeline_add(struct timeline *t, uint64_t after, uint64_t time_ms);
/* Returns the time of the revision in ms, or 0 if it is unknown. */
uint64_t timeline_find(const struct timeline *t, uint64_t revision);
void timeline_release(struct timeline *t);

#endif
