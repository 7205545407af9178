/* thread.h - starting threads, and timed waits. */
#ifndef LIBCOORD_THREAD_H
#define LIBCOORD_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* For registering fork handlers ahead of the application's. The library then takes its mutexes
 * last and releases them first, so other handlers may call it, or wait for a thread that does. */
#define AT_LOAD __attribute__((constructor(101)))

/* Returns 0 or an errno value. The thread leaves signals to the application's threads. */
int thread_spawn(pthread_t *ret, void *(*run)(void *), void *argument);
/* For cond_wait_until. */
void cond_init(pthread_cond_t *cond);
/* `until_ns` is on CLOCK_MONOTONIC. Returns false if it has passed. */
bool cond_wait_until(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t until_ns);

#endif
