/* engine.c - what all clients of the process share: the threads that take in what
 * arrives and run callbacks, and the one that keeps the time.
 *
 * A program may well have hundreds of clients. gRPC lets one thread poll for all
 * completion queues; with a queue and a thread for each client it would wake another
 * one, and look for a new poller, at nearly every event.
 *
 * The first client makes the engine, and the last one ends it. An engine that ends does
 * not bother the next one: a client that is opened meanwhile makes its own.
 *
 * A child that fork() made has none of these threads, but shares the sockets of its parent,
 * and the kernel's list of those that gRPC waits for. Whatever it did there its parent would
 * feel. So there it uses nothing of its parent's, and opens no client of its own if its parent
 * had an engine: gRPC keeps that list for as long as it lives. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

static struct {
    pthread_mutex_t mutex;
    struct engine *engine; /* owned by its clients; NULL if there is none */
} present = {.mutex = PTHREAD_MUTEX_INITIALIZER};

atomic_uint engine_forks_count;
static atomic_uint living_count; /* engines, with those that are ending */
static atomic_bool inherited;    /* from the parent's process: one was living there */

/* Some thread of the parent may have held the mutex. */
static void in_child(void)
{
    present.mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    atomic_fetch_add(&engine_forks_count, 1);
    if (atomic_load(&living_count) > 0)
        atomic_store(&inherited, true);
}

static void look_for_forks(void)
{
    CHECK(pthread_atfork(NULL, NULL, in_child) == 0);
}

bool engine_is_inherited(void)
{
    return atomic_load(&inherited);
}

static struct engine *engine_new(void)
{
    struct engine *e = check_calloc(1, sizeof *e);
    atomic_fetch_add(&living_count, 1);
    grpc_init();
    e->queue = grpc_completion_queue_create_for_next(NULL);
    timers_start(&e->timers);
    workers_start(&e->workers, e->queue);
    return e;
}

static void engine_free(struct engine *e)
{
    timers_stop(&e->timers);
    grpc_completion_queue_shutdown(e->queue);
    workers_join(&e->workers);
    grpc_completion_queue_destroy(e->queue);
    grpc_shutdown();
    atomic_fetch_sub(&living_count, 1);
    free(e);
}

struct engine *engine_join(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    CHECK(pthread_once(&once, look_for_forks) == 0);
    pthread_mutex_lock(&present.mutex);
    if (present.engine == NULL)
        present.engine = engine_new();
    struct engine *e = present.engine;
    e->clients_count++;
    pthread_mutex_unlock(&present.mutex);
    return e;
}

void engine_leave(struct engine *e)
{
    pthread_mutex_lock(&present.mutex);
    bool last = --e->clients_count == 0;
    if (last)
        present.engine = NULL;
    pthread_mutex_unlock(&present.mutex);
    if (last)
        engine_free(e);
}
