/* relay.h - keeps writes to standard output and standard error from blocking.
 *
 * Standard error may lead to a pipe whose reader hangs, a stopped terminal, or a file on a disk
 * that hangs. So the descriptor is replaced with a non-blocking pipe. A write that does not fit
 * into the pipe fails with EAGAIN; log.c counts the lines that it loses. A thread copies the pipe's
 * content to the original target, and only that thread waits.
 *
 * This covers all writes to the descriptor, also those of libraries. A write of up to PIPE_BUF
 * bytes is atomic. relay_end() and abort() wait briefly for the last output. Call relay_flush()
 * before the process ends in any other way. */
#ifndef COORD_OS_RELAY_H
#define COORD_OS_RELAY_H

#include <stdbool.h>

/* Starts to relay STDOUT_FILENO or STDERR_FILENO, each at most once in a process. If both lead to
 * the same file, their output keeps its order. Returns false, and changes nothing, if no thread or
 * descriptor is available. */
bool relay_begin(int fd);
/* Waits until all output has reached its target, but gives up after about a second. */
void relay_flush(void);
/* Flushes the output, and points the descriptors at their original targets again. If the flush
 * times out, the relays stay in place. */
void relay_end(void);

#endif
