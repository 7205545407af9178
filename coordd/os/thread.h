/* thread.h - starts the server's background threads. */
#ifndef COORD_OS_THREAD_H
#define COORD_OS_THREAD_H

#include <pthread.h>
#include <stdbool.h>

/* Starts a thread that blocks all signals, so that the main thread gets them. `name` has at most 15
 * characters. Returns false if the thread cannot be created. */
bool thread_start(pthread_t *ret, const char *name, void *(*run)(void *), void *context);

#endif
