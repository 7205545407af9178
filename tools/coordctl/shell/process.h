/* process.h - the shell's signals and child processes.
 *
 * Signals and signals_wake make one descriptor readable, so that each wait is a poll. */
#ifndef COORDCTL_SHELL_PROCESS_H
#define COORDCTL_SHELL_PROCESS_H

#include <coord/coord.h>
#include <sys/types.h>

enum {
    EXIT_SIGNAL_BASE = 128,
    PROCESS_STOP_MS = 10000, /* between TERM and KILL */
};

/* Installs the handlers. Returns that descriptor, an eventfd, or -1. */
int process_catch_signals(bool interactive);
/* INT, TERM and HUP interrupt the calls of this session; NULL: none. */
void process_guard(coord_session *session);
/* The INT, TERM or HUP that has arrived, or 0. */
int process_interruption(void);
/* Returns whether the interruption was an INT, and then forgets it. */
bool process_take_cancel(void);
/* Each returns an occurrence once: an interruption that children did not get from the terminal,
 * and WINCH or CONT. */
int process_take_forward(void);
bool process_take_redraw(void);

struct launch {
    const char *program;
    const char *const *argv;
    int streams[3];  /* become descriptors 0 to 2 */
    bool background; /* in a process group of its own, out of the reach of Ctrl-C */
};
/* The child gets TERM if the shell dies. Both return -1 after a message. */
pid_t process_start(const struct launch *launch);
pid_t process_start_sh(const char *command, int input);
/* Signals a process and its descendants. A filter has no process group of its own, because it
 * shares the terminal with the command. */
void process_signal_tree(pid_t pid, int number);
/* Does not reap the child. */
bool process_is_running(pid_t pid);
/* Reaps the child if it has ended. */
bool process_has_ended(pid_t pid, int *ret_code);

#endif
