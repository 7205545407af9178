/* leader.h - the value of an election's leader.
 *
 * A candidate is a claim whose grant sets the node's content. While it holds the lock, the content
 * is its value, also if somebody has written the node again, because clients take it for that. The
 * content under any other lock is a setting, which no end of a lock changes.
 *
 * Invariant LV1: no value outlasts a leadership that a command of STATE_VALUES_END_LEVEL or a new
 * epoch has ended. */
#ifndef COORD_STATE_LEADER_H
#define COORD_STATE_LEADER_H

#include "coordd/state/lock.h"

/* What a listing says about the claim. */
Coord__V1__Candidacy leader_candidacy(const struct state *s, const struct claim *claim);
/* What a Stat says about the holder of an exclusive lock. */
Coord__V1__Candidacy leader_holder_candidacy(const struct state *s, const struct lock *lock);
/* True if the claim is a candidate that holds its lock, and the node has content. */
bool leader_has_value(const struct claim *claim);
/* True if the lock, which may be NULL, has such a holder. */
bool leader_has_value_in(const struct lock *lock);
/* Writes the leader's node, with the leader as the author. */
void leader_set_value(struct state *s, const struct claim *leader, struct slice value,
                      uint64_t revision);
/* Empties the leader's node. Call it just before the claim leaves. */
void leader_clear_value(struct state *s, const struct claim *leader, uint64_t revision);

#endif
