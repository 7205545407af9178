/* descriptor.h - opens and closes the descriptors that a client keeps, such as its sockets.
 *
 * The child of a fork closes its copies before fork() returns. So it cannot change the parent's
 * epoll set or keep the parent's connections open, and it never closes a number that the
 * application has reused. New descriptors close on exec, and are never 0, 1 or 2, to which a daemon
 * may still print. All but pidfds are non-blocking. */
#ifndef LIBCOORD_DESCRIPTOR_H
#define LIBCOORD_DESCRIPTOR_H

#include <sys/types.h>

/* Opens a stream socket. Like all functions here that open, it returns -1 and sets errno on
 * failure. */
int descriptor_socket(int family);
int descriptor_epoll(void);
/* Opens a timerfd on CLOCK_BOOTTIME. */
int descriptor_timer(void);
int descriptor_event(void);
int descriptor_pipe(int ends[2]);
/* Opens a pidfd for the process. Unlike the other descriptors, it is blocking. */
int descriptor_process(pid_t pid);
/* Closes a descriptor that one of these functions has opened. Accepts -1. */
void descriptor_close(int fd);

#endif
