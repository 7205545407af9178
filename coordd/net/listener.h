/* listener.h - takes new connections, and passes on those that are admitted. Only coordd/rpc
 * includes it. */
#ifndef COORD_NET_LISTENER_H
#define COORD_NET_LISTENER_H

#include "coordd/daemon/listen.h"
#include "coordd/net/admission.h"
#include "coordd/net/net.h"

enum {
    /* Connections that are not admitted yet. At the bound the oldest goes, but first
     * of all one of whoever has more than its share, a /64 of IPv6 or an address of IPv4. */
    LISTENER_SILENT_MAX = 1024,
    LISTENER_SHARE = 64,
    LISTENER_SILENT_MS = 5000,
    /* Handshakes that wait for a thread. At the bound new connections stay in the listen queue. */
    LISTENER_HANDSHAKES_MAX = 512,
    /* How long nobody is taken in after the system had no descriptor at all. */
    LISTENER_PAUSE_MS = 100,
    LISTENER_QUIET_MS = 60000, /* between two words about that */
};

struct listener_thread;

struct listener_calls {
    /* Takes over a connected socket, which connection_find knows. */
    void (*pass)(void *context, int fd);
    /* There are too few descriptors for new connections: told at once, then each
     * LISTENER_QUIET_MS. */
    void (*is_short)(void *context);
    rpc_take_refusal *refused; /* may be NULL */
    struct admission admission;
};

/* Takes the listeners over, and begins. All calls come from a thread of its own. NULL:
 * the system gives no thread, or no descriptor; then the listeners are still the caller's. */
struct listener_thread *listener_thread_start(const struct listeners *listeners,
                                              const struct listener_calls *calls, void *context);
/* Nobody listens any more, and no call comes. Accepts NULL. */
void listener_thread_stop(struct listener_thread *t);

#endif
