/* thread.c - see thread.h. */
#define _GNU_SOURCE
#include "coordd/os/thread.h"

#include <signal.h>

#include "libcoord/base/check.h"

bool thread_start(pthread_t *ret, const char *name, void *(*run)(void *), void *context)
{
    sigset_t all, before;
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    bool started = pthread_create(ret, NULL, run, context) == 0;
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (started)
        (void)pthread_setname_np(*ret, name);
    return started;
}
