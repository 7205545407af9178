/* command.h - what each command does.
 *
 * In order of judgement: is the session there and the number new (command.c); is
 * the command well-formed and within the limits (command_check); then the
 * handler: its guard (a sequencer), the node and its instance, generations,
 * locks, quotas. The first that does not hold is the answer, and nothing changed. */
#ifndef COORD_STATE_COMMAND_H
#define COORD_STATE_COMMAND_H

#include "coordd/state/command_table.h"
#include "coordd/state/step.h"

/* One command of a batch, with all that it answers. */
void command_apply(struct state *s, struct state_output *out, const Coord__V1__Command *command,
                   uint32_t index);

/* Why a command is refused; all 0 at first. */
struct refusal {
    const char *why; /* a constant that names the argument */
    uint32_t part;   /* of a transaction, from 1, checks first; 0: it is the whole */
};
/* Well-formed, and within `limits`: the cell's when applied, the hard ones
 * before ordering. */
MUST_USE enum err command_check(const Coord__V1__Command *command, const struct limits *limits,
                                struct refusal *refusal);

/* May the node be created with its ancestors, if it is missing? */
MUST_USE enum err command_judge_node(struct step *step, const char *path, size_t content_bytes);
/* Returns the node. What is missing of its path is created, empty. */
struct node *command_make_node(struct step *step, const char *path, bool transient);

/* After lock_leave: lets in who is next, with events and answers; the lock may go, and a
 * transient node with it. */
void command_settle_lock(struct step *step, struct lock *lock, bool content_changed);
/* The session leaves all lines and gives up all locks, in the order of its
 * acquires; none of them can be granted to it. died: with their delays. */
void command_leave_locks(struct step *step, struct session *session, bool died);
void command_leave_lines(struct step *step, struct session *session);
/* Marks the session as killed, and records who did that to its grants. */
void command_mark_killed(struct step *step, struct session *session);
/* Ends one grant as the death of its holder would. */
void command_expire_grant(struct step *step, struct claim *holder);
/* The answer says which part of the transaction did not hold. */
void command_transaction_failed(struct step *step, uint32_t part);

/* ERR_PERMISSION if the access lists deny any part of the command, which passed command_check. */
MUST_USE enum err command_authorize(struct step *step);

/* Frees the session with its locks and ephemeral nodes. */
void command_close_session(struct step *step, struct session *session,
                           enum state_session_change how);

/* Ends a kept lock by force, at once: it has no client that could confirm. */
void command_break_kept(struct step *step, struct session *session);

#endif
