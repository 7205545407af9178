/* check_stall.h - the leader stays if no other would do better, and only then (C25 to C27).
 *
 * The checks look at the simulated disks and links, and not at what the leader thinks of them. */
#ifndef TESTS_SIM_CHECK_STALL_H
#define TESTS_SIM_CHECK_STALL_H

#include <stdbool.h>

struct sim;
struct server;

/* At each tick: a leader whose log stands still does not lead on beside a sound majority. */
void check_stall(struct sim *s, const struct server *n);
/* `n` has stopped serving without a hand-over. If only disks are slow, a majority of the others'
 * must not be, and most disks must not have hung within the last minute. */
void check_stays(struct sim *s, const struct server *n);
/* `n` has begun a hand-over. If only disks are slow, those of a majority must not be. */
void check_hand_over(struct sim *s, const struct server *n);
/* True while ST3 may keep a leader whose disk hangs for good. It cannot read its log for a lagging
 * follower, so the cell may make no progress (C26). */
bool stall_excuses_waiting(const struct sim *s);
/* Another leads now. Where nothing is wrong, that does not go on and on. */
void check_successor(struct sim *s);

#endif
