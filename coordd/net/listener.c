/* listener.c - the thread that takes new connections.
 *
 * gRPC's own listener gives up a port for ever once the system had no file descriptor for
 * a moment (CVE-2023-4785). So gRPC listens nowhere; it is handed connected sockets.
 * callers.c holds an accepted connection until it is admitted or closed. */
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
    AT_ONCE_MAX = 64, /* connections accepted before other events are handled */
    BUSY_PAUSE_MS = 5,
    TOKEN_STOP = CALLERS_TOKENS,
    TOKEN_LISTENERS, /* the first of the listeners' tokens, one each */
};

struct listener_thread {
    struct listeners listeners; /* owned */
    struct listener_calls calls;
    void *context; /* borrowed */
    pthread_t thread;
    int epoll, stop; /* owned */

    struct callers *callers; /* owned */
    int64_t pause_until_ns;  /* 0: the listeners are not paused */
    int64_t quiet_until_ns;
};

/* ---- accepting ---- */

static void watch_listeners(struct listener_thread *t, int operation, uint32_t events)
{
    for (uint32_t i = 0; i < t->listeners.count; i++) {
        struct epoll_event event = {.events = events, .data.u32 = TOKEN_LISTENERS + i};
        CHECK(epoll_ctl(t->epoll, operation, t->listeners.fds[i], &event) == 0);
    }
}

static void tell_short(struct listener_thread *t)
{
    int64_t now_ns = rpc_now_ns();
    if (now_ns < t->quiet_until_ns)
        return;
    t->quiet_until_ns = now_ns + ms_to_ns(LISTENER_QUIET_MS);
    t->calls.is_short(t->context);
}

/* Drops a waiting caller, so that the new connection `fd` can move to a lower descriptor. Returns
 * the descriptor that the connection has then. */
static int displace_silent(struct listener_thread *t, int fd)
{
    if (!callers_make_room(t->callers))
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

/* Accepts one connection. Returns false if none is waiting, or none can be accepted now. */
static bool take_in(struct listener_thread *t, int listener)
{
    if (callers_are_busy(t->callers)) {
        t->pause_until_ns = rpc_now_ns() + ms_to_ns(BUSY_PAUSE_MS);
        watch_listeners(t, EPOLL_CTL_MOD, 0);
        return false;
    }
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t length = sizeof from;
    int fd = accept4(listener, (struct sockaddr *)&from, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
        int error = errno;
        if (is_shortage(error)) {
            tell_short(t);
            t->pause_until_ns = rpc_now_ns() + ms_to_ns(LISTENER_PAUSE_MS);
            watch_listeners(t, EPOLL_CTL_MOD, 0);
        }
        /* Other errors concern only that connection. */
        return error != EAGAIN && !is_shortage(error);
    }
    enum zone zone = admission_zone(fd);
    if (zone != ZONE_ALL) {
        tell_short(t);
        fd = displace_silent(t, fd);
        zone = admission_zone(fd);
    }
    if (zone == ZONE_NONE) {
        /* Refuse the client rather than keep it waiting, because another member may have room. */
        (void)close(fd);
        return true;
    }
    callers_add(t->callers, fd, &from);
    return true;
}

/* ---- the thread ---- */

static int wait_ms(const struct listener_thread *t)
{
    int64_t until_ns = t->pause_until_ns == 0 ? NEVER_NS : t->pause_until_ns;
    until_ns = ns_min(until_ns, callers_wake_at_ns(t->callers));
    if (until_ns == NEVER_NS)
        return -1;
    int64_t left_ns = until_ns - rpc_now_ns();
    return left_ns <= 0 ? 0 : (int)(left_ns / NS_PER_MS) + 1;
}

static void look_at_clock(struct listener_thread *t)
{
    int64_t now_ns = rpc_now_ns();
    callers_expire(t->callers, now_ns);
    if (t->pause_until_ns != 0 && t->pause_until_ns <= now_ns) {
        t->pause_until_ns = 0;
        watch_listeners(t, EPOLL_CTL_MOD, EPOLLIN);
    }
}

static void *run(void *context)
{
    struct listener_thread *t = context;
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(t->epoll, events, EVENTS_MAX, wait_ms(t));
        for (int i = 0; i < count; i++) {
            uint32_t about = events[i].data.u32;
            if (about == TOKEN_STOP)
                return NULL;
            if (about < CALLERS_TOKENS) {
                callers_serve(t->callers, about);
                continue;
            }
            for (int taken = 0; taken < AT_ONCE_MAX; taken++) {
                if (!take_in(t, t->listeners.fds[about - TOKEN_LISTENERS]))
                    break;
            }
        }
        look_at_clock(t);
    }
}

static bool start(struct listener_thread *t)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = TOKEN_STOP};
    if (t->epoll < 0 || t->stop < 0 || epoll_ctl(t->epoll, EPOLL_CTL_ADD, t->stop, &event) != 0)
        return false;
    watch_listeners(t, EPOLL_CTL_ADD, EPOLLIN);
    t->callers = callers_new(t->epoll, &t->calls, t->context);
    return t->callers != NULL && thread_start(&t->thread, "door", run, t);
}

static void release(struct listener_thread *t)
{
    callers_free(t->callers);
    if (t->epoll >= 0)
        (void)close(t->epoll);
    if (t->stop >= 0)
        (void)close(t->stop);
    free(t);
}

struct listener_thread *listener_thread_start(const struct listeners *listeners,
                                              const struct listener_calls *calls, void *context)
{
    struct listener_thread *t = check_calloc(1, sizeof *t);
    t->listeners = *listeners;
    t->calls = *calls;
    t->context = context;
    t->epoll = epoll_create1(EPOLL_CLOEXEC);
    t->stop = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (start(t))
        return t;
    release(t);
    return NULL;
}

void listener_thread_stop(struct listener_thread *t)
{
    if (t == NULL)
        return;
    CHECK(eventfd_write(t->stop, 1) == 0);
    CHECK(pthread_join(t->thread, NULL) == 0);
    listeners_close(&t->listeners);
    release(t);
}
