/* linger.h - lets the answer to an Execute outlast RPC_LINGER_MS while a slow line carries it. */
#ifndef COORD_RPC_LINGER_H
#define COORD_RPC_LINGER_H

#include <stdbool.h>
#include <stdint.h>

struct connection;

/* It begins as zeros, so that a quick answer costs no system call. The first period therefore also
 * counts the connection's earlier bytes. */
struct lingering {
    uint64_t acked_bytes; /* of the connection, when the present period began */
    uint32_t periods_count;
};

/* Call it when a period of RPC_LINGER_MS is over. Returns whether the call gets another. */
bool linger_goes_on(struct lingering *l, const struct connection *from);

#endif
