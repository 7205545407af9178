/* failing_clock.c - a library to preload. It adds COORD_FAILING_CLOCK seconds to the Unix time. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *ret)
{
    int status = (int)syscall(SYS_clock_gettime, clock, ret);
    const char *offset = clock == CLOCK_REALTIME ? getenv("COORD_FAILING_CLOCK") : NULL;
    if (status == 0 && offset != NULL)
        ret->tv_sec += strtol(offset, NULL, 10);
    return status;
}
