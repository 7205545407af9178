/* signals.h - signals as something to wait for, in the main thread.
 *
 * signals_hold() comes before any other thread is made, so that all of them
 * inherit the mask and nothing is ever interrupted. */
#ifndef COORDCTL_CLI_SIGNALS_H
#define COORDCTL_CLI_SIGNALS_H

#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Blocks INT, TERM, HUP and CHLD until signals_wait takes them. A signal that was ignored at
 * startup (nohup, `&` in a script) stays ignored. */
void signals_hold(void);
/* After signals_hold, if a command will be run: also blocks every signal that can be forwarded. */
void signals_hold_for_command(void);

/* Whether signals_hold was called. */
bool signals_are_held(void);
/* Whether the signal was ignored before signals_hold. */
bool signals_was_ignored(int number);
/* For POSIX_SPAWN_SETSIGDEF: resets every signal that was not ignored at startup. */
void signals_set_spawn_defaults(posix_spawnattr_t *attributes);

/* While the main thread is in calls that do not look for signals, and we have nothing to give
 * back yet: what asks us to end does so at once, with this code. Does nothing unless
 * signals_hold was called. */
void signals_end_with(int code);
/* They wait for signals_wait again; one that comes now ends us here or is taken there. */
void signals_end_no_more(void);

/* While no command runs. Returns INT, TERM or HUP, or 0 after a wake-up or timeout_ms (-1: no
 * timeout). Other signals have their default action, and exited children are reaped. */
int signals_wait(int64_t timeout_ms);
/* Like signals_wait, but it also returns QUIT, which signals_hold_for_command has blocked. */
int signals_wait_or_quit(int64_t timeout_ms);
/* Waits like signals_wait, but through all wake-ups. Returns whether INT, TERM or HUP has come. */
bool signals_end_within(int64_t ms);
/* While a command runs. Returns a signal to forward, or 0, also when a child has exited. */
int signals_wait_to_forward(int64_t timeout_ms);
/* Waits until `fd` is readable, a held signal is pending, or timeout_ms has passed. Returns whether
 * `fd` is readable. It takes no signal. */
bool signals_await_input(int fd, int64_t timeout_ms);

/* End the wait of the main thread, or its next one. From any thread; does nothing
 * unless signals_hold was called. */
void signals_wake(void);
/* For the shell, before there is a second thread: signals_wake writes to this eventfd instead. */
void signals_wake_through(int fd);

/* Notes an INT that was taken elsewhere than in this file, by its si_code and si_pid. It is safe in
 * a signal handler. */
void signals_note_interrupt(int code, pid_t sender);
/* Notes the end of a command. Unless its code is 130, it has handled each INT so far. `had_ctrl_c`
 * tells of a Ctrl-C that was hidden from us, because the command had the terminal. */
void signals_note_command_end(int code, bool had_ctrl_c);
/* The last step of the program. A shell stops its script only if it has got INT itself, and its
 * child has died of it. So this passes a hidden Ctrl-C on to our process group, and dies of INT.
 * It returns if there was no INT, or if our parent has sent it and so expects an exit code.
 * `was_handled` says that a command has chosen the exit code after the INT, and that code stands.
 */
void signals_pass_on_interrupt(bool was_handled);

/* Milliseconds of the lease clock. */
int64_t signals_now_ms(void);

/* Takes no signal meanwhile. */
void signals_sleep(int64_t ms);

/* True of what asks us to end. */
bool signals_is_end(int signal_number);

#endif
