/* thread.c - see thread.h. */
#define _GNU_SOURCE
#include "coordd/os/thread.h"

#include <signal.h>
#include <stdlib.h>

#include "coordd/os/scope.h"
#include "libcoord/base/check.h"

struct start {
    void *(*run)(void *);
    void *context;
    struct scope *scope;
};

static void *begin(void *owned)
{
    struct start start = *(struct start *)owned;
    free(owned);
    (void)scope_enter(start.scope);
    return start.run(start.context);
}

bool thread_start(pthread_t *ret, const char *name, void *(*run)(void *), void *context)
{
    struct start *start = check_malloc(sizeof *start);
    *start = (struct start){run, context, scope_current()};
    sigset_t all, before;
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    bool started = pthread_create(ret, NULL, begin, start) == 0;
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (started)
        (void)pthread_setname_np(*ret, name);
    else
        free(start);
    return started;
}
