/* descriptor.h - every file descriptor of the library is opened and closed here.
 *
 * The child of a fork closes its copies before fork() returns. So it cannot change the parent's
 * epoll set or keep the parent's connections open, and it never closes a number that the
 * application has reused. New descriptors are non-blocking, close on exec, and are never 0, 1 or 2,
 * to which a daemon may still print. */
#ifndef LIBCOORD_DESCRIPTOR_H
#define LIBCOORD_DESCRIPTOR_H

#include <sys/types.h>

/* Each returns -1 and sets errno on failure. */
int descriptor_socket(int family);
int descriptor_epoll(void);
int descriptor_timer(void); /* on CLOCK_BOOTTIME */
int descriptor_event(void);
int descriptor_pipe(int ends[2]);
int descriptor_process(pid_t pid); /* a pidfd, which alone is blocking */
/* Accepts -1. */
void descriptor_close(int fd);

#endif
