/* window_updates.h - lets gRPC's small window updates wait for the next write.
 *
 * After each message gRPC returns the few bytes of window that it took, in a write of its own. That
 * costs both sides a system call and wakes the peer for nothing. gRPC keeps a window above 32 KiB
 * while it reads, so the peer does not miss the few KiB that wait here. */
#ifndef COORD_NET_WINDOW_UPDATES_H
#define COORD_NET_WINDOW_UPDATES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

enum {
    WINDOW_UPDATE_BYTES = 13,       /* of a frame: RFC 9113, section 6.9 */
    WINDOW_UPDATES_MAX = 8,         /* waiting updates; the next write takes them along */
    WINDOW_UPDATE_SMALL_MAX = 1024, /* a larger increment does not wait */
};

/* The waiting updates of one connection. The struct begins zeroed. */
struct window_updates {
    uint8_t bytes[WINDOW_UPDATES_MAX * WINDOW_UPDATE_BYTES];
    uint8_t length;
    bool at_frame; /* the next write certainly begins with a frame */
};

typedef ssize_t window_updates_sender(void *context, const struct msghdr *message);

/* Behaves as sendmsg, for one writer at a time. */
ssize_t window_updates_send(struct window_updates *w, const struct msghdr *message,
                            window_updates_sender *send, void *context);

#endif
