/* timeline.c - see timeline.h. */
#include "coordd/state/timeline.h"

#include <stdlib.h>

#include "libcoord/base/check.h"

void timeline_add(struct timeline *t, uint64_t after, uint64_t time_ms)
{
    /* The ring doubles at powers of two. */
    if ((t->count & (t->count - 1)) == 0 && t->count < TIMELINE_MARKS_MAX)
        t->ring = check_realloc(t->ring, (t->count == 0 ? 1 : 2 * t->count) * sizeof *t->ring);
    t->ring[t->count++ % TIMELINE_MARKS_MAX] = (struct timeline_mark){after, time_ms};
}

uint64_t timeline_find(const struct timeline *t, uint64_t revision)
{
    uint64_t time_ms = 0, low = t->count > TIMELINE_MARKS_MAX ? t->count - TIMELINE_MARKS_MAX : 0;
    for (uint64_t high = t->count; low < high;) {
        uint64_t middle = low + (high - low) / 2;
        const struct timeline_mark *mark = &t->ring[middle % TIMELINE_MARKS_MAX];
        if (mark->after < revision) {
            time_ms = mark->time_ms;
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return time_ms;
}

void timeline_release(struct timeline *t)
{
    free(t->ring);
    *t = (struct timeline){0};
}
