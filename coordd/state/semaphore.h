/* semaphore.h - admits the waiters of a semaphore.
 *
 * Permit K of N is the exclusive lock of the child "permit-K-of-N". The lock of the semaphore's own
 * node is its gate. A request for a permit waits there as an applicant, and then moves to the
 * lowest free permit. Nobody is admitted while the gate is held or delayed. That is the operator's
 * stop, and it lets clients of 0.3.0, which hold the gate while they choose a permit, share a
 * semaphore.
 *
 * Invariant: between commands, the semaphore of a gate that is headed (lock.h) is full. */
#ifndef COORD_STATE_SEMAPHORE_H
#define COORD_STATE_SEMAPHORE_H

#include "coordd/state/step.h"

struct checking;

enum {
    /* Locks whose path begins like that of a permit. With more, applicants get QUOTA. */
    SEMAPHORE_LOOKS_MAX = 4096,
    SEMAPHORE_LOOKS_PER_RECORD = 32, /* for weights */
};

/* What an Acquire with `permits` needs besides the checks and rights of any other. */
MUST_USE enum err semaphore_check(const Coord__V1__Acquire *c, const struct checking *k);
MUST_USE enum err semaphore_authorize(struct step *step, const Coord__V1__Acquire *c);
/* ERR_OK: it would be admitted now. ERR_LOCK_HELD: it would wait. `node` may be missing. */
MUST_USE enum err semaphore_judge(struct step *step, const Coord__V1__Acquire *c,
                                  const struct node *node);
/* At the end of a command: grants or refuses permits at all gates that are due. */
void semaphore_admit(struct step *step);

/* By the limit of the first applicant. */
bool semaphore_is_full(const struct state *s, const struct lock *gate);
bool semaphore_names_permit(struct slice path);
bool semaphore_has_permits(const struct node *node);
/* Of the admissions that follow when this lock, a gate or a permit, becomes free. */
uint64_t semaphore_weight_of_leaving(const struct lock *lock);

#endif
