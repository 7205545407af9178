/* listener.c - the thread that takes new connections.
 *
 * gRPC's own listener gives up a port for ever once the system had no file descriptor for
 * a moment (CVE-2023-4785). So gRPC listens nowhere; it is handed connected sockets.
 * callers.c takes each connection from accept to gRPC. */
#define _GNU_SOURCE
#include "coordd/net/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coordd/net/callers.h"
#include "coordd/net/net.h"
#include "coordd/os/thread.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    EVENTS_MAX = 64,
    AT_ONCE_MAX = 64, /* taken in before others are looked at */
    BUSY_PAUSE_MS = 5,
    TOKEN_STOP = CALLERS_TOKENS,
    TOKEN_LISTENERS, /* and behind it, one each */
};

struct door {
    struct listeners listeners; /* owned */
    struct door_calls calls;
    void *context; /* borrowed */
    pthread_t thread;
    int epoll, stop; /* owned */

    struct callers *callers; /* owned */
    int64_t pause_until_ns;  /* 0: it listens */
    int64_t quiet_until_ns;
};

/* ---- who comes ---- */

static void watch_listeners(struct door *d, int operation, uint32_t events)
{
    for (uint32_t i = 0; i < d->listeners.count; i++) {
        struct epoll_event event = {.events = events, .data.u32 = TOKEN_LISTENERS + i};
        CHECK(epoll_ctl(d->epoll, operation, d->listeners.fds[i], &event) == 0);
    }
}

static void tell_short(struct door *d)
{
    int64_t now_ns = rpc_now_ns();
    if (now_ns < d->quiet_until_ns)
        return;
    d->quiet_until_ns = now_ns + ms_to_ns(LISTENER_QUIET_MS);
    d->calls.is_short(d->context);
}

/* Returns the new descriptor of the connection. */
static int displace_silent(struct door *d, int fd)
{
    if (!callers_make_room(d->callers))
        return fd;
    int other = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (other < 0)
        return fd;
    (void)close(other < fd ? fd : other);
    return other < fd ? other : fd;
}

static bool is_shortage(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

/* False: nobody else is there, or can be taken in. */
static bool take_in(struct door *d, int listener)
{
    if (callers_are_busy(d->callers)) {
        d->pause_until_ns = rpc_now_ns() + ms_to_ns(BUSY_PAUSE_MS);
        watch_listeners(d, EPOLL_CTL_MOD, 0);
        return false;
    }
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t length = sizeof from;
    int fd = accept4(listener, (struct sockaddr *)&from, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
        int error = errno;
        if (is_shortage(error)) {
            tell_short(d);
            d->pause_until_ns = rpc_now_ns() + ms_to_ns(LISTENER_PAUSE_MS);
            watch_listeners(d, EPOLL_CTL_MOD, 0);
        }
        return error != EAGAIN && !is_shortage(error); /* else it is about who called */
    }
    enum zone zone = admission_zone(fd);
    if (zone != ZONE_ALL) {
        tell_short(d);
        fd = displace_silent(d, fd);
        zone = admission_zone(fd);
    }
    if (zone == ZONE_NONE) {
        /* Another member may have room: better refused than kept waiting. */
        (void)close(fd);
        return true;
    }
    callers_add(d->callers, fd, &from);
    return true;
}

/* ---- the thread ---- */

static int wait_ms(const struct door *d)
{
    int64_t until_ns = d->pause_until_ns == 0 ? NEVER_NS : d->pause_until_ns;
    until_ns = ns_min(until_ns, callers_wake_at_ns(d->callers));
    if (until_ns == NEVER_NS)
        return -1;
    int64_t left_ns = until_ns - rpc_now_ns();
    return left_ns <= 0 ? 0 : (int)(left_ns / NS_PER_MS) + 1;
}

static void look_at_clock(struct door *d)
{
    int64_t now_ns = rpc_now_ns();
    callers_expire(d->callers, now_ns);
    if (d->pause_until_ns != 0 && d->pause_until_ns <= now_ns) {
        d->pause_until_ns = 0;
        watch_listeners(d, EPOLL_CTL_MOD, EPOLLIN);
    }
}

static void *run(void *door)
{
    struct door *d = door;
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(d->epoll, events, EVENTS_MAX, wait_ms(d));
        for (int i = 0; i < count; i++) {
            uint32_t about = events[i].data.u32;
            if (about == TOKEN_STOP)
                return NULL;
            if (about < CALLERS_TOKENS) {
                callers_serve(d->callers, about);
                continue;
            }
            for (int taken = 0; taken < AT_ONCE_MAX; taken++) {
                if (!take_in(d, d->listeners.fds[about - TOKEN_LISTENERS]))
                    break;
            }
        }
        look_at_clock(d);
    }
}

static bool start(struct door *d)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = TOKEN_STOP};
    if (d->epoll < 0 || d->stop < 0 || epoll_ctl(d->epoll, EPOLL_CTL_ADD, d->stop, &event) != 0)
        return false;
    watch_listeners(d, EPOLL_CTL_ADD, EPOLLIN);
    d->callers = callers_new(d->epoll, &d->calls, d->context);
    return d->callers != NULL && thread_start(&d->thread, "door", run, d);
}

static void release(struct door *d)
{
    callers_free(d->callers);
    if (d->epoll >= 0)
        (void)close(d->epoll);
    if (d->stop >= 0)
        (void)close(d->stop);
    free(d);
}

struct door *door_open(const struct listeners *listeners, const struct door_calls *calls,
                       void *context)
{
    struct door *d = check_calloc(1, sizeof *d);
    d->listeners = *listeners;
    d->calls = *calls;
    d->context = context;
    d->epoll = epoll_create1(EPOLL_CLOEXEC);
    d->stop = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (start(d))
        return d;
    release(d);
    return NULL;
}

void door_close(struct door *d)
{
    if (d == NULL)
        return;
    CHECK(eventfd_write(d->stop, 1) == 0);
    CHECK(pthread_join(d->thread, NULL) == 0);
    listeners_close(&d->listeners);
    release(d);
}
