/* arrivals.h - lets one thread wait for the callbacks of its asynchronous calls. */
#ifndef COMMON_ARRIVALS_H
#define COMMON_ARRIVALS_H

#include <semaphore.h>
#include <stdbool.h>
#include <stddef.h>

struct arrivals {
    sem_t count;
};

void arrivals_begin(struct arrivals *a);
/* A callback calls it last, because its context may be gone afterwards. */
void arrivals_note(struct arrivals *a);
/* Whether one has been noted. It does not wait. */
bool arrivals_has_any(struct arrivals *a);
/* Waits until so many have been noted, and releases the struct. A signal does not end the wait. */
void arrivals_await(struct arrivals *a, size_t count);

#endif
