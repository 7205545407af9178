/* transient.h - nodes that exist only for their locks.
 *
 * A transient node goes with the last lock at or below it. If it has content or children then, it
 * becomes permanent, so that no later write makes it vanish.
 *
 * command_settle_lock removes the node whose lock ends. Its ancestors go at the end of the command,
 * in the same revision, so that a transaction has nothing more to undo.
 *
 * Invariant: between commands, every transient node is in use. */
#ifndef COORD_STATE_TRANSIENT_H
#define COORD_STATE_TRANSIENT_H

#include "coordd/state/step.h"

/* A lock at or below it is held, waited for or delayed. */
bool transient_is_in_use(const struct state *s, const struct node *node);
/* It is transient, and has no lock, content or child. */
bool transient_is_spent(const struct node *node);
/* The lock is about to be freed. */
void transient_note_unlocked(struct state *s, const struct lock *lock);
/* Restores the invariant. step NULL: in the present revision, and without events. */
void transient_sweep(struct state *s, struct step *step);

#endif
