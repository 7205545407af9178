/* process.c - see process.h. */
#define _GNU_SOURCE
#include "libcoord/src/guard/process.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

int child_code(int status)
{
    return WIFSIGNALED(status) ? CODE_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);
}

pid_t child_peek(int id_type, pid_t id)
{
    siginfo_t info = {.si_pid = 0};
    int options = WEXITED | WNOHANG | WNOWAIT | __WALL;
    return waitid((idtype_t)id_type, (id_t)id, &info, options) == 0 ? info.si_pid : -1;
}

void child_reap_others(pid_t kept)
{
    pid_t pid;
    for (int i = 0; i < REAPED_MAX && (pid = child_peek(P_ALL, 0)) > 0 && pid != kept; i++)
        waitpid(pid, NULL, __WALL);
}

size_t pids_read(const char *status_name, pid_t ret[PID_LEVELS_MAX])
{
    static const char key[] = "NSpid:";
    char *line = NULL;
    size_t line_bytes = 0, count = 0;
    FILE *file = fopen(status_name, "re");
    while (file != NULL && count == 0 && getline(&line, &line_bytes, file) > 0) {
        if (strncmp(line, key, strlen(key)) != 0)
            continue;
        char *at = line + strlen(key);
        for (long pid; count < PID_LEVELS_MAX && (pid = strtol(at, &at, 10)) > 0;)
            ret[count++] = (pid_t)pid;
    }
    free(line);
    if (file != NULL)
        fclose(file);
    return count;
}

pid_t pid_at_depth(pid_t listed, size_t depth)
{
    char name[sizeof("/proc/-2147483648/status")];
    pid_t pids[PID_LEVELS_MAX];
    if (depth == 0)
        return listed;
    snprintf(name, sizeof(name), "/proc/%d/status", (int)listed);
    return pids_read(name, pids) > depth ? pids[depth] : 0;
}

void signals_get_ignored(sigset_t *ret)
{
    struct sigaction now;
    sigemptyset(ret);
    for (int number = 1; number <= SIGRTMAX; number++)
        if (sigaction(number, NULL, &now) == 0 && now.sa_handler == SIG_IGN)
            sigaddset(ret, number);
}

/* Returns whether a signal is forwarded to the command. Faults and SIGCHLD are not, because they
 * concern this process. Nor are the stop signals: a stopped command would keep the lock, and the
 * shell, which does not know its process group, could not continue it. */
static bool is_forwarded(int number)
{
    static const int own[] = {SIGKILL, SIGCHLD, SIGSEGV, SIGBUS,  SIGFPE,  SIGILL,
                              SIGTRAP, SIGSYS,  SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU};
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        if (number == own[i])
            return false;
    return true;
}

void signals_add_forwarded(sigset_t *set, const sigset_t *ignored)
{
    for (int number = 1; number <= SIGRTMAX; number++)
        if (is_forwarded(number) && sigismember(ignored, number) != 1)
            sigaddset(set, number);
}

void signals_reset_at_spawn(posix_spawnattr_t *attributes, const sigset_t *ignored)
{
    sigset_t reset;
    /* sigfillset omits glibc's two internal signals, which posix_spawn would leave ignored. */
    memset(&reset, 0xff, sizeof(reset));
    for (int number = 1; number <= SIGRTMAX; number++)
        if (sigismember(ignored, number) == 1)
            sigdelset(&reset, number);
    posix_spawnattr_setsigdefault(attributes, &reset);
}

int descriptor_of(const char *text)
{
    char *end;
    long fd = strtol(text, &end, 10);
    return end == text || *end != '\0' || fd < 0 || fd > INT_MAX ? -1 : (int)fd;
}

bool is_set_id(void)
{
    return getauxval(AT_SECURE) != 0 || getuid() != geteuid() || getgid() != getegid();
}

/* A caller of sudo or of a forced SSH command chooses the arguments and the standard descriptors,
 * but cannot pass a further pipe that this user has created. */
bool is_own_pipe(int fd)
{
    struct stat s;
    return !is_set_id() && fd > STDERR_FILENO && fstat(fd, &s) == 0 && S_ISFIFO(s.st_mode) &&
           s.st_uid == geteuid();
}

_Noreturn void refuse_internal_use(const char *argument)
{
    (void)fprintf(stderr, "%s is for internal use by libcoord\n", argument);
    _exit(CODE_NOT_EXECUTABLE);
}
