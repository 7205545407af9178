/* coord/command.h - commands that run under a lock.
 * <coord/coord.h> includes this header and states the conventions. */
#include <coord/coord.h> /* before the guard, because the headers that it includes need this one */

#ifndef COORD_COMMAND_H
#define COORD_COMMAND_H

#ifdef __cplusplus
extern "C" {
#endif

/* ---- commands under a lock ---- */

/* A program that starts commands calls this first in main. Each command gets a guardian process,
 * which is the same program with the first argument "--guard"; there this function does not
 * return. It exits with 126 and runs nothing if the program is set-user-ID, or has not inherited a
 * pipe of its own user above descriptor 2. The same holds for a session's witness, whose first
 * argument is "--coord-witness". */
COORD_API void coord_guardian_main(int argc, char **argv);

typedef struct coord_command coord_command;
typedef struct coord_command_options {
    size_t size;
    bool contain;    /* use a PID namespace, if possible: all descendants end with the command */
    bool foreground; /* give the terminal to the command, if this process has it */
    /* For a program without other children: it becomes a subreaper, and the library reaps all its
     * children. If the guardian is killed, nested commands and other sessions are then waited for
     * as well, also those that the guardian had not seen yet. */
    bool reaps;
    bool ignores_sigchld; /* the command ignores SIGCHLD; it inherits other ignored signals */
    uint64_t flags;       /* COORD_COMMAND_NO_DAEMONS, COORD_COMMAND_SERVICE or 0 */
} coord_command_options;
enum { COORD_COMMAND_NO_DAEMONS = 1 }; /* all descendants end when the command exits */
/* The same, but after TERM the command's process group may take as long as the command itself, as
 * under `coordctl elect`. That suits a service behind a start script. */
enum { COORD_COMMAND_SERVICE = 2 };
#define COORD_COMMAND_OPTIONS_INIT                                   \
    {                                                                \
        sizeof(coord_command_options), false, false, false, false, 0 \
    }

typedef enum coord_command_cause {
    COORD_COMMAND_EXITED = 0,    /* it ended while the lock was held */
    COORD_COMMAND_LEASE_LOW = 1, /* the lease was not renewed in time, or the guardian died */
    COORD_COMMAND_REVOKED = 2,
    COORD_COMMAND_SESSION_KILLED = 3,
    COORD_COMMAND_RELEASED = 4, /* the application closed the command, or gave up the lock */
} coord_command_cause;
typedef struct coord_command_end {
    size_t size; /* set by the library */
    coord_command_cause cause;
    int code;         /* the exit code, or 128 + N after signal N */
    int start_error;  /* an errno if it could not be executed; `code` is then 126 or 127 */
    bool uncontained; /* `contain` was set, but no PID namespace was available */
    bool was_told;    /* it got TERM, INT, HUP or QUIT through the library, or Ctrl-C. */
    bool left_work;   /* processes of its job outlived it, and were ended. */
    bool had_ctrl_c;  /* it had the terminal, and got Ctrl-C there. */
} coord_command_end;

/* Runs a command under a lock: it and its descendants are dead before another client gets the lock,
 * even if this process is killed, stopped or cut off. The rules are those of `coordctl lock`. If
 * the command exits with 0, its background work is awaited, and otherwise it is ended. A daemon is
 * spared: a process in another Unix session whose launcher has ended by itself under the lock. The
 * command has COORD_LOCK_TOKEN, COORD_LOCK_SEQUENCER and COORD_LOCK_PATH in its environment, and
 * COORD_LOCK_SEQUENCERS with a line for each path of coord_lock_acquire_all. Does not wait for the
 * cell; uses one thread.
 * @lock     close the command before releasing the lock or closing the session;
 *           otherwise it is killed, but possibly after the next grant.
 * @argv     ends with NULL; argv[0] is searched in PATH.
 * @options  NULL for the defaults.
 * Returns COORD_OK, COORD_ERR_NOT_HELD, COORD_ERR_JEOPARDY (too little of the lease is left),
 * COORD_ERR_UNAVAILABLE (no process could be created), COORD_ERR_UNSUPPORTED (see
 * coord_guardian_main) or COORD_ERR_INVALID. */
COORD_API COORD_MUST_USE coord_error coord_command_start(const coord_lock *lock, char *const *argv,
                                                         const coord_command_options *options,
                                                         coord_command **ret_command);
/* Waits until the command and its descendants are dead. After COORD_ERR_TIMEOUT or
 * COORD_ERR_CANCELLED, the command keeps running. */
COORD_API COORD_MUST_USE coord_error coord_command_wait(coord_command *command, int64_t deadline_ms,
                                                        coord_command_end *ret_end);
/* Sends a signal to the command's process group, unless it has ended. Does not block. */
COORD_API void coord_command_signal(coord_command *command, int signal_number);
/* Returns the pid of a process of the command that had to end but may not be signalled, or 0 if
 * there was none. Such a process runs as another user. The command has not ended while it lives. */
COORD_API int coord_command_survivor(const coord_command *command);
/* Returns the pid of a background process that is or was awaited after the command's exit, or 0 if
 * there was none.
 * @ret_name  gets its name, borrowed until coord_command_close; may be NULL. */
COORD_API int coord_command_awaited(const coord_command *command, const char **ret_name);
enum { COORD_KILLED_SESSIONS_MAX = 1024 }; /* further ones are killed, but not listed */
/* Returns the id of a Unix session, other than the command's own, that was killed with the command.
 * Returns 0 after the last one, and until the command has ended.
 * @index     counts from 0.
 * @ret_name  gets the name of one of its processes, borrowed until coord_command_close; may be
 * NULL. */
COORD_API int coord_command_killed_session(const coord_command *command, size_t index,
                                           const char **ret_name);
/* Frees the command. If it still runs, kills it and blocks until it is dead. */
COORD_API void coord_command_close(coord_command *command);

#ifdef __cplusplus
}
#endif
#endif
