/* descriptor.c - see descriptor.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/descriptor.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "libcoord/base/bytes.h"
#include "libcoord/base/check.h"
#include "libcoord/src/io/thread.h"
#include "libcoord/src/io/uncancellable.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* held across fork() */
static struct buffer is_ours;                             /* a byte for each descriptor number */
static size_t open_count;

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

static void in_child(void)
{
    UNCANCELLABLE;
    for (size_t fd = 0; fd < is_ours.length; fd++)
        if (is_ours.data[fd] != 0)
            (void)close((int)fd);
    buffer_clear(&is_ours);
    open_count = 0;
    unlock();
}

AT_LOAD static void watch_forks(void)
{
    CHECK(pthread_atfork(lock, unlock, in_child) == 0);
}

static int record(int fd)
{
    int error = errno;
    if (fd >= 0 && fd <= STDERR_FILENO) {
        int low = fd;
        fd = fcntl(low, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
        error = errno;
        (void)close(low);
    }
    if (fd >= 0) {
        while (is_ours.length <= (size_t)fd)
            buffer_put_u8(&is_ours, 0);
        is_ours.data[fd] = 1;
        open_count++;
    }
    errno = error;
    return fd;
}

static int record_and_unlock(int fd)
{
    fd = record(fd);
    unlock();
    return fd;
}

int descriptor_pipe(int ends[2])
{
    lock();
    if (pipe2(ends, O_NONBLOCK | O_CLOEXEC) != 0)
        return record_and_unlock(-1);
    ends[0] = record(ends[0]);
    ends[1] = record_and_unlock(ends[1]);
    if (ends[0] >= 0 && ends[1] >= 0)
        return 0;
    descriptor_close(ends[0]);
    descriptor_close(ends[1]);
    return -1;
}

int descriptor_socket(int family)
{
    lock();
    return record_and_unlock(socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

int descriptor_epoll(void)
{
    lock();
    return record_and_unlock(epoll_create1(EPOLL_CLOEXEC));
}

int descriptor_timer(void)
{
    lock();
    return record_and_unlock(timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC));
}

int descriptor_event(void)
{
    lock();
    return record_and_unlock(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
}

int descriptor_process(pid_t pid)
{
    lock();
    return record_and_unlock((int)syscall(SYS_pidfd_open, pid, 0));
}

void descriptor_close(int fd)
{
    UNCANCELLABLE;
    if (fd < 0)
        return;
    lock();
    is_ours.data[fd] = 0;
    (void)close(fd);
    if (--open_count == 0)
        buffer_release(&is_ours);
    unlock();
}
