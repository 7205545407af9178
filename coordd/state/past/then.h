/* then.h - what the history knows about one path at one moment. */
#ifndef COORD_STATE_THEN_H
#define COORD_STATE_THEN_H

#include "coordd/state/past/reading.h"
/* The cell's revision was at least `low` and at most `high`. time_ms is 0 if a revision was asked
 * for. No index of times is needed: the neighbouring entries and the nodes' own times bound it. */

struct moment {
    uint64_t low, high, time_ms;
};

/* Returns ERR_FORGOTTEN if nothing is known about the moment, or ERR_INVALID. Sets r->why then. */
MUST_USE enum err moment_find(struct past_reading *r, const Coord__V1__Moment *asked,
                              struct moment *ret_moment);

struct then {
    bool existed;
    bool has_value;    /* the value of `source`, or else of the present node, is the one of then */
    bool has_children; /* no deletion of a child of that time is missing */
    const struct version *source; /* the first later change of that node; NULL: none is recorded */
};

/* Looks at a path, given its present node and its trail. Either may be NULL. */
struct then then_look(struct past_reading *r, const struct node *node, const struct trail *t,
                      struct moment m);
/* True if it is certain that a path did not exist, given that then_look has not found it. */
bool then_was_absent(struct past_reading *r, struct slice path, struct moment m);

#endif
