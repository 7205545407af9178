/* check_past.h - reads of the past, compared with the model, which has a full copy of the tree at
 * every revision.
 *
 * The slot that a state has applied decides which reads it gets. So all members get the same reads
 * at one slot, and must give the same answers. The reads cost a member no work and no time. */
#ifndef TESTS_SIM_CHECK_PAST_H
#define TESTS_SIM_CHECK_PAST_H

#include <stdbool.h>
#include <stdint.h>

struct server;
struct state;

enum { PAST_ANSWERS_KEPT = 256 };

/* A hash of what the first member at a slot has answered. */
struct past_answers {
    uint64_t slot, hash;
    uint32_t member;
};

/* Reads the past of a member that has just reached a slot. Unless `always`, it skips most slots. */
void check_past(struct server *n, bool always);
/* Reads the past of a new epoch, which began from the state of `n` after a chosen slot. */
void check_past_restored(struct server *n, const struct state *state, uint64_t slot);

#endif
