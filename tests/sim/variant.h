/* variant.h - lets another kind of cell run among this simulator's networks, disks, faults, clients
 * and checks of clients. It replaces the replica, the checks of Paxos and the client's stream.
 * byzantine/cell has one. */
#ifndef TESTS_SIM_VARIANT_H
#define TESTS_SIM_VARIANT_H

#include "tests/sim/client.h"
#include "tests/sim/host.h"
#include "tests/sim/server.h"

struct variant {
    /* Loads the server's disk into n->other, or fails the run. */
    bool (*start)(struct server *n);
    void (*stop)(struct server *n);
    /* Fills n->effects and n->view. */
    void (*step)(struct server *n, struct replica_event *event);
    /* The write is about to be durable. Advances the model and truth.prefix. */
    void (*on_write)(struct server *n, const struct disk_job *job);
    const struct state *(*state)(const struct server *n);

    /* For CONNECT, DISCONNECT, SEND and KEEPALIVE; NULL: the session is gone. */
    void (*client_effect)(struct client *c, const struct client_effect *e);
    void (*client_stepped)(struct client *c);
    void (*client_input)(struct client *c, const struct host_input *input);
    void (*client_beat)(struct client *c, const struct host_input *input, enum err status,
                        uint64_t stamp);
    /* The KeepAlive stream from the client's host to this server has ended. */
    void (*client_beats_ended)(struct client *c, uint32_t server);
};

#endif
