/* handshakes.h - the threads that compute the TLS handshakes of incoming connections. They never
 * wait for a socket: the listener does, and submits a handshake again when it can go on. */
#ifndef COORD_NET_HANDSHAKES_H
#define COORD_NET_HANDSHAKES_H

#include "coordd/net/tls_socket.h"
#include "libcoord/base/list.h"

/* There is one thread for every two cores, but at least one and at most this many. */
enum { HANDSHAKE_THREADS_MAX = 4 };

struct handshake {
    struct list place;
    struct tls_socket *socket; /* the submitter's */
    int fd;                    /* of `socket` */
    enum tls_step step;        /* the result */
};

struct handshakes;

/* Starts the threads, which signal the eventfd `ready_fd` for each result. Returns NULL if no
 * thread can be created. */
struct handshakes *handshakes_new(int ready_fd);
/* Stops the threads, and drops the jobs that are still submitted. Accepts NULL. */
void handshakes_free(struct handshakes *h);

/* Submits a job, which is borrowed until handshakes_take returns it. A job that has `begun` goes
 * first, so that under overload handshakes finish and release their memory. A fresh job fails if
 * its client has hung up. */
void handshakes_submit(struct handshakes *h, struct handshake *job, bool begun);
/* Returns a finished job, or NULL if there is none. */
struct handshake *handshakes_take(struct handshakes *h);

#endif
