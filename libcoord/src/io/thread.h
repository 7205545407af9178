/* thread.h - starting threads, and timed waits. */
#ifndef LIBCOORD_THREAD_H
#define LIBCOORD_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* Runs a function when the library is loaded, to register fork handlers early. The library takes
 * its mutexes after the handlers that are registered later, and releases them first. So those
 * handlers may call it, or wait for a thread that does. */
#define AT_LOAD __attribute__((constructor(101)))

/* Starts a thread that blocks all signals except faults, so that asynchronous signals go to the
 * application's threads. Returns 0 or an errno value. */
int thread_spawn(pthread_t *ret, void *(*run)(void *), void *argument);
/* Initializes a condition variable on CLOCK_MONOTONIC, as cond_wait_until needs. */
void cond_init(pthread_cond_t *cond);
/* Waits on `cond` at most until `until_ns` on CLOCK_MONOTONIC. Returns false on a timeout. */
bool cond_wait_until(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t until_ns);

#endif
