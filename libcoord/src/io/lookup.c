/* lookup.c - see lookup.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/lookup.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/thread.h"
#include "libcoord/src/io/uncancellable.h"

enum {
    REFRESH_MS = 1000,  /* the least time between two lookups of a name */
    FORK_WAIT_MS = 200, /* an older lookup is assumed to wait for the network, with no lock held */
};

struct lookup {
    char *host;       /* owned */
    const char *port; /* points into the memory of `host` */
    pthread_mutex_t mutex;
    bool running;
    bool abandoned;     /* the lookup's thread frees the struct when it ends */
    int64_t refresh_ns; /* CLOCK_MONOTONIC */
    struct lookup_result known;
    /* Failed addresses, the latest last; at the bound the oldest is forgotten. */
    struct lookup_result failed;
    /* The address of the latest connection; length 0: none, or it has failed. */
    struct socket_address reached;
    struct list listeners;
};

/* ---- fork ---- */

/* getaddrinfo takes locks of the C library that a child would inherit as held, and then its own
 * lookups would hang. So fork() waits for lookups that have just begun. */
static struct {
    pthread_mutex_t mutex; /* held across fork() */
    pthread_cond_t left;
    uint32_t inside_count;
    int64_t entered_ns; /* CLOCK_MONOTONIC */
} resolver = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void before_fork(void)
{
    UNCANCELLABLE;
    pthread_mutex_lock(&resolver.mutex);
    int64_t until_ns = resolver.entered_ns + ms_to_ns(FORK_WAIT_MS);
    while (resolver.inside_count > 0 && cond_wait_until(&resolver.left, &resolver.mutex, until_ns))
        continue;
}

static void in_parent(void)
{
    pthread_mutex_unlock(&resolver.mutex);
}

static void in_child(void)
{
    resolver.inside_count = 0;
    cond_init(&resolver.left);
    pthread_mutex_unlock(&resolver.mutex);
}

AT_LOAD static void watch_forks(void)
{
    cond_init(&resolver.left);
    CHECK(pthread_atfork(before_fork, in_parent, in_child) == 0);
}

static int ask_resolver(const struct lookup *l, struct addrinfo **ret)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    pthread_mutex_lock(&resolver.mutex);
    resolver.inside_count++;
    resolver.entered_ns = monotonic_ns();
    pthread_mutex_unlock(&resolver.mutex);
    int failure = getaddrinfo(l->host, l->port, &hints, ret);
    pthread_mutex_lock(&resolver.mutex);
    resolver.inside_count--;
    pthread_cond_broadcast(&resolver.left);
    pthread_mutex_unlock(&resolver.mutex);
    return failure;
}

/* ---- one name ---- */

static void destroy(struct lookup *l)
{
    pthread_mutex_destroy(&l->mutex);
    free(l->host);
    free(l);
}

static void store(struct lookup_result *known, const struct addrinfo *found)
{
    known->count = 0;
    for (; found != NULL && known->count < LOOKUP_ADDRESSES_MAX; found = found->ai_next) {
        struct socket_address *a = &known->list[known->count++];
        a->length = found->ai_addrlen;
        memcpy(&a->as, found->ai_addr, a->length);
    }
}

static void *resolve(void *context)
{
    struct lookup *l = context;
    struct addrinfo *found;
    int failure = ask_resolver(l, &found);
    pthread_mutex_lock(&l->mutex);
    if (failure == 0) {
        store(&l->known, found);
        freeaddrinfo(found);
    }
    l->running = false;
    l->refresh_ns = monotonic_ns() + ms_to_ns(REFRESH_MS);
    for (struct list *at = l->listeners.next; at != &l->listeners; at = at->next)
        timer_set(container_of(at, struct lookup_listener, link)->timer, 0);
    bool abandoned = l->abandoned;
    pthread_mutex_unlock(&l->mutex);
    if (abandoned)
        destroy(l);
    return NULL;
}

struct lookup *lookup_new(const char *endpoint)
{
    struct lookup *l = check_calloc(1, sizeof *l);
    l->host = check_strdup(endpoint);
    char *colon = strrchr(l->host, ':');
    CHECK(colon != NULL);
    *colon = '\0';
    l->port = colon + 1;
    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0);
    list_init(&l->listeners);
    return l;
}

void lookup_free(struct lookup *l)
{
    if (l == NULL)
        return;
    pthread_mutex_lock(&l->mutex);
    bool running = l->running;
    l->abandoned = true;
    pthread_mutex_unlock(&l->mutex);
    if (!running)
        destroy(l);
}

void lookup_refresh(struct lookup *l)
{
    pthread_t thread;
    pthread_mutex_lock(&l->mutex);
    if (!l->running && l->refresh_ns <= monotonic_ns() && thread_spawn(&thread, resolve, l) == 0) {
        l->running = true;
        CHECK(pthread_detach(thread) == 0);
    }
    pthread_mutex_unlock(&l->mutex);
}

/* Returns the index of the address, or all->count if it is not there. */
static uint32_t index_of(const struct lookup_result *all, const struct socket_address *a)
{
    uint32_t i = 0;
    while (i < all->count && memcmp(&all->list[i].as, &a->as, a->length) != 0)
        i++;
    return i;
}

static void move_to_end(struct lookup_result *all, uint32_t i)
{
    struct socket_address moved = all->list[i];
    memmove(&all->list[i], &all->list[i + 1], (all->count - 1 - i) * sizeof moved);
    all->list[all->count - 1] = moved;
}

static void note_failure(struct lookup *l, const struct socket_address *a)
{
    uint32_t i = index_of(&l->failed, a);
    if (i == LOOKUP_ADDRESSES_MAX)
        i = 0;
    else if (i == l->failed.count)
        l->failed.count++;
    l->failed.list[i] = *a;
    move_to_end(&l->failed, i);
}

void lookup_note_attempt(struct lookup *l, const struct socket_address *a, bool connected)
{
    pthread_mutex_lock(&l->mutex);
    if (connected)
        l->reached = *a;
    else
        note_failure(l, a);
    pthread_mutex_unlock(&l->mutex);
}

void lookup_pass_over(struct lookup *l)
{
    if (l == NULL)
        return;
    pthread_mutex_lock(&l->mutex);
    if (l->reached.length > 0)
        note_failure(l, &l->reached);
    l->reached.length = 0;
    pthread_mutex_unlock(&l->mutex);
}

bool lookup_has_alternative(struct lookup *l)
{
    if (l == NULL)
        return false;
    bool found = false;
    pthread_mutex_lock(&l->mutex);
    for (uint32_t i = 0; l->failed.count > 0 && i < l->known.count; i++)
        found = found || index_of(&l->failed, &l->known.list[i]) == l->failed.count;
    pthread_mutex_unlock(&l->mutex);
    return found;
}

bool lookup_read(struct lookup *l, struct lookup_result *ret)
{
    pthread_mutex_lock(&l->mutex);
    *ret = l->known;
    for (uint32_t i = 0; i < l->failed.count; i++) {
        uint32_t at = index_of(ret, &l->failed.list[i]);
        if (at < ret->count)
            move_to_end(ret, at);
    }
    bool running = l->running;
    pthread_mutex_unlock(&l->mutex);
    return running;
}

void lookup_listen(struct lookup *l, struct lookup_listener *listener)
{
    pthread_mutex_lock(&l->mutex);
    list_append(&l->listeners, &listener->link);
    pthread_mutex_unlock(&l->mutex);
}

void lookup_unlisten(struct lookup *l, struct lookup_listener *listener)
{
    pthread_mutex_lock(&l->mutex);
    list_remove(&listener->link);
    pthread_mutex_unlock(&l->mutex);
}
