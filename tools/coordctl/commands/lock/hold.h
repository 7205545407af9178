/* hold.h - get something that is lost with the session, keep it while a command
 * runs or until we are told to end, and give it back.
 *
 * The promise: by the time another client can be granted it, the command has
 * been killed, also if this program was killed or stopped meanwhile (guardian.h), and
 * if it is taken from us by force: then we let go of it when the command has ended.
 * What was lost is never held again by the same run: a lease that ran low has
 * ended the command, even if it recovers. What this does not reach is told in
 * docs/reference/jobs.md. For that there is the sequencer.
 */
#ifndef COORDCTL_COMMANDS_LOCK_HOLD_H
#define COORDCTL_COMMANDS_LOCK_HOLD_H

#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/commands/lock/once.h"

/* A lock or a leadership. `self` is passed to each. */
struct holding {
    void *self;
    const char *path; /* for messages; of several locks, a list */
    coord_error (*acquire)(void *self, int64_t timeout_ms); /* blocks; in a thread of its own */
    const coord_lock *(*lock)(void *self);
    coord_error (*release)(void *self, int64_t deadline_ms);
    /* The path of the lock that it waits for, to be freed. NULL: that is always `path`. */
    char *(*obstacle)(void *self, int64_t deadline_ms);
    /* Sends the release and does not wait for it; may be NULL. */
    void (*begin_release)(void *self);
    bool checks_cell;  /* as hold_check_cell, but in the round trip of the acquire */
    bool is_election;  /* then the job ends with its command */
    struct once *once; /* borrowed; NULL unless the command is a scheduled job */
};

/* The whole life of it; the session is open, by cell_need_holding_session. Returns the
 * exit code. */
int hold_run(struct cell *cell, const struct arguments *a, const struct holding *holding);
/* Only the first part of hold_run. EXIT_DONE: it is held. */
int hold_acquire(struct cell *cell, const struct arguments *a, const struct holding *holding);
/* The rest of hold_run. */
int hold_keep(struct cell *cell, const struct arguments *a, const struct holding *holding);

/* What the command line says about the lock. */
coord_lock_options hold_options(const struct arguments *a);
/* Looks the path up, so that a silent cell fails at the deadline and not after the wait for the
 * lock. Returns the exit code. */
int hold_check_cell(const struct cell *cell, const struct arguments *a);

/* The messages of hold_run, for the shell. hold_not_acquired returns the exit code. */
void hold_say_who_holds(const struct cell *cell, const char *path);
int hold_not_acquired(const struct cell *cell, const char *path, coord_error error,
                      const char *detail, unsigned cause);
void hold_print(const struct arguments *a, const char *path, const coord_lock *lock);

#endif
