/* wait_on.h - waits for another thread. One that never posts ends the test program. */
#ifndef COORD_TESTS_SUPPORT_WAIT_ON_H
#define COORD_TESTS_SUPPORT_WAIT_ON_H

#include <semaphore.h>
#include <time.h>

#include "libcoord/base/check.h"

enum { WAIT_ON_S_MAX = 60 };

static inline void wait_on(sem_t *sem)
{
    const struct timespec until = {.tv_sec = time(NULL) + WAIT_ON_S_MAX};
    CHECK(sem_timedwait(sem, &until) == 0);
}

#endif
