/* runner.c - see runner.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/runner.h"

#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

#include "libcoord/src/guard/process.h"
#include "tools/coordctl/cli/signals.h"

int run_start(struct run *r, const struct run_plan *plan)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t blocked;
    (plan->blocks_signals ? sigfillset : sigemptyset)(&blocked);
    posix_spawn_file_actions_init(&actions);
    for (int fd = 0; fd < RUN_DESCRIPTORS_COUNT; fd++)
        if (plan->descriptors[fd] != 0)
            posix_spawn_file_actions_adddup2(&actions, plan->descriptors[fd], fd);
    posix_spawnattr_init(&attributes);
    int apart = plan->has_own_session ? POSIX_SPAWN_SETSID : POSIX_SPAWN_SETPGROUP;
    posix_spawnattr_setflags(&attributes,
                             (short)(apart | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF));
    posix_spawnattr_setsigmask(&attributes, &blocked);
    signals_set_spawn_defaults(&attributes);
    *r = (struct run){.has_ended = false};
    int error =
        posix_spawnp(&r->pid, plan->program, &actions, &attributes, plan->argv, plan->environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

void run_signal(const struct run *r, int number, bool asks_to_end)
{
    if (kill(-r->pid, number) != 0 && !r->has_ended) /* the program may have left its group */
        kill(r->pid, number);
    if (asks_to_end)
        run_signal(r, SIGCONT, false);
}

bool run_has_ended(struct run *r)
{
    if (r->has_ended)
        return true;
    siginfo_t end = {.si_pid = 0};
    child_reap_others(r->pid);
    if (waitid(P_PID, (id_t)r->pid, &end, WEXITED | WNOHANG | WNOWAIT) == 0 && end.si_pid != 0) {
        r->has_ended = true;
        r->code = end.si_status + (end.si_code == CLD_EXITED ? 0 : CODE_SIGNAL);
    }
    return r->has_ended;
}

bool run_reap(void)
{
    pid_t pid;
    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
        continue;
    return pid == 0;
}
