/* process.h - signals and exit codes of child processes. Needs only libc; coordctl uses it too. */
#ifndef LIBCOORD_PROCESS_H
#define LIBCOORD_PROCESS_H

#include <signal.h>
#include <spawn.h>
#include <stdbool.h>

/* Codes that shells use. */
enum { CODE_NOT_EXECUTABLE = 126, CODE_NOT_FOUND = 127, CODE_SIGNAL = 128 };

/* Converts a status of waitpid to the exit code that a shell would report. */
int child_code(int status);
/* Returns an exited child among those that waitid selects; 0 if all run, and -1 without any. */
pid_t child_peek(int id_type, pid_t id);
enum { REAPED_MAX = 4096 }; /* so that a flood of orphans cannot hold up child_reap_others */
/* Reaps up to REAPED_MAX exited children. Stops when there is none, or `kept` is the next. */
void child_reap_others(pid_t kept);

enum { PID_LEVELS_MAX = 33 }; /* Linux has the root PID namespace and up to 32 nested levels */
/* Inside a contained command, /proc belongs to an outer PID namespace, so its pids are not those
 * of getpid and kill. Lists a process's pids from that namespace inwards, and returns their count:
 * 0 if /proc does not tell. */
size_t pids_read(const char *status_name, pid_t ret[PID_LEVELS_MAX]);
/* Returns the pid that a process listed in /proc has `depth` namespaces further in, or 0 if it has
 * none there. */
pid_t pid_at_depth(pid_t listed, size_t depth);

/* The signals that this process ignores now. */
void signals_get_ignored(sigset_t *ret);
/* Adds the signals that are forwarded to a command, except the ignored ones. */
void signals_add_forwarded(sigset_t *set, const sigset_t *ignored);
/* For POSIX_SPAWN_SETSIGDEF: resets every signal except the ignored ones. */
void signals_reset_at_spawn(posix_spawnattr_t *attributes, const sigset_t *ignored);

/* A guardian or witness acts on its arguments, so it checks them with these functions. */
int descriptor_of(const char *text); /* -1 if it is no number */
bool is_set_id(void);                /* AT_SECURE is set, or the real and effective IDs differ */
/* Returns whether `fd` is above 2 and is a pipe that this user owns. It is always false in a set-ID
 * program. */
bool is_own_pipe(int fd);
_Noreturn void refuse_internal_use(const char *argument);

#endif
