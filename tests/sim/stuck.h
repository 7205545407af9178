/* stuck.h - holders that are stuck in a step when their lock is revoked.
 *
 * Such a holder's library acknowledges the loss. The holder releases the lock late or never, and
 * its step may last for as long as the session was safe at the revocation. Its session must stay,
 * which check_belief.c judges as for any client that the leader hears. */
#ifndef TESTS_SIM_STUCK_H
#define TESTS_SIM_STUCK_H

#include <stdbool.h>
#include <stdint.h>

#include "coord/v1/coord.pb-c.h"

enum { STUCK_MAX = 8 }; /* in one session; further holders are not stuck */

struct client;

struct stuck {
    struct stuck_holder {
        uint64_t handle;
        int64_t until_ns; /* its step is safe until then, by its host's clock */
    } holders[STUCK_MAX];
    uint32_t count;
};

/* Returns whether the holder of the revoked lock is stuck. Call it before player_revoked. */
bool stuck_on_revoked(struct client *c, const Coord__V1__Event *revoked);
/* Fails the run if the lock expires while its holder's step is still safe (RV2). */
void check_stuck_on_expiry(void *sim, uint64_t session, uint64_t handle);

#endif
