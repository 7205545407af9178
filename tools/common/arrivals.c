/* arrivals.c - see arrivals.h. */
#include "tools/common/arrivals.h"

#include "libcoord/base/check.h"

void arrivals_begin(struct arrivals *a)
{
    CHECK(sem_init(&a->count, 0, 0) == 0);
}

void arrivals_note(struct arrivals *a)
{
    CHECK(sem_post(&a->count) == 0);
}

bool arrivals_has_any(struct arrivals *a)
{
    int count;
    CHECK(sem_getvalue(&a->count, &count) == 0);
    return count > 0;
}

void arrivals_await(struct arrivals *a, size_t count)
{
    while (count > 0)
        count -= sem_wait(&a->count) == 0;
    CHECK(sem_destroy(&a->count) == 0);
}
