/* thread.c - see thread.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/thread.h"

#include <signal.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

int thread_spawn(pthread_t *ret, void *(*run)(void *), void *argument)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP};
    sigset_t most, before;
    CHECK(sigfillset(&most) == 0);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
        CHECK(sigdelset(&most, faults[i]) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, &most, &before) == 0);
    int error = pthread_create(ret, NULL, run, argument);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    return error;
}

void cond_init(pthread_cond_t *cond)
{
    pthread_condattr_t monotonic;
    CHECK(pthread_condattr_init(&monotonic) == 0);
    CHECK(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(cond, &monotonic) == 0);
    pthread_condattr_destroy(&monotonic);
}

bool cond_wait_until(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t until_ns)
{
    const struct timespec until = {.tv_sec = until_ns / NS_PER_S, .tv_nsec = until_ns % NS_PER_S};
    return pthread_cond_timedwait(cond, mutex, &until) == 0;
}
