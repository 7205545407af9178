/* candidacy.c - see candidacy.h. */
#include "libcoord/src/ops/candidacy.h"

#include <coord/coord.h>

#include "libcoord/base/handle.h"

/* An election sets the content in the entry that grants the lock (E1). That does not decide every
 * case: a leader may write the node again, and so may the holder of a plain lock. A leader that
 * resigns empties the node in an entry that may grant the lock to a waiter of either kind. */
static uint8_t by_generations(const Coord__V1__Stat *stat)
{
    if (stat->content_generation < stat->lock_generation)
        return COORD_ELECTED_NO;
    bool by_grant = stat->content_generation == stat->lock_generation && stat->content_bytes > 0;
    return by_grant ? COORD_ELECTED_YES : COORD_ELECTED_UNKNOWN;
}

uint8_t candidacy_of_holder(const Coord__V1__Stat *stat)
{
    if (stat->lock_mode != COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE)
        return COORD_ELECTED_NO;
    if (stat->holder == COORD__V1__CANDIDACY__CANDIDACY_UNSAID)
        return by_generations(stat);
    return stat->holder == COORD__V1__CANDIDACY__CANDIDATE ? COORD_ELECTED_YES : COORD_ELECTED_NO;
}

bool candidacy_of_claim(const Coord__V1__LockClaim *claim)
{
    if (claim->candidacy != COORD__V1__CANDIDACY__CANDIDACY_UNSAID)
        return claim->candidacy == COORD__V1__CANDIDACY__CANDIDATE;
    return claim->mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE &&
           (claim->handle & HANDLE_ELECTS_NOBODY) == 0;
}
