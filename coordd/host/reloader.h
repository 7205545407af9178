/* reloader.h - keeps a running server's TLS up to date.
 *
 * Its thread rereads the certificate files and the setting tls_members, and does all work on
 * revocation lists. The network thread only carries lists between it and the replica. */
#ifndef COORD_HOST_RELOADER_H
#define COORD_HOST_RELOADER_H

#include "coordd/settings/config.h"

struct reloader;

/* The arguments are borrowed. The lists of the replica's state are in force when it returns.
 * NULL: no thread can be created. */
struct reloader *reloader_new(struct tls *tls, const struct serve_config *config,
                              struct replica *replica);
/* Accepts NULL. */
void reloader_free(struct reloader *r);

/* The rest is for the network thread. */

/* After every round: carries new lists both ways. Returns whether the replica needs a step. */
bool reloader_round(struct reloader *r);
/* Fills the TLS fields of `status`. */
void reloader_look(struct reloader *r, struct transport_status *status);

#endif
