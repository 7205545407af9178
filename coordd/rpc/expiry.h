/* expiry.h - keeps the certificates of clients' sessions in the order in which they expire. */
#ifndef COORD_RPC_EXPIRY_H
#define COORD_RPC_EXPIRY_H

#include "coordd/contract/config.h"
#include "coordd/net/shim/connection.h"

/* A report examines at most this many different certificates, and ignores those that end later. */
enum { EXPIRY_EXAMINED_MAX = 4096 };

/* One stream's entry. */
struct expiry {
    struct avl_node by_end;
    const struct connection *from; /* borrowed until expiry_remove */
    uint64_t id;                   /* unique */
};

void expiry_add(struct avl *all, struct expiry *e, const struct connection *from, uint64_t id);
void expiry_remove(struct avl *all, struct expiry *e);
void expiry_report(const struct avl *all, struct client_certificates *ret);

#endif
