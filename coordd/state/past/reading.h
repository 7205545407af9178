/* reading.h - the reads of the history (versions.h).
 *
 * A page ends after a bounded amount of work. It depends only on the state, so every server gives
 * the same one.
 *
 * Invariants:
 *   HI8  A read of the past equals a copy that was taken then, or names what is missing.
 *   HI9  A value is shown only to somebody who may read it now, and could just before it was
 *        replaced. */
#ifndef COORD_STATE_PAST_READING_H
#define COORD_STATE_PAST_READING_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/state/past/trails.h"
#include "libcoord/base/arena.h"
#include "libcoord/base/err.h"

enum {
    PAST_PAGE_CHANGES_MAX = 8192,
    PAST_PAGE_NODES_MAX = 16384,
    PAST_PAGE_BYTES_MAX = 1024 * 1024, /* a page ends behind the item that reaches it */
    PAST_PAGE_STEPS_MAX = 128 * 1024,  /* likewise; a step looks at one entry or node */
};

/* One read. Its answer borrows from the arena and the state. */
struct past_reading {
    const struct state *state;
    const char *principal; /* NULL: it may read everything */
    struct arena *arena;
    uint32_t values_below; /* as in coord.v1.ListChanges */
    uint64_t steps, bytes; /* so far */
    const char *why;       /* of a refusal */
};

/* The paths of these requests have passed path_check. */
Coord__V1__ChangePage *change_page(struct past_reading *r, const Coord__V1__ListChanges *asked);
MUST_USE enum err past_page(struct past_reading *r, const Coord__V1__GetPast *asked,
                            Coord__V1__PastPage **ret_page);
Coord__V1__HistoryLimits *past_limits(struct past_reading *r);

/* ---- for the two kinds of pages (reading.c) ---- */

bool past_page_is_full(const struct past_reading *r);
bool past_reads_now(const struct past_reading *r, struct slice path);
/* True if the principal could read the entry's path just before the change. */
bool past_read_then(struct past_reading *r, const struct version *v);

/* Each of these builds a part of the answer, and counts its bytes. */
char *past_text(struct past_reading *r, struct slice text);
Coord__V1__Moment *past_moment(struct past_reading *r, uint64_t revision, uint64_t time_ms);
/* Returns when recording began, or NULL while the history is off. */
Coord__V1__Moment *past_since(struct past_reading *r);
Coord__V1__PastValue *past_no_value(struct past_reading *r, Coord__V1__PastValue__State state);
Coord__V1__PastValue *past_value(struct past_reading *r, struct slice data, bool of_leader);
Coord__V1__PastValue *past_value_of_node(struct past_reading *r, const struct node *node);
Coord__V1__PastValue *past_value_of_entry(struct past_reading *r, const struct version *v);

#endif
