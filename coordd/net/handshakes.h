/* handshakes.h - the threads that compute the TLS handshakes of incoming connections. They never
 * wait for a socket: the listener does, and submits a handshake again when it can go on. */
#ifndef COORD_NET_HANDSHAKES_H
#define COORD_NET_HANDSHAKES_H

#include "coordd/net/tls_socket.h"
#include "libcoord/base/list.h"

enum { HANDSHAKE_THREADS_MAX = 4 }; /* half of the cores, and at least one */

struct handshake {
    struct list place;
    struct tls_socket *socket; /* the submitter's */
    int fd;                    /* of `socket` */
    enum tls_step step;        /* the result */
};

struct handshakes;

/* The eventfd `ready_fd` is signalled for each result. NULL if no thread can be created. */
struct handshakes *handshakes_new(int ready_fd);
/* Forgets what is still submitted. Accepts NULL. */
void handshakes_free(struct handshakes *h);

/* `job` is borrowed until it is taken. One that has `begun` goes first, so that under overload
 * handshakes finish and release their memory. One that has not fails if its client has hung up. */
void handshakes_submit(struct handshakes *h, struct handshake *job, bool begun);
/* NULL if there is no result. */
struct handshake *handshakes_take(struct handshakes *h);

#endif
