/* callers.c - see callers.h.
 *
 *   silent --- the preface of HTTP/2 ----------------+--> admitted: passed on
 *      |                                             |
 *      +------ 0x16 --> computing <--> handshaking --+--> rejected: told why
 *
 * Other first bytes, a failure and the deadline close the connection. The first bytes are only
 * peeked at, and are still there for gRPC or OpenSSL. */
#define _GNU_SOURCE
#include "coordd/net/callers.h"

#include <errno.h>
#include <grpc/status.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "coordd/daemon/address.h"
#include "coordd/net/handshakes.h"
#include "coordd/net/net.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/units.h"

enum {
    ORIGINS_MAX = 1024, /* counters of callers by address; addresses may share one */
    TOKEN_HANDSHAKES = LISTENER_SILENT_MAX,
    TLS_FIRST_BYTE = 0x16,
    REJECTED_BYTES_MAX = 128 * 1024, /* a rejected caller that sends more is disconnected */
};
_Static_assert(LISTENER_HANDSHAKES_MAX < LISTENER_SILENT_MAX,
               "some caller can always be displaced");

enum caller_state {
    CALLER_UNUSED,
    CALLER_SILENT,
    CALLER_COMPUTING,
    CALLER_HANDSHAKING,
    CALLER_REJECTED
};

struct caller {
    struct list place; /* in `waiting` or `unused`; alone while computing */
    enum caller_state state;
    int fd; /* owned */
    uint32_t origin, rejected_bytes;
    struct sockaddr_in6 from; /* or a shorter address */
    bool watched;
    int64_t until_ns, submitted_ns;
    struct handshake handshake;  /* its socket is owned; NULL without TLS */
    struct rejection *rejection; /* owned */
};

struct callers {
    int epoll;                          /* borrowed */
    const struct listener_calls *calls; /* borrowed */
    void *context;                      /* borrowed */
    struct handshakes *handshakes;      /* owned; NULL without TLS */
    int handshakes_fd;                  /* owned, or -1 */
    uint32_t computing_count;
    struct list waiting; /* by deadline */
    struct list unused;
    uint16_t origins[ORIGINS_MAX]; /* the number of callers from each origin */
    struct caller list[LISTENER_SILENT_MAX];
};

/* ---- bookkeeping ---- */

static uint32_t origin_of(const struct sockaddr_storage *from)
{
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)from;
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)from;
    struct slice about = slice_of(NULL, 0); /* all UNIX sockets have the same origin */
    if (from->ss_family == AF_INET)
        about = slice_of(&v4->sin_addr, sizeof v4->sin_addr);
    else if (from->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
        about = slice_of(&v6->sin6_addr.s6_addr[12], sizeof v4->sin_addr);
    else if (from->ss_family == AF_INET6)
        about = slice_of(&v6->sin6_addr, sizeof v6->sin6_addr / 2);
    return (uint32_t)(hash_bytes(0, about) % ORIGINS_MAX);
}

static bool is_local(const struct caller *c)
{
    return c->from.sin6_family == AF_UNIX;
}

static void forget(struct callers *all, struct caller *c)
{
    if (c->watched)
        (void)epoll_ctl(all->epoll, EPOLL_CTL_DEL, c->fd, NULL);
    all->origins[c->origin]--;
    list_remove(&c->place);
    *c = (struct caller){.state = CALLER_UNUSED};
    list_append(&all->unused, &c->place);
}

static void hang_up(struct callers *all, struct caller *c)
{
    int fd = c->fd;
    tls_socket_free(c->handshake.socket);
    free(c->rejection);
    forget(all, c);
    (void)close(fd);
}

/* Waits for events on a caller's socket. The watch is edge-triggered, so half a preface causes only
 * one event. Each call makes epoll report the present state again. */
static void watch(struct callers *all, struct caller *c, uint32_t events)
{
    struct epoll_event event = {.events = events | EPOLLET, .data.u32 = (uint32_t)(c - all->list)};
    if (epoll_ctl(all->epoll, c->watched ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, c->fd, &event) == 0)
        c->watched = true;
    else
        hang_up(all, c);
}

static void insert_by_deadline(struct callers *all, struct caller *c)
{
    struct list *at = all->waiting.previous;
    while (at != &all->waiting && container_of(at, struct caller, place)->until_ns > c->until_ns)
        at = at->previous;
    list_prepend(at, &c->place);
}

/* ---- admission and rejection ---- */

static void report(const struct callers *all, const struct caller *c, const char *who,
                   const char *reason)
{
    static const char mapped[] = "::ffff:";
    struct address from = {.host = "local"};
    if (!is_local(c))
        from = address_of_socket((const struct sockaddr *)&c->from);
    size_t skip = strncmp(from.host, mapped, strlen(mapped)) == 0 ? strlen(mapped) : 0;
    if (all->calls->refused != NULL)
        all->calls->refused(all->context, from.host + skip, who, reason);
}

static void settle(struct callers *all, struct caller *c)
{
    int fd = c->fd;
    struct verdict v =
        admission_decide(&all->calls->admission, fd, is_local(c), c->handshake.socket);
    if (v.kind == VERDICT_ADMITTED) {
        forget(all, c);
        all->calls->pass(all->context, fd);
    } else if (v.kind == VERDICT_NO_FILES) {
        hang_up(all, c);
    } else {
        report(all, c, v.who, v.text);
        if (c->handshake.socket != NULL)
            tls_socket_distrust(c->handshake.socket);
        c->state = CALLER_REJECTED;
        c->rejection = rejection_new(v.kind == VERDICT_FULL ? GRPC_STATUS_RESOURCE_EXHAUSTED
                                                            : GRPC_STATUS_UNAUTHENTICATED,
                                     v.reason, v.text);
        watch(all, c, EPOLLIN);
    }
}

/* Answers a rejected caller. Returns false if that fails, also because the caller does not read its
 * answers. */
static bool answer(struct caller *c, struct slice received)
{
    struct tls_socket *socket = c->handshake.socket;
    struct buffer out = BUFFER_INIT;
    rejection_answer(c->rejection, received, &out);
    struct iovec piece = {out.data, out.length};
    const struct msghdr message = {.msg_iov = &piece, .msg_iovlen = 1};
    ssize_t sent =
        socket != NULL ? tls_socket_send(socket, &message) : sendmsg(c->fd, &message, MSG_NOSIGNAL);
    buffer_release(&out);
    return sent == (ssize_t)piece.iov_len;
}

static void serve_rejected(struct callers *all, struct caller *c)
{
    struct tls_socket *socket = c->handshake.socket;
    while (c->rejected_bytes < REJECTED_BYTES_MAX) {
        char bytes[4096];
        struct iovec piece = {bytes, sizeof bytes};
        struct msghdr message = {.msg_iov = &piece, .msg_iovlen = 1};
        ssize_t length =
            socket != NULL ? tls_socket_receive(socket, &message) : recvmsg(c->fd, &message, 0);
        if (length < 0 && errno == EAGAIN)
            return;
        if (length <= 0 || !answer(c, slice_of(bytes, (size_t)length)))
            break;
        c->rejected_bytes += (uint32_t)length;
    }
    hang_up(all, c);
}

/* ---- handshakes ---- */

static void submit(struct callers *all, struct caller *c)
{
    bool begun = c->state == CALLER_HANDSHAKING;
    if (!begun)
        c->handshake.socket = tls_begin(all->calls->admission.tls, c->fd, true);
    c->handshake.fd = c->fd;
    list_remove(&c->place);
    c->state = CALLER_COMPUTING;
    c->submitted_ns = rpc_now_ns();
    all->computing_count++;
    handshakes_submit(all->handshakes, &c->handshake, begun);
}

static void end_failed_handshake(struct callers *all, struct caller *c)
{
    const char *failure = tls_socket_failure(c->handshake.socket);
    char reason[RPC_WHY_BYTES];
    if (failure != NULL) {
        (void)snprintf(reason, sizeof reason, "the TLS 1.3 handshake failed: %s", failure);
        report(all, c, "", reason);
    }
    hang_up(all, c);
}

static void take_handshakes(struct callers *all)
{
    eventfd_t count;
    (void)eventfd_read(all->handshakes_fd, &count);
    for (struct handshake *job; (job = handshakes_take(all->handshakes)) != NULL;) {
        struct caller *c = container_of(job, struct caller, handshake);
        all->computing_count--;
        c->state = CALLER_HANDSHAKING;
        c->until_ns += rpc_now_ns() - c->submitted_ns; /* the server's delay does not count */
        insert_by_deadline(all, c);
        if (job->step == TLS_STEP_DONE)
            settle(all, c);
        else if (job->step == TLS_STEP_FAILED)
            end_failed_handshake(all, c);
        else
            watch(all, c, job->step == TLS_STEP_READ ? EPOLLIN : EPOLLOUT);
    }
}

/* ---- the first bytes ---- */

static void serve_silent(struct callers *all, struct caller *c)
{
    char said[sizeof HTTP2_PREFACE - 1];
    ssize_t length = recv(c->fd, said, sizeof said, MSG_PEEK | MSG_DONTWAIT);
    if (length < 0 && errno == EAGAIN)
        return;
    if (length > 0 && said[0] == TLS_FIRST_BYTE && all->handshakes != NULL && !is_local(c))
        submit(all, c);
    else if (length <= 0 || memcmp(said, HTTP2_PREFACE, (size_t)length) != 0)
        hang_up(all, c);
    else if ((size_t)length == sizeof said)
        settle(all, c);
}

void callers_serve(struct callers *all, uint32_t token)
{
    struct caller *c = all->list + token;
    if (token == TOKEN_HANDSHAKES)
        take_handshakes(all);
    else if (c->state == CALLER_SILENT)
        serve_silent(all, c);
    else if (c->state == CALLER_HANDSHAKING)
        submit(all, c);
    else if (c->state == CALLER_REJECTED)
        serve_rejected(all, c);
}

/* ---- limits ---- */

/* Ends the wait for a caller, after a last look: its preface may have arrived since the last
 * epoll_wait, as when the process was stopped. */
static void stop_waiting(struct callers *all, struct caller *c)
{
    if (c->state == CALLER_SILENT)
        serve_silent(all, c);
    if (c->state != CALLER_UNUSED && c->state != CALLER_COMPUTING)
        hang_up(all, c);
}

bool callers_make_room(struct callers *all)
{
    struct list *goes = list_first(&all->waiting);
    if (goes == NULL)
        return false;
    for (struct list *at = goes; at != &all->waiting; at = at->next) {
        if (all->origins[container_of(at, struct caller, place)->origin] > LISTENER_SHARE) {
            goes = at;
            break;
        }
    }
    stop_waiting(all, container_of(goes, struct caller, place));
    return true;
}

bool callers_are_busy(const struct callers *all)
{
    return all->computing_count >= LISTENER_HANDSHAKES_MAX;
}

void callers_add(struct callers *all, int fd, const struct sockaddr_storage *from)
{
    while (list_empty(&all->unused)) {
        if (!callers_make_room(all)) {
            (void)close(fd);
            return;
        }
    }
    struct caller *c = container_of(list_first(&all->unused), struct caller, place);
    c->state = CALLER_SILENT;
    c->fd = fd;
    memcpy(&c->from, from, sizeof c->from);
    c->origin = origin_of(from);
    c->until_ns = rpc_now_ns() + ms_to_ns(LISTENER_SILENT_MS);
    all->origins[c->origin]++;
    list_remove(&c->place);
    insert_by_deadline(all, c);
    serve_silent(all, c); /* the first bytes are usually here already */
    if (c->state == CALLER_SILENT)
        watch(all, c, EPOLLIN);
}

int64_t callers_wake_at_ns(const struct callers *all)
{
    struct list *first = list_first(&all->waiting);
    return first == NULL ? NEVER_NS : container_of(first, struct caller, place)->until_ns;
}

void callers_expire(struct callers *all, int64_t now_ns)
{
    while (callers_wake_at_ns(all) <= now_ns)
        stop_waiting(all, container_of(list_first(&all->waiting), struct caller, place));
}

/* ---- life cycle ---- */

struct callers *callers_new(int epoll, const struct listener_calls *calls, void *context)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = TOKEN_HANDSHAKES};
    struct callers *all = check_calloc(1, sizeof *all);
    all->epoll = epoll;
    all->calls = calls;
    all->context = context;
    all->handshakes_fd = -1;
    list_init(&all->waiting);
    list_init(&all->unused);
    for (uint32_t i = 0; i < LISTENER_SILENT_MAX; i++)
        list_append(&all->unused, &all->list[i].place);
    if (calls->admission.tls == NULL)
        return all;
    all->handshakes_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (all->handshakes_fd >= 0 && epoll_ctl(epoll, EPOLL_CTL_ADD, all->handshakes_fd, &event) == 0)
        all->handshakes = handshakes_new(all->handshakes_fd);
    if (all->handshakes != NULL)
        return all;
    callers_free(all);
    return NULL;
}

void callers_free(struct callers *all)
{
    if (all == NULL)
        return;
    handshakes_free(all->handshakes);
    for (uint32_t i = 0; i < LISTENER_SILENT_MAX; i++) {
        if (all->list[i].state != CALLER_UNUSED)
            hang_up(all, &all->list[i]);
    }
    if (all->handshakes_fd >= 0)
        (void)close(all->handshakes_fd);
    free(all);
}
