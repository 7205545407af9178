/* root.h - the root of a Byzantine cell's state: a collision-resistant hash of its records
 * (libcoord/base/lthash.h).
 *
 * A state has no root until the first state_root, which hashes all records. From then on it keeps
 * each record's digest, and a call costs only the records that changed since the last. */
#ifndef COORD_STATE_ROOT_H
#define COORD_STATE_ROOT_H

#include "coordd/state/record.h"
#include "libcoord/base/lthash.h"

/* Returns the cryptographic hash of all records. Call it between batches, once the state is loaded.
 * `crypto` must be the same in each call, and its context must outlive the state. */
struct lthash_digest state_root(struct state *s, const struct lthash_crypto *crypto);

/* ---- for the ledger ---- */

struct root_keeper;

void root_changed(struct root_keeper *k, const struct record *r);
void root_removed(struct root_keeper *k, const struct record *r);
void root_free(struct root_keeper *k);

#endif
