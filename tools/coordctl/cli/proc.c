/* proc.c - see proc.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/proc.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "tools/common/disk.h"

enum { STAT_BYTES_MAX = 4096, NAME_FIELD = 2, NAME_BYTES = 64 };

/* How many levels our PID namespace is below that of /proc. */
static size_t own_depth(void)
{
    pid_t pids[PID_LEVELS_MAX];
    size_t levels = pids_read("/proc/self/status", pids);
    return levels > 0 ? levels - 1 : 0;
}

pid_t proc_listed_pid(pid_t own)
{
    char name[NAME_BYTES];
    pid_t pids[PID_LEVELS_MAX] = {0};
    if (own_depth() == 0)
        return own;
    int fd = (int)syscall(SYS_pidfd_open, own, 0);
    if (fd < 0)
        return 0;
    snprintf(name, sizeof(name), "/proc/self/fdinfo/%d", fd);
    size_t levels = pids_read(name, pids);
    close(fd);
    return levels > 0 ? pids[0] : 0;
}

pid_t proc_own_pid(pid_t listed)
{
    return pid_at_depth(listed, own_depth());
}

int64_t proc_stat_field(uint32_t pid, enum proc_field field)
{
    char path[sizeof("/proc/4294967295/stat")];
    size_t length;
    snprintf(path, sizeof(path), "/proc/%" PRIu32 "/stat", pid);
    char *text = disk_read((struct place){AT_FDCWD, path}, STAT_BYTES_MAX, &length);
    const char *at = text != NULL ? strrchr(text, ')') : NULL; /* the name may contain blanks */
    for (int i = NAME_FIELD; at != NULL && i < (int)field; i++)
        at = strchr(at + 1, ' ');
    int64_t value = at != NULL ? strtoll(at, NULL, 0) : 0;
    free(text);
    return value;
}
