/* uncancellable.h - keeps pthread_cancel from ending an application thread inside the library,
 * where it would leave mutexes locked and its stack linked into lists. */
#ifndef LIBCOORD_UNCANCELLABLE_H
#define LIBCOORD_UNCANCELLABLE_H

#include <pthread.h>

static inline int cancellation_disable(void)
{
    int before;
    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    return before;
}

static inline void cancellation_restore(const int *before)
{
    (void)pthread_setcancelstate(*before, NULL);
}

/* Disables thread cancellation until the end of the block. It must cover every cancellation point
 * (pthreads(7)) that an application thread can reach. */
#define UNCANCELLABLE                                                               \
    __attribute__((cleanup(cancellation_restore), unused)) const int cancel_state = \
        cancellation_disable()

#endif
