/* relay.h - what this process writes to a descriptor never waits for who reads it.
 *
 * Standard error may lead to a pipe whose reader hangs, a terminal that is stopped, or a file
 * on a disk that is stuck. So a pipe of our own is put in its place, which is never waited for:
 * what does not fit into it fails with EAGAIN, and whoever wrote it counts that. A thread
 * carries what is in it to where it was meant to go, and only that thread waits.
 *
 * This holds for all that is written there, by whatever library. Up to PIPE_BUF bytes in one
 * write() go as a whole or not at all. The last words of a process are waited for, but not long:
 * also those of abort(). Who calls _exit() has to call relay_flush() before. */
#ifndef COORD_OS_RELAY_H
#define COORD_OS_RELAY_H

#include <stdbool.h>

/* STDOUT_FILENO or STDERR_FILENO, once in a process. Two that lead to the same file keep their
 * order. False, and everything as before, if the system gives no thread or descriptor. */
bool relay_begin(int fd);
/* Returns once all that was written has left, or after a second. */
void relay_flush(void);
/* Flushes, and what is written from now on goes where it went before relay_begin: unless that
 * is stuck. */
void relay_end(void);

#endif
