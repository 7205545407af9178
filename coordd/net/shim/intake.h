/* intake.h - the order in which gRPC reads sockets: members first, and clients in short slices.
 *
 * gRPC reads all sockets in the order of one epoll set, and each until it is empty. A member's
 * message would wait behind the input of thousands of clients. So this module defines epoll_ctl
 * and epoll_wait for the whole program, and puts members' sockets into a second set as well.
 * Clients' input waits in the kernel meanwhile, in the order of its arrival.
 *
 * It changes a thread's polls and reads only between intake_enter and intake_leave. A version of
 * gRPC that reads sockets in threads of its own is not affected, and does not need it. */
#ifndef COORD_NET_INTAKE_H
#define COORD_NET_INTAKE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    /* The most sockets that one poll takes from gRPC's set. After a poll that reaches this limit,
     * the next one looks at the members' set first. */
    INTAKE_SOCKETS_MAX = 16,
    /* Clients are read for this long after a poll. A later poll reports the input that is left. */
    INTAKE_SLICE_MS = 5,
};

/* The state of one polling thread. */
struct intake {
    bool members_only; /* set by the caller: a poll reports no client, and does not wait */
    bool more;         /* the last poll of clients may have left input unread */
    int64_t polled_ns; /* when the last poll returned */
    uint32_t reads;    /* reads of clients' sockets since then */
};

/* Call these around a call into gRPC whose polls should put members first. `intake` is borrowed
 * until intake_leave. */
void intake_enter(struct intake *intake);
void intake_leave(void);

/* Gives priority to the accepted connection `fd`, which carries a link. A dialled link needs no
 * such call. */
void intake_prefer(int fd);

/* Call this before reading data from a socket that connection_find knows. If it returns false, the
 * read must fail with EAGAIN; gRPC will be told again that the socket is readable. */
bool intake_may_read(int fd);

/* Call this before any descriptor is closed. */
void intake_forget(int fd);

#endif
