/* intake.c - see intake.h. Both sets are edge-triggered and carry gRPC's own data, so a member's
 * socket may be reported twice. gRPC then reads it once in vain. */
#define _GNU_SOURCE
#include "coordd/net/shim/intake.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "coordd/net/net.h"
#include "coordd/net/shim/connection.h"
#include "coordd/net/shim/libc.h"
#include "coordd/net/shim/teardown.h"
#include "libcoord/base/units.h"

static _Thread_local struct intake *current; /* borrowed */
static atomic_int grpc_set = -1;             /* the set that gRPC polls for `current` */
static int members_set = -1;                 /* lives as long as the process */
/* How gRPC registered each socket that is read like a client's, carriers included. client_events is
 * zero for all other descriptors. */
static _Atomic uint32_t client_events[CONNECTION_DESCRIPTORS_MAX];
static _Atomic uint64_t client_data[CONNECTION_DESCRIPTORS_MAX];

static int control(int set, int operation, int fd, struct epoll_event *event)
{
    static void *_Atomic cache;
    return original(&cache, "epoll_ctl").epoll_ctl(set, operation, fd, event);
}

static int poll_set(int set, struct epoll_event *events, int count, int timeout_ms)
{
    static void *_Atomic cache;
    return original(&cache, "epoll_wait").epoll_wait(set, events, count, timeout_ms);
}

static void make_members_set(void)
{
    members_set = epoll_create1(EPOLL_CLOEXEC);
    CHECK(members_set >= 0);
}

void intake_enter(struct intake *intake)
{
    current = intake;
}

void intake_leave(void)
{
    current = NULL;
}

/* Gets the event with which gRPC registered `fd`. Returns false unless `fd` is read like a client's
 * socket. */
static bool registration_of(int fd, struct epoll_event *ret)
{
    if (fd >= CONNECTION_DESCRIPTORS_MAX)
        return false;
    ret->events = client_events[fd];
    ret->data.u64 = client_data[fd];
    return ret->events != 0;
}

void intake_prefer(int fd)
{
    struct epoll_event event;
    teardown_first(fd);
    if (registration_of(fd, &event) && control(members_set, EPOLL_CTL_ADD, fd, &event) == 0)
        client_events[fd] = 0;
}

bool intake_may_read(int fd)
{
    struct epoll_event event;
    /* The first read always happens, however long the thread has waited for a processor. */
    if (current == NULL || !registration_of(fd, &event) || current->reads++ == 0 ||
        rpc_now_ns() - current->polled_ns < ms_to_ns(INTAKE_SLICE_MS))
        return true;
    current->more = true;
    return control(grpc_set, EPOLL_CTL_MOD, fd, &event) != 0; /* makes a new edge */
}

void intake_forget(int fd)
{
    if (fd == grpc_set)
        grpc_set = -1;
    else if (fd >= 0 && fd < CONNECTION_DESCRIPTORS_MAX && client_events[fd] != 0)
        client_events[fd] = 0;
}

static void take_dialled(int fd)
{
    int error = errno; /* gRPC registers a socket between connect and its look at errno */
    teardown_first(fd);
    errno = error;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
INTERPOSED int epoll_ctl(int set, int operation, int fd, struct epoll_event *event)
{
    int result = control(set, operation, fd, event);
    if (result != 0 || set != grpc_set)
        return result;
    const struct connection *c = connection_find(fd);
    if (c != NULL && (c->counts != NULL || c->is_carrier) && operation == EPOLL_CTL_ADD) {
        client_data[fd] = event->data.u64;
        client_events[fd] = event->events;
    } else {
        intake_forget(fd);
        /* If this fails, the socket is still read through gRPC's own set. */
        (void)control(members_set, operation, fd, event);
        if (operation == EPOLL_CTL_ADD)
            take_dialled(fd);
    }
    return 0;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
INTERPOSED int epoll_wait(int set, struct epoll_event *events, int count, int timeout_ms)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct intake *in = current;
    if (in == NULL || count < 2 * INTAKE_SOCKETS_MAX)
        return poll_set(set, events, count, timeout_ms);
    if (set != grpc_set) {
        CHECK(pthread_once(&once, make_members_set) == 0);
        grpc_set = set;
    }
    int members = 0, others = 0;
    if (in->members_only || in->more)
        members = poll_set(members_set, events, count - INTAKE_SOCKETS_MAX, 0);
    if (members < 0)
        return members;
    if (!in->members_only) {
        others = poll_set(set, events + members, INTAKE_SOCKETS_MAX, members > 0 ? 0 : timeout_ms);
        if (others < 0)
            return members > 0 ? members : others;
        in->more = others == INTAKE_SOCKETS_MAX;
    }
    in->polled_ns = rpc_now_ns();
    in->reads = 0;
    return members + others;
}
