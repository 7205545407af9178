/* listener.c - accepts the connections of clients, up to the limit. */
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>

#include "coordd/os/log.h"
#include "tools/zookeeper/relay.h"

enum {
    ACCEPTS_MAX = 16, /* of one listener in a round */
    PAUSE_MS = 1000,  /* when the system has no descriptor or memory left */
};

/* Connections that say nothing cannot keep clients out: the oldest makes room. */
static void admit(struct relay *r, int fd, const struct socket_address *from)
{
    connection_new(r, fd, from);
    if (r->counters.connections_count <= r->counters.connections_max)
        return;
    connection_cut(container_of(list_first(&r->newcomers), struct connection, queue), CAUSE_LIMIT,
                   "the relay has reached its limit on connections");
}

static void on_listener(struct source *source, uint32_t events)
{
    struct listening_socket *d = container_of(source, struct listening_socket, source);
    (void)events;
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        struct socket_address from = {.length = sizeof from.as};
        int fd = accept4(source->fd, &from.as.any, &from.length, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            admit(d->relay, fd, &from);
            continue;
        }
        if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
            LOG_WARNING("accept", log_text("text", strerror(errno)));
            poller_modify(d->relay->poller, source, 0);
            timer_set(&d->timer, now_ns() + ms_to_ns(PAUSE_MS));
        }
        return;
    }
}

static void on_pause_over(struct timer *timer)
{
    struct listening_socket *d = container_of(timer, struct listening_socket, timer);
    poller_modify(d->relay->poller, &d->source, EPOLLIN);
}

int listening_open(struct relay *r)
{
    int error = 0;
    for (uint32_t i = 0; i < r->listeners.count && error == 0; i++) {
        struct listening_socket *d = &r->sockets[i];
        /* A client that pauses keeps its connection for as long as its session. */
        const unsigned unlimited = 0;
        *d = (struct listening_socket){.relay = r, .source = {r->listeners.fds[i], on_listener}};
        (void)setsockopt(d->source.fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unlimited, sizeof unlimited);
        timer_init(&d->timer, &r->poller->timers, on_pause_over, NULL);
        error = poller_add(r->poller, &d->source, EPOLLIN);
    }
    return error;
}

void listening_close(struct relay *r)
{
    for (struct listening_socket *d = r->sockets;
         d < r->sockets + r->listeners.count && d->relay != NULL; d++) {
        timer_cancel(&d->timer);
        poller_remove(r->poller, &d->source);
    }
    listeners_close(&r->listeners);
}
