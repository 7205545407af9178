/* dial.c - see dial.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/dial.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/descriptor.h"
#include "libcoord/src/io/io.h"
#include "libcoord/src/io/reason.h"

enum {
    NEXT_ATTEMPT_MS = 250,
    /* The time to connect, from the start of the last attempt. With a longer timeout, TCP's growing
     * SYN intervals would delay the recovery from a partition. */
    CONNECT_TIMEOUT_MS = 4000,
};

struct attempt {
    struct dial *dial;
    struct socket_address address;
    struct source source; /* its fd is -1 once the attempt has ended */
};

struct dial {
    struct poller *poller;
    const struct endpoint *address;
    struct lookup *lookup;
    struct lookup_listener listener;
    int connected;   /* the connected socket, owned; or -1 */
    int error;       /* the errno to report; see note_error */
    int64_t last_ns; /* when the last attempt began that did not fail at once */
    uint32_t attempts_count, pending_count;
    struct attempt attempts[LOOKUP_ADDRESSES_MAX];
};

/* Returns the socket, connected or connecting, or a negative errno value. */
static int begin_connect(const struct socket_address *to)
{
    static const int on = 1;
    int fd = descriptor_socket(to->as.any.sa_family);
    fd = fd < 0 ? -errno : fd;
    engine_note_socket(fd);
    if (fd < 0)
        return fd;
    if (to->as.any.sa_family != AF_UNIX) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        /* The socket may get the port of a local server that is down, and must let it return. */
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    }
    if (connect(fd, &to->as.any, to->length) == 0 || errno == EINPROGRESS)
        return fd;
    int error = errno;
    descriptor_close(fd);
    return -error;
}

/* Records an attempt's errno. ECONNREFUSED is kept, because it says more than a missing route to
 * another address. */
static void note_error(struct dial *d, int error)
{
    if (d->error != ECONNREFUSED)
        d->error = error;
}

static void attempt_end(struct attempt *a, int error)
{
    struct dial *d = a->dial;
    poller_remove(d->poller, &a->source);
    if (error == 0 && d->connected < 0) {
        d->connected = a->source.fd;
        for (const struct attempt *at = d->attempts; d->lookup != NULL && at <= a; at++)
            lookup_note_attempt(d->lookup, &at->address, at == a);
    } else {
        note_error(d, error);
        descriptor_close(a->source.fd);
    }
    a->source.fd = -1;
    d->pending_count--;
}

/* TCP connects a socket to itself if it gets the very port that it dials. */
static bool is_connected_to_itself(const struct attempt *a)
{
    struct socket_address own = {.length = sizeof own.as};
    return getsockname(a->source.fd, &own.as.any, &own.length) == 0 &&
           own.length == a->address.length && memcmp(&own.as, &a->address.as, own.length) == 0;
}

static void attempt_ready(struct source *source, uint32_t events)
{
    (void)events;
    struct attempt *a = container_of(source, struct attempt, source);
    int error = 0;
    socklen_t length = sizeof error;
    if (getsockopt(source->fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0)
        error = errno;
    if (error == 0 && is_connected_to_itself(a)) {
        static const struct linger reset = {.l_onoff = 1}; /* no TIME_WAIT on the server's port */
        (void)setsockopt(source->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        error = ECONNREFUSED;
    }
    attempt_end(a, error);
    timer_set(a->dial->listener.timer, 0);
}

static void attempt_begin(struct dial *d, const struct socket_address *to)
{
    struct attempt *a = &d->attempts[d->attempts_count++];
    int fd = begin_connect(to);
    *a = (struct attempt){.dial = d, .address = *to, .source = {fd < 0 ? -1 : fd, attempt_ready}};
    if (fd < 0) {
        note_error(d, -fd);
        return;
    }
    d->last_ns = now_ns();
    d->pending_count++;
    int error = poller_add(d->poller, &a->source, EPOLLOUT);
    if (error != 0)
        attempt_end(a, error);
}

static bool was_tried(const struct dial *d, const struct socket_address *address)
{
    for (uint32_t i = 0; i < d->attempts_count; i++)
        if (memcmp(&d->attempts[i].address.as, &address->as, address->length) == 0)
            return true;
    return false;
}

struct dial *dial_new(struct poller *poller, struct timer *timer, const struct endpoint *address,
                      struct lookup *lookup)
{
    struct dial *d = check_calloc(1, sizeof *d);
    d->poller = poller;
    d->address = address;
    d->listener.timer = timer;
    /* A UNIX socket connects at once or not at all. */
    int fd = address->local.length > 0 ? begin_connect(&address->local) : -1;
    d->connected = fd < 0 ? -1 : fd;
    if (fd < 0 && lookup != NULL) {
        d->lookup = lookup;
        lookup_listen(lookup, &d->listener);
        lookup_refresh(lookup);
    }
    return d;
}

const char *dial_advance(struct dial *d, int *ret_fd)
{
    *ret_fd = d->connected;
    d->connected = -1;
    if (*ret_fd >= 0)
        return NULL;
    struct lookup_result known = {.list = {d->address->literal}, .count = 1};
    bool resolving = d->lookup != NULL && lookup_read(d->lookup, &known);
    for (uint32_t i = 0; i < known.count && d->attempts_count < LOOKUP_ADDRESSES_MAX; i++) {
        int64_t next_ns = d->last_ns + ms_to_ns(NEXT_ATTEMPT_MS);
        if (was_tried(d, &known.list[i]))
            continue;
        if (d->pending_count > 0 && now_ns() < next_ns) {
            timer_set(d->listener.timer, next_ns);
            return NULL;
        }
        attempt_begin(d, &known.list[i]);
    }
    if (d->attempts_count == 0)
        return resolving ? NULL : "cannot resolve the host name";
    if (d->pending_count == 0)
        return reason_of_errno(d->error);
    int64_t deadline_ns = d->last_ns + ms_to_ns(CONNECT_TIMEOUT_MS);
    timer_set(d->listener.timer, deadline_ns);
    return now_ns() < deadline_ns ? NULL : dial_overdue(d);
}

unsigned dial_cause(const struct dial *d)
{
    return d->pending_count > 0 ? CAUSE_NO_ANSWER : cause_of_errno(d->error);
}

const char *dial_overdue(const struct dial *d)
{
    return d->attempts_count == 0 ? "resolving the name: " NO_ANSWER : "connecting: " NO_ANSWER;
}

void dial_free(struct dial *d)
{
    if (d == NULL)
        return;
    if (d->lookup != NULL)
        lookup_unlisten(d->lookup, &d->listener);
    for (uint32_t i = 0; i < d->attempts_count; i++)
        if (d->attempts[i].source.fd >= 0)
            attempt_end(&d->attempts[i], ECANCELED);
    descriptor_close(d->connected);
    free(d);
}

bool dial_finds_local(const struct endpoint *address)
{
    int fd = address->local.length > 0 ? begin_connect(&address->local) : -1;
    if (fd >= 0)
        descriptor_close(fd);
    return fd >= 0;
}
