/* engine.c - a poller, and the threads that drive it.
 *
 * A program may have hundreds of clients, so they share one engine. The first client starts it
 * and the last one ends it; a client that is opened meanwhile starts another. A client of the
 * application's loop has its own engine, without threads.
 *
 * The child of a fork has none of the parent's threads or descriptors (descriptor.h). It forgets
 * the parent's engine and starts its own. */
#include <errno.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/io.h"
#include "libcoord/src/io/thread.h"

static struct {
    pthread_mutex_t mutex;
    struct engine *engine; /* owned by its clients; NULL if there is none */
} shared = {.mutex = PTHREAD_MUTEX_INITIALIZER};

atomic_uint engine_forks_count;
atomic_int_least64_t engine_scarce_until_ns;

/* A thread of the parent may have held the mutex. */
static void in_child(void)
{
    shared.mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    shared.engine = NULL;
    atomic_fetch_add(&engine_forks_count, 1);
}

AT_LOAD static void watch_forks(void)
{
    CHECK(pthread_atfork(NULL, NULL, in_child) == 0);
}

static void engine_free(struct engine *e)
{
    if (e->has_workers)
        workers_stop(&e->workers);
    poller_release(&e->poller);
    free(e);
}

static int engine_new(bool threads, struct engine **ret)
{
    struct engine *e = check_calloc(1, sizeof *e);
    list_init(&e->clients);
    int error = poller_init(&e->poller);
    e->has_workers = threads && error == 0;
    if (e->has_workers)
        error = workers_start(&e->workers, &e->poller);
    if (error == 0)
        *ret = e;
    else
        engine_free(e);
    return error;
}

int engine_join(bool loop, struct engine **ret)
{
    struct engine *own = NULL, **e = loop ? &own : &shared.engine;
    pthread_mutex_lock(&shared.mutex);
    int error = *e == NULL ? engine_new(!loop, e) : 0;
    if (error == 0) {
        (*e)->clients_count++;
        *ret = *e;
    }
    pthread_mutex_unlock(&shared.mutex);
    return error;
}

void engine_leave(struct engine *e)
{
    pthread_mutex_lock(&shared.mutex);
    bool last = --e->clients_count == 0;
    if (last && shared.engine == e)
        shared.engine = NULL;
    pthread_mutex_unlock(&shared.mutex);
    if (last)
        engine_free(e);
}

void engine_add_client(struct coord_client *c)
{
    pthread_mutex_lock(&shared.mutex);
    list_append(&c->engine->clients, &c->in_engine);
    pthread_mutex_unlock(&shared.mutex);
}

void engine_remove_client(struct coord_client *c)
{
    pthread_mutex_lock(&shared.mutex);
    list_remove(&c->in_engine);
    pthread_mutex_unlock(&shared.mutex);
}

/* The kernel returns the lowest free number, so the number shows how many are in use. */
static bool shows_scarcity(int fd)
{
    struct rlimit limit;
    if (fd < 0)
        return fd == -EMFILE || fd == -ENFILE;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 && (rlim_t)fd >= limit.rlim_cur / 4 * 3;
}

/* A client of the application's loop notices at its next KeepAlive. */
void engine_note_socket(int fd)
{
    enum { SCARCE_MS = 600000 };
    if (!shows_scarcity(fd) ||
        atomic_exchange(&engine_scarce_until_ns, now_ns() + ms_to_ns(SCARCE_MS)) > now_ns())
        return;
    pthread_mutex_lock(&shared.mutex);
    struct list *all = shared.engine != NULL ? &shared.engine->clients : NULL;
    for (struct list *at = all; all != NULL && (at = at->next) != all;)
        timer_set(&container_of(at, struct coord_client, in_engine)->search_timer, 0);
    pthread_mutex_unlock(&shared.mutex);
}
