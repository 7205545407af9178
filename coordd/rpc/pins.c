/* pins.c - in a Byzantine cell, a link needs the member's present key besides its certificate.
 * A replaced machine still has a valid certificate with the member's name. */
#include <stdio.h>
#include <string.h>

#include "coordd/rpc/link.h"

bool pins_allow(const struct rpc *rpc, uint32_t id, const uint8_t key[TLS_KEY_BYTES], char *why,
                size_t why_bytes)
{
    if (!tls_is_byzantine(rpc->port->admission.tls) ||
        (id >= 1 && id <= RPC_PINS_COUNT && memcmp(rpc->pins[id - 1], key, TLS_KEY_BYTES) == 0))
        return true;
    (void)snprintf(why, why_bytes,
                   "wrong key: member %u has another key for member %u; that machine is replaced, "
                   "or `coordctl member replace` has not admitted it yet",
                   rpc->self, id);
    return false;
}

void rpc_pin_key(struct rpc *rpc, uint32_t id, const uint8_t key[TLS_KEY_BYTES])
{
    struct peer *p = peer_find(rpc, id);
    if (p != NULL && p->link != NULL && memcmp(rpc->pins[id - 1], key, TLS_KEY_BYTES) != 0)
        link_break(p->link);
    memcpy(rpc->pins[id - 1], key, TLS_KEY_BYTES);
}
