/* survivors.c - sessions whose client was closed first.
 *
 * The application may close such a session later, so its memory has to stay. But it need not close
 * it: the session keeps little memory, and this list keeps that reachable for leak checkers. */
#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/thread.h"

static struct {
    pthread_mutex_t mutex; /* no other lock is taken while it is held */
    struct list sessions;  /* each holds the application's reference */
} survivors = {PTHREAD_MUTEX_INITIALIZER,
               {.next = &survivors.sessions, .previous = &survivors.sessions}};

/* Resets the list in a forked child if a thread of the parent was changing it. */
static void in_child(void)
{
    if (pthread_mutex_trylock(&survivors.mutex) != 0)
        list_init(&survivors.sessions);
    survivors.mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

AT_LOAD static void watch_forks(void)
{
    CHECK(pthread_atfork(NULL, NULL, in_child) == 0);
}

void survivor_add(struct coord_session *s)
{
    client_effects_release(&s->out);
    client_session_shed(s->pure);
    s->survives = true;
    pthread_mutex_lock(&survivors.mutex);
    list_append(&survivors.sessions, &s->place);
    pthread_mutex_unlock(&survivors.mutex);
}

bool survivor_take(struct coord_session *s)
{
    if (!s->survives)
        return false;
    s->survives = false;
    pthread_mutex_lock(&survivors.mutex);
    list_remove(&s->place);
    pthread_mutex_unlock(&survivors.mutex);
    return true;
}
