/* interrupt.c - see interrupt.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/interrupt.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "libcoord/src/guard/process_list.h"

_Noreturn static void sleep_until_closed(const int life[2])
{
    sigset_t all, key;
    char none;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    (void)prctl(PR_SET_NAME, "coord-ctrl-c");
    close(life[1]);
    if (dup2(life[0], STDIN_FILENO) < 0)
        _exit(1);
    closefrom(STDOUT_FILENO);
    sigemptyset(&key);
    sigaddset(&key, SIGINT);
    struct pollfd sources[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                               {.fd = signalfd(-1, &key, 0), .events = POLLIN}};
    if (poll(sources, 2, -1) > 0 && sources[0].revents == 0)
        kill(getppid(), SIGCHLD);
    _exit(read(STDIN_FILENO, &none, 1) != 0);
}

void interrupt_watch_start(struct interrupt_watch *w, pid_t group)
{
    pid_t own[PID_LEVELS_MAX];
    int life[2];
    w->pid = 0;
    if (pids_read("/proc/self/status", own) != 1 || pipe2(life, O_CLOEXEC) != 0)
        return;
    pid_t pid = fork();
    if (pid == 0)
        sleep_until_closed(life);
    close(life[0]);
    if (pid > 0 && setpgid(pid, group) == 0)
        *w = (struct interrupt_watch){.pid = pid, .group = group, .life = life[1]};
    else
        close(life[1]);
}

bool interrupt_watch_is_due(const struct interrupt_watch *w)
{
    struct process_list none = {.until_ns = 0};
    struct process child = {.listed = w->pid};
    if (w->pid != 0)
        process_list_read_status(&none, &child);
    return (child.pending >> (SIGINT - 1) & 1) != 0;
}

/* A pending signal cannot be cleared from outside, so a new child replaces the old one. */
bool interrupt_watch_take(struct interrupt_watch *w)
{
    struct interrupt_watch old = *w;
    if (!interrupt_watch_is_due(w))
        return false;
    interrupt_watch_start(w, old.group);
    interrupt_watch_stop(&old);
    return true;
}

void interrupt_watch_stop(struct interrupt_watch *w)
{
    if (w->pid != 0)
        close(w->life);
    w->pid = 0;
}
