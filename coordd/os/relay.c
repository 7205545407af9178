/* relay.c - see relay.h. abort() may interrupt any code, so the flush uses only atomics and system
 * calls. */
#define _GNU_SOURCE
#include "coordd/os/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "coordd/os/thread.h"
#include "libcoord/base/units.h"

enum {
    RELAYS_MAX = 2,
    FLUSH_MS_MAX = 1000,
    FLUSH_LOOK_MS = 1,
};

struct relay {
    int fd;      /* the descriptor that the process writes to */
    int target;  /* a duplicate of the original descriptor */
    int out;     /* the pipe's read end */
    bool shares; /* this relay uses another relay's pipe */
    atomic_bool carries;
};

/* The relays are global, because descriptors belong to the whole process. */
static struct relay relays[RELAYS_MAX];
static atomic_int relays_count;

/* Writes all bytes to the target, however long that takes. After a write error, the rest is
 * lost. */
static void carry(int target, const char *bytes, size_t length)
{
    while (length > 0) {
        ssize_t written = write(target, bytes, length);
        if (written >= 0) {
            bytes += written;
            length -= (size_t)written;
        } else if (errno == EAGAIN) { /* another user of the open file has made it non-blocking */
            struct pollfd room = {.fd = target, .events = POLLOUT};
            (void)poll(&room, 1, -1);
        } else if (errno != EINTR) {
            return;
        }
    }
}

static void *run(void *relay)
{
    struct relay *r = relay;
    char bytes[PIPE_BUF];
    struct pollfd some = {.fd = r->out, .events = POLLIN};
    for (;;) {
        if (poll(&some, 1, -1) < 0)
            continue;
        /* Set the flag before the read empties the pipe, so that is_empty sees the bytes in
         * transit. */
        atomic_store(&r->carries, true);
        ssize_t length = read(r->out, bytes, sizeof bytes);
        if (length > 0)
            carry(r->target, bytes, (size_t)length);
        atomic_store(&r->carries, false);
        if (length == 0)
            return NULL;
    }
}

static bool start(struct relay *r)
{
    pthread_t thread;
    if (!thread_start(&thread, "relay", run, r))
        return false;
    (void)pthread_detach(thread);
    return true;
}

static bool is_same_file(int a, int b)
{
    struct stat one, other;
    return fstat(a, &one) == 0 && fstat(b, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

/* Returns the relay that already leads to the same file as `target`, or NULL. */
static const struct relay *find(int target)
{
    for (int i = 0; i < atomic_load(&relays_count); i++)
        if (is_same_file(relays[i].target, target))
            return &relays[i];
    return NULL;
}

static void flush_at_abort(int number)
{
    (void)number;
    relay_flush();
}

bool relay_begin(int fd)
{
    int count = atomic_load(&relays_count), ends[2];
    if (count == RELAYS_MAX)
        return false;
    struct relay *r = &relays[count];
    int target = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (target < 0)
        return false;
    const struct relay *same = find(target);
    *r = (struct relay){.fd = fd, .target = target, .shares = same != NULL};
    if (same != NULL) {
        r->out = same->out;
        (void)dup2(same->fd, fd);
        atomic_store(&relays_count, count + 1);
        return true;
    }
    if (pipe2(ends, O_CLOEXEC) != 0) {
        (void)close(target);
        return false;
    }
    r->out = ends[0];
    /* Only the write end is non-blocking, because the relay's thread may wait. */
    if (fcntl(ends[1], F_SETFL, O_NONBLOCK) != 0 || !start(r)) {
        (void)close(target);
        (void)close(ends[0]);
        (void)close(ends[1]);
        return false;
    }
    (void)dup2(ends[1], fd);
    (void)close(ends[1]);
    atomic_store(&relays_count, count + 1);
    /* abort() ends the process after this handler returns. */
    (void)signal(SIGABRT, flush_at_abort);
    return true;
}

/* NOLINTBEGIN(bugprone-signal-handler): ioctl and nanosleep are plain system calls on Linux. */
static bool is_empty(struct relay *r)
{
    int left = 0;
    return r->shares ||
           (ioctl(r->out, FIONREAD, &left) == 0 && left == 0 && !atomic_load(&r->carries));
}

static bool are_empty(void)
{
    for (int i = 0; i < atomic_load(&relays_count); i++)
        if (!is_empty(&relays[i]))
            return false;
    return true;
}

void relay_flush(void)
{
    const struct timespec pause = {.tv_nsec = FLUSH_LOOK_MS * NS_PER_MS};
    for (int i = 0; i < FLUSH_MS_MAX / FLUSH_LOOK_MS && !are_empty(); i++)
        (void)nanosleep(&pause, NULL);
}
/* NOLINTEND(bugprone-signal-handler) */

void relay_end(void)
{
    relay_flush();
    if (!are_empty())
        return;
    for (int i = 0; i < atomic_load(&relays_count); i++)
        (void)dup2(relays[i].target, relays[i].fd);
}
