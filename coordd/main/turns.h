/* turns.h - which cells get a step in one round of the network thread.
 *
 * A cell's step is bounded by its own budget, but 32 such steps would outlast a lease. So a round
 * has one time slice for the cells whose last step was short, and one for the others. Within each
 * group the cells take turns, and at least one gets its step. The busy cells therefore add at most
 * one slice and one step to a round, however many they are. */
#ifndef COORD_MAIN_TURNS_H
#define COORD_MAIN_TURNS_H

#include <stdbool.h>
#include <stdint.h>

enum { TURNS_CELLS_MAX = 32, TURNS_SLICE_MS = 5, TURNS_SHORT_MS = 1 };

/* The state of the turns. It begins zeroed. */
struct turns {
    uint32_t busy;    /* a bit for each cell whose last step was long */
    uint32_t next[2]; /* the cell that comes first among the quiet and among the busy ones */
    bool is_behind;   /* the last round left cells out, so the next must not wait for input */
};

/* Does the cell's work, if it has any, and returns the time of its end. */
typedef int64_t turns_step(void *context, uint32_t cell, int64_t now_ns);

/* Runs one round, and returns the time of its end. */
int64_t turns_round(struct turns *t, uint32_t count, int64_t now_ns, turns_step *step,
                    void *context);

#endif
