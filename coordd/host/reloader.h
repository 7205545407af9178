/* reloader.h - keeps a running server's TLS up to date.
 *
 * Its thread rereads the certificate files and the setting tls_members, and verifies the revocation
 * lists. The network thread only carries lists between it and the replicas. A process has one
 * reloader, so a list that one of its cells learns holds for all of them. */
#ifndef COORD_HOST_RELOADER_H
#define COORD_HOST_RELOADER_H

#include "coordd/host/engine.h"

struct reloader;

/* The reloader's state for one cell. Every field but `engine` begins as zero. */
struct reloader_cell {
    struct engine *engine; /* borrowed */
    uint64_t passed;       /* the last change of the replica's lists that the thread was given */
    uint64_t offered;      /* the version of the lists in force that the replica was given */
    bool lacks_room;
};

/* Creates a reloader without starting its thread. The arguments are borrowed. */
struct reloader *reloader_new(struct tls *tls, const struct serve_config *config);
/* Puts the revocation lists of the cell's state in force. Call it before reloader_start. */
void reloader_load(struct reloader *r, struct reloader_cell *cell);
/* Starts the reloader's thread. Returns false if the thread cannot be created. */
bool reloader_start(struct reloader *r);
/* Accepts NULL. */
void reloader_free(struct reloader *r);

/* ---- for the network thread ---- */

/* Exchanges new revocation lists between the reloader and the replica. Returns true if the replica
 * needs a step. Call it after every round. */
bool reloader_round(struct reloader *r, struct reloader_cell *cell);
/* Fills `status` with this member's certificate, revocations, admitted.txt and warnings. */
void reloader_look(struct reloader *r, const struct reloader_cell *cell,
                   struct transport_status *status);

#endif
