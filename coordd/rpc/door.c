/* door.c - the thread that takes new connections.
 *
 * gRPC's own listener gives up a port for ever once the system had no file descriptor for
 * a moment (CVE-2023-4785). So gRPC listens nowhere; it is handed connected sockets.
 *
 *   accepted -> silent -> said the preface of HTTP/2 -> passed on
 *                  |
 *                  +----> said something else, or nothing in DOOR_SILENT_MS -> closed
 *
 * What came is only looked at, and is still there for gRPC. */
#define _GNU_SOURCE
#include "coordd/rpc/door.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coordd/rpc/internal.h"
#include "coordd/rpc/thread.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/units.h"

enum {
    EVENTS_MAX = 64,
    AT_ONCE_MAX = 64,   /* taken in before others are looked at */
    ORIGINS_MAX = 1024, /* addresses share a counter if they are as many */
    KEPT_ONE_IN = 4,
    /* The SETTINGS frame that follows the preface: RFC 9113, sections 4.1 and 6.5. */
    FRAME_HEADER_BYTES = 9,
    SETTING_BYTES = 6,
    SETTINGS_SEEN_MAX = 16,
    SETTINGS_MAX_HEADER_LIST_SIZE = 6,
    /* What an event of epoll is about: a place in `callers`, or one of these. */
    TOKEN_STOP = DOOR_SILENT_MAX,
    TOKEN_LISTENERS, /* and behind it, one each */
};
static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

struct caller {
    struct list place; /* in door->silent or door->unused */
    int fd;            /* owned */
    uint32_t origin;
    int64_t until_ns;
};

struct door {
    struct listeners listeners; /* owned */
    struct door_calls calls;
    void *context; /* borrowed */
    pthread_t thread;
    int epoll, stop; /* owned */

    struct caller callers[DOOR_SILENT_MAX];
    struct list silent; /* oldest first */
    struct list unused;
    uint16_t origins[ORIGINS_MAX]; /* how many are silent */
    int64_t pause_until_ns;        /* 0: it listens */
    int64_t quiet_until_ns;
};

enum speech { SPEECH_NONE, SPEECH_HTTP2, SPEECH_OTHER };

static enum speech speech_of(int fd)
{
    char said[sizeof preface - 1];
    ssize_t length = recv(fd, said, sizeof said, MSG_PEEK | MSG_DONTWAIT);
    if (length < 0)
        return errno == EAGAIN || errno == EINTR ? SPEECH_NONE : SPEECH_OTHER;
    if (length == 0 || memcmp(said, preface, (size_t)length) != 0)
        return SPEECH_OTHER;
    return (size_t)length == sizeof said ? SPEECH_HTTP2 : SPEECH_NONE;
}

/* Which connections may use a descriptor. */
enum zone { ZONE_ALL, ZONE_MEMBERS, ZONE_NONE };

/* The kernel returns the lowest free number, so the number shows how many are in use. */
static enum zone zone_of(int fd)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
        return ZONE_ALL;
    rlim_t kept = limit.rlim_cur / KEPT_ONE_IN;
    if (kept > DOOR_KEPT_FILES)
        kept = DOOR_KEPT_FILES;
    if ((rlim_t)fd < limit.rlim_cur - kept)
        return ZONE_ALL;
    return (rlim_t)fd < limit.rlim_cur - kept / 2 ? ZONE_MEMBERS : ZONE_NONE;
}

/* gRPC sends no headers before the server has answered, so a member is recognised by a value in
 * its SETTINGS frame. This only grants a descriptor; the greeting is checked as usual. */
static bool looks_like_member(int fd)
{
    static const uint8_t mark[SETTING_BYTES] = {
        0, SETTINGS_MAX_HEADER_LIST_SIZE, 0,
        0, RPC_METADATA_BYTES_MAX >> 8,   RPC_METADATA_BYTES_MAX & 0xff};
    uint8_t said[sizeof preface + FRAME_HEADER_BYTES + SETTINGS_SEEN_MAX * sizeof mark];
    ssize_t length = recv(fd, said, sizeof said, MSG_PEEK | MSG_DONTWAIT);
    return length > 0 && memmem(said, (size_t)length, mark, sizeof mark) != NULL;
}

/* Of one that has said something. */
static void settle(const struct door *d, int fd, enum speech speech)
{
    if (speech == SPEECH_HTTP2 && (zone_of(fd) == ZONE_ALL || looks_like_member(fd)))
        d->calls.pass(d->context, fd);
    else
        (void)close(fd);
}

/* ---- who is silent ---- */

static uint32_t origin_of(const struct sockaddr_storage *from)
{
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)from;
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)from;
    struct slice about = slice_of(NULL, 0); /* those of UNIX sockets are one */
    if (from->ss_family == AF_INET)
        about = slice_of(&v4->sin_addr, sizeof v4->sin_addr);
    else if (from->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
        about = slice_of(&v6->sin6_addr.s6_addr[12], sizeof v4->sin_addr);
    else if (from->ss_family == AF_INET6)
        about = slice_of(&v6->sin6_addr, sizeof v6->sin6_addr / 2);
    return (uint32_t)(hash_bytes(0, about) % ORIGINS_MAX);
}

/* What becomes of its socket is the caller's business. */
static void forget(struct door *d, struct caller *c)
{
    list_remove(&c->place);
    list_append(&d->unused, &c->place);
    d->origins[c->origin]--;
    c->fd = -1;
}

static void hang_up(struct door *d, struct caller *c)
{
    (void)close(c->fd);
    forget(d, c);
}

static void listen_to(struct door *d, struct caller *c)
{
    int fd = c->fd;
    enum speech speech = fd < 0 ? SPEECH_NONE /* it went meanwhile */ : speech_of(fd);
    if (speech == SPEECH_NONE)
        return;
    /* gRPC has a set of its own. */
    (void)epoll_ctl(d->epoll, EPOLL_CTL_DEL, fd, NULL);
    forget(d, c);
    settle(d, fd, speech);
}

/* The preface may have arrived since the last epoll_wait, as when the process was stopped. */
static void stop_waiting(struct door *d, struct caller *c)
{
    listen_to(d, c);
    if (c->fd >= 0)
        hang_up(d, c);
}

static void make_room(struct door *d)
{
    struct caller *oldest = container_of(list_first(&d->silent), struct caller, place);
    struct caller *goes = oldest;
    for (struct list *at = d->silent.next; at != &d->silent; at = at->next) {
        struct caller *c = container_of(at, struct caller, place);
        if (d->origins[c->origin] > DOOR_SHARE) {
            goes = c;
            break;
        }
    }
    stop_waiting(d, goes);
}

static void wait_for_word(struct door *d, int fd, const struct sockaddr_storage *from)
{
    if (list_empty(&d->unused))
        make_room(d);
    struct caller *c = container_of(list_first(&d->unused), struct caller, place);
    /* Each event is about something new, so a word that is half said causes no others. */
    struct epoll_event event = {.events = EPOLLIN | EPOLLRDHUP | EPOLLET,
                                .data.u32 = (uint32_t)(c - d->callers)};
    if (epoll_ctl(d->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
        (void)close(fd);
        return;
    }
    c->fd = fd;
    c->origin = origin_of(from);
    c->until_ns = rpc_now_ns() + ms_to_ns(DOOR_SILENT_MS);
    d->origins[c->origin]++;
    list_remove(&c->place);
    list_append(&d->silent, &c->place);
}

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
    d->quiet_until_ns = now_ns + ms_to_ns(DOOR_QUIET_MS);
    d->calls.is_short(d->context);
}

/* Returns the new descriptor of the connection. */
static int displace_silent(struct door *d, int fd)
{
    make_room(d);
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
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t length = sizeof from;
    int fd = accept4(listener, (struct sockaddr *)&from, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
        int error = errno;
        if (is_shortage(error)) {
            tell_short(d);
            d->pause_until_ns = rpc_now_ns() + ms_to_ns(DOOR_PAUSE_MS);
            watch_listeners(d, EPOLL_CTL_MOD, 0);
        }
        return error != EAGAIN && !is_shortage(error); /* else it is about who called */
    }
    enum zone zone = zone_of(fd);
    if (zone != ZONE_ALL)
        tell_short(d);
    if (zone != ZONE_ALL && !list_empty(&d->silent)) {
        fd = displace_silent(d, fd);
        zone = zone_of(fd);
    }
    if (zone == ZONE_NONE) {
        /* Another member may have room: better refused than kept waiting. */
        (void)close(fd);
        return true;
    }
    enum speech speech = speech_of(fd); /* mostly the first word is here already */
    if (speech == SPEECH_NONE)
        wait_for_word(d, fd, &from);
    else
        settle(d, fd, speech);
    return true;
}

/* ---- the thread ---- */

static int wait_ms(const struct door *d)
{
    int64_t until_ns = d->pause_until_ns == 0 ? NEVER_NS : d->pause_until_ns;
    const struct list *oldest = list_first(&d->silent);
    if (oldest != NULL)
        until_ns = ns_min(until_ns, container_of(oldest, struct caller, place)->until_ns);
    if (until_ns == NEVER_NS)
        return -1;
    int64_t left_ns = until_ns - rpc_now_ns();
    return left_ns <= 0 ? 0 : (int)(left_ns / NS_PER_MS) + 1;
}

static void look_at_clock(struct door *d)
{
    struct list *first;
    if (list_empty(&d->silent) && d->pause_until_ns == 0)
        return;
    int64_t now_ns = rpc_now_ns();
    while ((first = list_first(&d->silent)) != NULL) {
        struct caller *c = container_of(first, struct caller, place);
        if (c->until_ns > now_ns)
            break;
        stop_waiting(d, c);
    }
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
            if (about < DOOR_SILENT_MAX) {
                listen_to(d, &d->callers[about]);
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
    return thread_start(&d->thread, "door", run, d);
}

static void release(struct door *d)
{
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
    list_init(&d->silent);
    list_init(&d->unused);
    for (uint32_t i = 0; i < DOOR_SILENT_MAX; i++) {
        d->callers[i].fd = -1;
        list_append(&d->unused, &d->callers[i].place);
    }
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
    struct list *first;
    while ((first = list_first(&d->silent)) != NULL)
        hang_up(d, container_of(first, struct caller, place));
    listeners_close(&d->listeners);
    release(d);
}
