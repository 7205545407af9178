/* transient.h - nodes that exist only for their locks.
 *
 * A transient node is removed with the last lock at or below it. If it has content or children
 * then, it becomes permanent, so that no later write makes it vanish.
 *
 * command_settle_lock removes the node whose lock ends. Its ancestors are removed at the end of the
 * command, in the same revision, so that a transaction has nothing more to undo.
 *
 * Invariant: between commands, every transient node is in use. */
#ifndef COORD_STATE_TRANSIENT_H
#define COORD_STATE_TRANSIENT_H

#include "coordd/state/step.h"

/* True if a lock at or below the node is held, waited for or delayed. */
bool transient_is_in_use(const struct state *s, const struct node *node);
/* True if the node is transient, and has no lock, content or child. */
bool transient_is_spent(const struct node *node);
/* Remembers the lock's path for transient_sweep, if its node or an ancestor is transient. Call it
 * just before the lock is freed. */
void transient_note_unlocked(struct state *s, const struct lock *lock);
/* Removes the transient nodes whose last lock has ended, or makes them permanent if they have
 * content or children. If `step` is NULL, it uses the current revision and emits no events. */
void transient_sweep(struct state *s, struct step *step);

#endif
