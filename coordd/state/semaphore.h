/* semaphore.h - admits the waiters of a semaphore.
 *
 * Permit K of N is the exclusive lock of the child "permit-K-of-N". The lock of the semaphore's own
 * node is its gate. A request for a permit waits there as an applicant, and then moves to the
 * lowest free permit. Nobody is admitted while the gate is held or delayed. So an operator can stop
 * admissions by locking the gate. In old log entries, clients also hold it while they choose a
 * permit themselves. A claim that `drains` stops admissions while it waits, and is granted when the
 * last permit is free.
 *
 * Invariant: between commands, a semaphore is full if lock_is_headed is true for its gate.
 *
 * Invariant DR1: while a claim that drains holds a gate, no permit is held that was asked for
 * before it. Only a lock of a permit's own path can get one later. */
#ifndef COORD_STATE_SEMAPHORE_H
#define COORD_STATE_SEMAPHORE_H

#include "coordd/state/step.h"

struct checking;

enum {
    /* The most locks whose path may begin like that of a permit. With more, applicants get
     * QUOTA. */
    SEMAPHORE_LOOKS_MAX = 4096,
    SEMAPHORE_LOOKS_PER_RECORD = 32, /* this many lookups weigh as much as one record */
};

/* Validates an Acquire with `permits`, in addition to the checks of any Acquire. */
MUST_USE enum err semaphore_check(const Coord__V1__Acquire *c, const struct checking *k);
/* Checks the right to lock each permit that has an access list of its own. */
MUST_USE enum err semaphore_authorize(struct step *step, const Coord__V1__Acquire *c);
/* Returns ERR_OK if the Acquire would get a permit now, ERR_LOCK_HELD if it would wait, or another
 * error that refuses it. `node` is NULL if the semaphore's node does not exist. */
MUST_USE enum err semaphore_judge(struct step *step, const Coord__V1__Acquire *c,
                                  const struct node *node);
/* Grants or refuses permits to the waiters of all semaphores in state.gates_due, and grants the
 * gates whose last permit has become free. Call it at the end of a command. */
void semaphore_admit(struct step *step);

/* True if all permits of the limit that the gate's first applicant has named are taken, or if there
 * are more than SEMAPHORE_LOOKS_MAX locks to examine. */
bool semaphore_is_full(const struct state *s, const struct lock *gate);
bool semaphore_names_permit(struct slice path);
bool semaphore_has_permits(const struct node *node);
/* Estimates how many records the admissions change when this lock, a gate or a permit, becomes
 * free. */
uint64_t semaphore_weight_of_leaving(const struct lock *lock);

#endif
