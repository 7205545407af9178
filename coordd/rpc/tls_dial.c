/* tls_dial.c - see tls_dial.h. */
#define _GNU_SOURCE
#include "coordd/rpc/tls_dial.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/os/thread.h"
#include "coordd/rpc/forward/forward.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

struct tls_dial {
    struct tls *tls; /* borrowed */
    uint32_t member;
    void (*wake)(void *context);
    void *context; /* borrowed */
    pthread_t thread;
    bool has_thread, is_carrier;
    atomic_bool done;
    int fd;                    /* owned, or -1 */
    struct tls_socket *socket; /* owned */
    struct tls_dial_result result;
};

static bool fail(struct tls_dial *d, enum tls_dial_outcome outcome, const char *text,
                 const char *more)
{
    d->result.outcome = outcome;
    (void)snprintf(d->result.why, sizeof d->result.why, "%s%s", text, more);
    return false;
}

static bool fail_to_connect(struct tls_dial *d, int error)
{
    return fail(d, TLS_DIAL_UNREACHABLE, "failed to connect: ", strerror(error));
}

static bool wait_for(struct tls_dial *d, short events, int64_t until_ns)
{
    struct pollfd one = {.fd = d->fd, .events = events};
    int64_t left_ms = (until_ns - rpc_now_ns()) / NS_PER_MS;
    return (left_ms > 0 && poll(&one, 1, (int)left_ms) == 1) || fail_to_connect(d, ETIMEDOUT);
}

static bool begin_connect(struct tls_dial *d, const struct address *to)
{
    /* The timeout is the channel's keepalive timeout, as on sockets that gRPC connects itself. */
    const int yes = 1, unacknowledged_ms = d->is_carrier ? FORWARD_TIMEOUT_MS : RPC_PEER_TIMEOUT_MS;
    struct addrinfo *found = NULL;
    int error = 0;
    if (address_resolve(to, &found) != 0)
        return fail_to_connect(d, EADDRNOTAVAIL);
    d->fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (d->fd >= CONNECTION_DESCRIPTORS_MAX)
        error = EMFILE;
    else if (d->fd < 0 || setsockopt(d->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0 ||
             setsockopt(d->fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
             setsockopt(d->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
                        sizeof unacknowledged_ms) != 0 ||
             connect(d->fd, found->ai_addr, found->ai_addrlen) != 0)
        error = errno;
    freeaddrinfo(found);
    return error == 0 || error == EINPROGRESS || fail_to_connect(d, error);
}

static bool finish_connect(struct tls_dial *d)
{
    int error = 0;
    socklen_t length = sizeof error;
    if (!wait_for(d, POLLOUT, rpc_now_ns() + ms_to_ns(TLS_DIAL_CONNECT_MS)))
        return false;
    (void)getsockopt(d->fd, SOL_SOCKET, SO_ERROR, &error, &length);
    return error == 0 || fail_to_connect(d, error);
}

static bool shake_hands(struct tls_dial *d)
{
    int64_t until_ns = rpc_now_ns() + ms_to_ns(TLS_DIAL_HANDSHAKE_MS);
    enum tls_step step;
    d->socket = tls_begin(d->tls, d->fd, false);
    while ((step = tls_socket_handshake(d->socket)) != TLS_STEP_FAILED) {
        if (step == TLS_STEP_DONE)
            return true;
        if (!wait_for(d, step == TLS_STEP_READ ? POLLIN : POLLOUT, until_ns))
            return false;
    }
    const char *reason = tls_socket_failure(d->socket);
    return fail(d, TLS_DIAL_NO_TLS,
                "the TLS handshake failed, so the peer may have `tls = off` or be stopping: ",
                reason != NULL ? reason : "it closed the connection");
}

static void refuse_member(struct tls_dial *d, const char *name)
{
    (void)fail(d, TLS_DIAL_UNTRUSTED, "wrong member: the peer has the certificate of ", name);
    tls_advise_on_member(d->tls, d->member, d->result.why, sizeof d->result.why);
}

static void check_peer(struct tls_dial *d)
{
    char name[TLS_NAME_BYTES];
    enum reason unused;
    const char *problem = tls_check_peer(d->tls, d->socket, name, &unused);
    if (problem != NULL)
        (void)fail(d, TLS_DIAL_UNTRUSTED, "the peer's certificate ", problem);
    else if (!tls_peer_is_member(d->tls, d->socket, d->member))
        refuse_member(d, name);
}

static void announce(struct tls_dial *d)
{
    d->done = true;
    if (d->wake != NULL)
        d->wake(d->context);
}

static void *run(void *dial)
{
    struct tls_dial *d = dial;
    d->result.outcome = TLS_DIAL_CONNECTED; /* unless a step fails */
    d->result.was_accepted = finish_connect(d);
    if (d->result.was_accepted && d->tls != NULL && shake_hands(d))
        check_peer(d);
    announce(d);
    return NULL;
}

static struct tls_dial *begin(const struct tls_dial *wanted, const struct address *to)
{
    struct tls_dial *d = check_malloc(sizeof *d);
    *d = *wanted;
    d->fd = -1;
    d->has_thread = begin_connect(d, to) &&
                    (thread_start(&d->thread, "dial", run, d) || fail_to_connect(d, EAGAIN));
    if (!d->has_thread)
        announce(d);
    return d;
}

struct tls_dial *tls_dial_begin(struct tls *tls, const struct address *to, uint32_t member,
                                void (*wake)(void *context), void *context)
{
    return begin(&(struct tls_dial){.tls = tls, .member = member, .wake = wake, .context = context},
                 to);
}

struct tls_dial *tls_dial_carrier(struct tls *tls, const struct address *to, uint32_t member)
{
    return begin(&(struct tls_dial){.tls = tls, .member = member, .is_carrier = true}, to);
}

bool tls_dial_is_done(const struct tls_dial *d)
{
    return d->done;
}

static void hand_to_grpc(struct tls_dial *d, struct tls_dial_result *r)
{
    const struct connection c = {.kind = d->tls != NULL ? CONNECTION_TLS : CONNECTION_PLAIN,
                                 .is_carrier = d->is_carrier,
                                 .principal = "",
                                 .socket = d->socket,
                                 .verifier = d->tls};
    connection_add(d->fd, &c);
    r->secure = d->tls != NULL;
    if (r->secure) {
        tls_socket_peer_key(d->socket, r->key);
        tls_recheck_peer(d->tls, d->socket);
    }
    if (d->is_carrier)
        r->connection = connection_hold(connection_find(d->fd));
    r->channel = d->is_carrier ? rpc_carrier_channel(d->fd) : rpc_socket_channel(d->fd);
    d->socket = NULL;
    d->fd = -1;
}

static struct tls_dial_result finish(struct tls_dial *d, bool wanted)
{
    if (d->has_thread)
        CHECK(pthread_join(d->thread, NULL) == 0);
    struct tls_dial_result result = d->result;
    if (wanted && result.outcome == TLS_DIAL_CONNECTED)
        hand_to_grpc(d, &result);
    tls_socket_free(d->socket);
    if (d->fd >= 0)
        (void)close(d->fd);
    free(d);
    return result;
}

struct tls_dial_result tls_dial_end(struct tls_dial *d)
{
    return finish(d, true);
}

void tls_dial_cancel(struct tls_dial *d)
{
    if (d == NULL)
        return;
    if (d->fd >= 0)
        (void)shutdown(d->fd, SHUT_RDWR); /* ends the thread's poll, also while connecting */
    (void)finish(d, false);
}
