/* listener.h - takes new connections, and passes on those that are admitted. */
#ifndef COORD_NET_LISTENER_H
#define COORD_NET_LISTENER_H

#include "coordd/daemon/listen.h"
#include "coordd/net/admission.h"
#include "coordd/net/net.h"

enum {
    /* The most connections that are not admitted yet. At this limit the listener drops the one
     * whose deadline is next, and prefers one from an origin that has more than LISTENER_SHARE. It
     * drops none that the handshake threads have. An origin is an IPv4 address or a /64 of IPv6. */
    LISTENER_SILENT_MAX = 1024,
    LISTENER_SHARE = 64,
    LISTENER_SILENT_MS = 5000,
    /* While the handshake threads have at least this many handshakes, new connections stay in the
     * listen queue. */
    LISTENER_HANDSHAKES_MAX = 512,
    /* Accepting pauses for this long after accept has failed for lack of descriptors or memory. */
    LISTENER_PAUSE_MS = 100,
    LISTENER_QUIET_MS = 60000, /* between two reports of such a shortage */
};

struct listener_thread;

struct listener_calls {
    /* Takes over a connected socket, which connection_find knows. */
    void (*pass)(void *context, int fd);
    /* Reports that there are too few descriptors, or too little memory, for new connections. It is
     * called at once, and then at most every LISTENER_QUIET_MS. */
    void (*is_short)(void *context);
    rpc_take_refusal *refused; /* may be NULL */
    struct admission admission;
};

/* Takes the listeners over, and starts the thread that makes all `calls`. Returns NULL if no thread
 * or descriptor is available; the listeners then stay the caller's. */
struct listener_thread *listener_thread_start(const struct listeners *listeners,
                                              const struct listener_calls *calls, void *context);
/* Stops the thread and closes the listeners. No call comes after this. Accepts NULL. */
void listener_thread_stop(struct listener_thread *t);

#endif
