/* failing_proc.c - a library to preload. With COORD_FAILING_PROC=children the kernel lists no
 * children. With COORD_FAILING_PROC=stalled, the files of a process that can wait for its locks
 * never answer. With `missed`, the file that the link COORD_FAILING_LINK names is missing. With
 * `status`, a pidfd does not tell how its process has ended, as before Linux 6.15. With
 * `eager`, a descriptor that gets O_ASYNC signals its owner at once, as under gVisor. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool fails(const char *fault, const char *pattern, const char *path)
{
    const char *chosen = getenv("COORD_FAILING_PROC");
    return chosen != NULL && strcmp(chosen, fault) == 0 &&
           fnmatch(pattern, path, FNM_EXTMATCH) == 0;
}

__attribute__((visibility("default"))) FILE *fopen(const char *path, const char *mode)
{
    while (fails("stalled", "/proc/[0-9]*/@(cmdline|environ|maps|stat)", path))
        pause();
    char missed[64] = "";
    const char *link = getenv("COORD_FAILING_LINK");
    bool is_missed = link != NULL && readlink(link, missed, sizeof(missed) - 1) > 0 &&
                     fails("missed", missed, path);
    if (!is_missed && !fails("children", "/proc/*/children", path))
        return (__extension__(__typeof__(fopen) *) dlsym(RTLD_NEXT, "fopen"))(path, mode);
    errno = ENOENT;
    return NULL;
}

__attribute__((visibility("default"))) int ioctl(int fd, unsigned long request, ...)
{
    enum { PIDFD_REQUESTS = 0xFF };
    va_list rest;
    va_start(rest, request);
    void *argument = va_arg(rest, void *);
    va_end(rest);
    if (_IOC_TYPE(request) != PIDFD_REQUESTS || !fails("status", "", ""))
        return (int)syscall(SYS_ioctl, fd, request, argument);
    errno = ENOTTY;
    return -1;
}

__attribute__((visibility("default"))) int fcntl(int fd, int command, ...)
{
    va_list rest;
    va_start(rest, command);
    long argument = va_arg(rest, long);
    va_end(rest);
    __typeof__(fcntl) *next = __extension__(__typeof__(fcntl) *) dlsym(RTLD_NEXT, "fcntl");
    if (command == F_SETFL && (argument & O_ASYNC) != 0 && fails("eager", "", "") &&
        (next(fd, F_GETFL) & O_ASYNC) == 0 && next(fd, F_GETOWN) != 0)
        kill(next(fd, F_GETOWN), next(fd, F_GETSIG));
    return next(fd, command, argument);
}
