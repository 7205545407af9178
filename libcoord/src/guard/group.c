/* group.c - see group.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/group.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { STAT_BYTES = 1024, NAME_BYTES = 64 };

enum member { NOT_OF_IT, DEAD, ALIVE };

/* As proc(5) has it. A first thread that has ended is called a zombie like a process that
 * has, but then the process has other threads. */
static enum member judge(const char *stat, pid_t group)
{
    char state;
    int its_group;
    long threads;
    const char *behind_name = strrchr(stat, ')');
    if (behind_name == NULL ||
        sscanf(behind_name + 1,
               " %c %*d %d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d "
               "%*d %ld",
               &state, &its_group, &threads) != 3)
        return ALIVE;
    if (its_group != group)
        return NOT_OF_IT;
    return (state == 'Z' || state == 'X') && threads <= 1 ? DEAD : ALIVE;
}

static enum member look_at(int proc, const char *pid, pid_t group)
{
    char name[NAME_BYTES], stat[STAT_BYTES];
    snprintf(name, sizeof(name), "%.20s/stat", pid);
    int fd = openat(proc, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? NOT_OF_IT : ALIVE;
    ssize_t got = read(fd, stat, sizeof(stat) - 1);
    int error = errno;
    close(fd);
    if (got <= 0)
        return got < 0 && error != ESRCH ? ALIVE : NOT_OF_IT;
    stat[got] = '\0';
    return judge(stat, group);
}

/* /proc may hide what is not ours, or be that of another PID namespace. */
static bool shows_all(int proc)
{
    char self[NAME_BYTES] = "";
    return readlinkat(proc, "self", self, sizeof(self) - 1) > 0 &&
           strtol(self, NULL, 10) == getpid() && faccessat(proc, "1/stat", R_OK, 0) == 0;
}

/* When we die, the kernel closes one end of the pipe, and signals the owner of the other. */
bool group_dies_with_us(pid_t group)
{
    int ends[2];
    bool ok = pipe2(ends, O_CLOEXEC) == 0;
    for (int i = 0; ok && i < 2; i++)
        ok = fcntl(ends[i], F_SETOWN, -group) == 0 && fcntl(ends[i], F_SETSIG, SIGKILL) == 0 &&
             fcntl(ends[i], F_SETFL, O_ASYNC) == 0;
    return ok;
}

bool group_is_dead(pid_t group)
{
    if (kill(-group, 0) != 0 && errno == ESRCH)
        return true;
    DIR *proc = opendir("/proc");
    if (proc == NULL)
        return false;
    bool some_dead = false, some_alive = !shows_all(dirfd(proc));
    struct dirent *entry;
    while (!some_alive && (entry = readdir(proc)) != NULL) {
        if (entry->d_name[0] < '0' || entry->d_name[0] > '9')
            continue;
        enum member member = look_at(dirfd(proc), entry->d_name, group);
        some_dead |= member == DEAD;
        some_alive = member == ALIVE;
    }
    closedir(proc);
    return some_dead && !some_alive;
}
