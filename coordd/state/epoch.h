/* epoch.h - turns a restored or recovered state into the first state of a new epoch.
 *
 * An epoch is a Unix time in seconds. Its counters start at epoch * 2^20. Counters grow too slowly
 * to overtake 2^20 times the clock, so they start above every number of earlier epochs, including
 * lost ones. That argument fails if the counters are already ahead of the clock. The next epoch
 * then begins ahead of it too, usually by a leap (epoch_leap).
 *
 * Clients of the earlier epoch may still believe that they hold locks. Unless the wait is turned
 * off, one killed session stands in for all of theirs, and clients cannot use the state until it
 * has expired. As an ordinary lease, the wait runs on a monotonic clock and survives restarts and
 * leader changes. */
#ifndef COORD_STATE_EPOCH_H
#define COORD_STATE_EPOCH_H

#include "coordd/state/state.h"
#include "libcoord/base/epoch.h"

/* The highest epoch, reached in the year 2242. Its counters start below 2^53, up to which JSON
 * readers keep integers exact. */
#define EPOCH_MAX ((UINT64_C(1) << (53 - EPOCH_COUNTER_BITS)) - 1)

/* A leap leaves room for at least 2^40 lost numbers. */
enum { EPOCH_LEAP_S = 1 << 20 };

struct epoch_terms {
    uint64_t epoch;      /* from state_next_epoch_min() to EPOCH_MAX */
    uint64_t time_s;     /* the state's time is raised to this Unix time; may be 0 */
    const uint8_t *cell; /* the cell id from now on; borrowed */
    uint32_t wait_ms;    /* a valid session lease; 0: no wait, and no lock delays */
};

struct epoch_losses {
    uint64_t sessions_count, ephemerals_count, locks_count;
    uint64_t kept_count; /* the kept locks, which stay held with new sequencers */
};

/* Returns the lowest epoch, from 2 on, that starts above all counters of this state. */
uint64_t state_next_epoch_min(const struct state *s);
/* True if a counter is ahead of the clock: it exceeds 2^20 times this Unix time in seconds, by more
 * than the number of kept locks. */
bool state_is_ahead_of(const struct state *s, uint64_t time_ms);
/* Returns `time_s` plus the smallest multiple of EPOCH_LEAP_S that puts the result more than
 * EPOCH_LEAP_S above `last`. */
uint64_t epoch_leap(uint64_t last, uint64_t time_s);
/* Ends all sessions except those of kept locks, drops the event history and raises all counters and
 * lock generations. No waiter is granted its lock. The values of the leaders whose sessions end are
 * cleared. All other permanent nodes keep their content and content generation. A state that has
 * never changed gets a new root, which dates its history. */
struct epoch_losses state_begin_epoch(struct state *s, const struct epoch_terms *terms);

/* The members of a cell from `coordd init` share no clock before they have a leader, so they begin
 * with a state without an epoch. Their first command calls state_begin_cell, which starts the
 * counters at the state's time, and begins the wait as state_begin_epoch does. The member list
 * stays in the first epoch. */
bool state_may_begin_cell(const struct state *s);
void state_begin_cell(struct state *s, uint32_t wait_ms);

/* Returns the id of the session whose expiry ends the wait for the earlier epoch's leases, or 0 if
 * the cell does not wait. */
uint64_t state_epoch_wait(const struct state *s);
/* True if the state has had no change and no session since the cell or its epoch began. */
bool state_is_unused(const struct state *s);
/* Returns the size of what a new epoch would keep: permanent nodes below the root, and kept locks.
 */
uint64_t state_lasting_count(const struct state *s);
/* Returns the earliest revision that is known to be part of this state's history. */
uint64_t state_begun_revision(const struct state *s);
/* True if `number`, a session id or a generation, was issued in an earlier epoch. */
bool state_predates_epoch(const struct state *s, uint64_t number);

#endif
