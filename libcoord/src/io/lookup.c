/* lookup.c - see lookup.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/lookup.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

enum {
    FIRST_WAIT_MS = 200,
    REFRESH_MS = 1000, /* between two lookups of a name, at least */
    ADDRESS_BYTES = INET6_ADDRSTRLEN + 32,
};

struct lookup {
    char *host;       /* owned */
    const char *port; /* in the memory of `host` */
    pthread_mutex_t mutex;
    pthread_cond_t finished;
    bool running;
    bool abandoned;                 /* the running thread frees it */
    int64_t created_ns, refresh_ns; /* CLOCK_MONOTONIC */
    uint32_t version;
    char target[LOOKUP_TARGET_BYTES];
};

static void destroy(struct lookup *l)
{
    pthread_cond_destroy(&l->finished);
    pthread_mutex_destroy(&l->mutex);
    free(l->host);
    free(l);
}

/* A gRPC target has one address family. gRPC dials IPv4-mapped addresses without IPv6, too. */
static void format_address(const struct addrinfo *a, const char *port, char ret[ADDRESS_BYTES])
{
    const struct sockaddr_in *v4 = (const void *)a->ai_addr;
    const struct sockaddr_in6 *v6 = (const void *)a->ai_addr;
    char ip[INET6_ADDRSTRLEN] = "", zone[16] = "";
    bool is_v4 = a->ai_family == AF_INET;
    (void)inet_ntop(a->ai_family, is_v4 ? (const void *)&v4->sin_addr : &v6->sin6_addr, ip,
                    sizeof ip);
    if (!is_v4 && v6->sin6_scope_id != 0)
        (void)snprintf(zone, sizeof zone, "%%25%u", v6->sin6_scope_id);
    (void)snprintf(ret, ADDRESS_BYTES, "[%s%s%s]:%.5s", is_v4 ? "::ffff:" : "", ip, zone, port);
}

static void store(struct lookup *l, const struct addrinfo *found)
{
    char target[LOOKUP_TARGET_BYTES] = "", one[ADDRESS_BYTES];
    size_t length = 0;
    bool has_new = false; /* round-robin DNS changes only the order */
    for (; found != NULL && length + sizeof one < sizeof target; found = found->ai_next) {
        format_address(found, l->port, one);
        has_new = has_new || strstr(l->target, one) == NULL;
        length += (size_t)snprintf(target + length, sizeof target - length, "%s%s",
                                   length == 0 ? "ipv6:" : ",", one);
    }
    memcpy(l->target, target, sizeof target);
    l->version += has_new;
}

static void *resolve(void *context)
{
    struct lookup *l = context;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    int failure = getaddrinfo(l->host, NULL, &hints, &found);
    pthread_mutex_lock(&l->mutex);
    if (failure == 0) {
        store(l, found);
        freeaddrinfo(found);
    }
    l->running = false;
    l->refresh_ns = monotonic_ns() + ms_to_ns(REFRESH_MS);
    bool abandoned = l->abandoned;
    pthread_cond_broadcast(&l->finished);
    pthread_mutex_unlock(&l->mutex);
    if (abandoned)
        destroy(l);
    return NULL;
}

/* The caller holds the mutex. The thread leaves signals to the application's threads. */
static void start(struct lookup *l)
{
    pthread_t thread;
    sigset_t all, before;
    CHECK(sigfillset(&all) == 0 && pthread_sigmask(SIG_BLOCK, &all, &before) == 0);
    l->running = pthread_create(&thread, NULL, resolve, l) == 0;
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (l->running)
        CHECK(pthread_detach(thread) == 0);
}

struct lookup *lookup_new(const char *endpoint)
{
    struct lookup *l = check_calloc(1, sizeof *l);
    l->host = check_strdup(endpoint);
    char *colon = strrchr(l->host, ':');
    CHECK(colon != NULL);
    *colon = '\0';
    l->port = colon + 1;
    l->created_ns = monotonic_ns();
    pthread_condattr_t monotonic;
    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0 && pthread_condattr_init(&monotonic) == 0);
    CHECK(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&l->finished, &monotonic) == 0);
    pthread_condattr_destroy(&monotonic);
    pthread_mutex_lock(&l->mutex);
    start(l);
    pthread_mutex_unlock(&l->mutex);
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

uint32_t lookup_target(struct lookup *l, char ret_target[LOOKUP_TARGET_BYTES])
{
    if (l == NULL)
        return 0;
    int64_t until_ns = l->created_ns + ms_to_ns(FIRST_WAIT_MS);
    const struct timespec until = {.tv_sec = until_ns / NS_PER_S, .tv_nsec = until_ns % NS_PER_S};
    pthread_mutex_lock(&l->mutex);
    while (l->running && monotonic_ns() < until_ns)
        (void)pthread_cond_timedwait(&l->finished, &l->mutex, &until);
    if (!l->running && l->refresh_ns <= monotonic_ns())
        start(l);
    uint32_t version = l->version;
    memcpy(ret_target, l->target, LOOKUP_TARGET_BYTES);
    pthread_mutex_unlock(&l->mutex);
    return version;
}
