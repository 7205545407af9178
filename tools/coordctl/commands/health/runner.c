/* runner.c - see runner.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/health/runner.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "libcoord/src/guard/process_list.h"
#include "tools/common/memory.h"
#include "tools/coordctl/cli/signals.h"

#define RUNNER_NAME     "coord-check"
#define RUNNER_ARGUMENT "--run-checks"

enum {
    STRAYS_MAX = 8, /* while so many processes cannot be killed, each run fails without a start */
    READ_BYTES = 65536, /* the capacity of a pipe */
    SWEEP_PAUSE_MS = 2,
};

/* ---- in coordctl ---- */

/* The runner has its own process group and blocks all signals, so that it outlives coordctl. */
int runner_start(const char *command, char *const *environment)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;
    char name[] = RUNNER_NAME, meant[] = RUNNER_ARGUMENT, *text = memory_join(command, "", "");
    char *const argv[] = {name, meant, text, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t all;
    pid_t pid;
    sigfillset(&all);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
        posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_WRONLY, 0);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
    posix_spawnattr_setsigmask(&attributes, &all);
    int error = posix_spawn(&pid, "/proc/self/exe", &actions, &attributes, argv, environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    free(text);
    close(ends[1]);
    if (error == 0)
        return ends[0];
    close(ends[0]);
    errno = error;
    return -1;
}

/* ---- in the runner ---- */

struct runner {
    const char *command;
    int exits; /* a signalfd for CHLD */
    size_t strays_count;
};

_Noreturn static void become_check(const char *command, int output, pid_t runner)
{
    sigset_t none;
    sigemptyset(&none);
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (setpgid(0, 0) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == runner &&
        dup2(nothing, STDIN_FILENO) >= 0 && dup2(output, STDOUT_FILENO) >= 0 &&
        dup2(output, STDERR_FILENO) >= 0 && sigprocmask(SIG_SETMASK, &none, NULL) == 0)
        execl("/bin/sh", "sh", "-c", command, (char *)NULL);
    dprintf(output, "/bin/sh: %s", strerror(errno));
    _exit(CODE_NOT_EXECUTABLE);
}

/* Reads once, so that endless output cannot hold up the timeout. Returns false at its end. */
static bool read_output(int fd, char tail[RUNNER_OUTPUT_BYTES])
{
    static char bytes[RUNNER_OUTPUT_BYTES + READ_BYTES];
    size_t length = strlen(tail);
    memcpy(bytes, tail, length + 1);
    ssize_t got = read(fd, bytes + length, READ_BYTES);
    if (got <= 0)
        return got < 0;
    length += (size_t)got;
    size_t kept = length < RUNNER_OUTPUT_BYTES ? length : RUNNER_OUTPUT_BYTES - 1;
    memcpy(tail, bytes + length - kept, kept);
    for (char *nul; (nul = memchr(tail, '\0', kept)) != NULL;)
        *nul = ' ';
    tail[kept] = '\0';
    return true;
}

/* Returns false if the time is up first, or coordctl has gone. The shell stays a zombie, so that no
 * other group gets its number. */
static bool await_exit(const struct runner *r, pid_t shell, int output, int64_t timeout_ms,
                       struct run_result *result, int *ret_code)
{
    struct pollfd sources[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                               {.fd = r->exits, .events = POLLIN},
                               {.fd = output, .events = POLLIN}};
    for (int64_t end_ms = signals_now_ms() + timeout_ms;;) {
        siginfo_t end = {.si_pid = 0};
        if (waitid(P_PID, (id_t)shell, &end, WEXITED | WNOHANG | WNOWAIT) == 0 && end.si_pid != 0) {
            *ret_code = end.si_status + (end.si_code == CLD_EXITED ? 0 : CODE_SIGNAL);
            return true;
        }
        int64_t left_ms = end_ms - signals_now_ms();
        if (left_ms <= 0 || sources[0].revents != 0)
            return false;
        (void)poll(sources, sizeof(sources) / sizeof(sources[0]), (int)left_ms);
        struct signalfd_siginfo taken;
        if (sources[1].revents != 0 && read(r->exits, &taken, sizeof(taken)) > 0)
            child_reap_others(shell);
        if (sources[2].revents != 0 && !read_output(output, result->output))
            sources[2].fd = -1;
    }
}

/* Reaps our children, and returns whether one is left. */
static bool has_children(void)
{
    pid_t pid;
    while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
        continue;
    return pid == 0;
}

/* Kills all our descendants, and returns how many still live. */
static size_t sweep(void)
{
    for (int64_t end_ms = signals_now_ms() + RUNNER_SWEEP_MS; has_children();) {
        struct process_list list;
        const struct process *p;
        size_t living_count = 0;
        process_list_init(&list);
        process_list_add_descendants(&list);
        for (size_t i = 0; (p = process_list_at(&list, i)) != NULL; i++) {
            if (!p->is_dead && p->pid > 1) {
                kill(p->pid, SIGKILL);
                living_count++;
            }
        }
        process_list_release(&list);
        if (signals_now_ms() >= end_ms)
            return living_count;
        signals_sleep(SWEEP_PAUSE_MS);
    }
    return 0;
}

static void run_once(struct runner *r, int64_t timeout_ms, struct run_result *result)
{
    if (r->strays_count >= STRAYS_MAX && (r->strays_count = sweep()) >= STRAYS_MAX) {
        snprintf(result->how, sizeof(result->how),
                 "not started, because %zu processes of earlier runs cannot be killed",
                 r->strays_count);
        return;
    }
    int output[2] = {-1, -1}, code = 0;
    pid_t self = getpid(), shell = pipe2(output, O_CLOEXEC) == 0 ? fork() : -1;
    if (shell == 0)
        become_check(r->command, output[1], self);
    if (shell < 0)
        snprintf(result->how, sizeof(result->how), "not started: %s", strerror(errno));
    close(output[1]);
    if (shell > 0) {
        (void)fcntl(output[0], F_SETFL, O_NONBLOCK);
        bool has_exited = await_exit(r, shell, output[0], timeout_ms, result, &code);
        kill(-shell, SIGKILL); /* works without /proc */
        r->strays_count = sweep();
        (void)read_output(output[0], result->output);
        result->has_passed = has_exited && code == 0;
        if (has_exited)
            snprintf(result->how, sizeof(result->how), "exit code %d", code);
        else
            snprintf(result->how, sizeof(result->how), "timed out after %" PRId64 " ms",
                     timeout_ms);
    }
    close(output[0]);
    for (size_t n = strlen(result->output); n > 0 && isspace((unsigned char)result->output[n - 1]);)
        result->output[--n] = '\0';
}

/* A caller of sudo or of a forced SSH command chooses the arguments, but not the name in argv[0].
 * The runner also wants a socket of its own user. */
static bool is_started_by_coordctl(void)
{
    struct ucred peer;
    socklen_t length = sizeof(peer);
    return !is_set_id() && getsockopt(STDIN_FILENO, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 &&
           peer.uid == geteuid();
}

void runner_main(int argc, char **argv)
{
    if (argc != 3 || strcmp(argv[0], RUNNER_NAME) != 0 || strcmp(argv[1], RUNNER_ARGUMENT) != 0)
        return;
    if (!is_started_by_coordctl())
        refuse_internal_use(RUNNER_ARGUMENT);
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    (void)close_range(STDERR_FILENO + 1, UINT_MAX, 0);
    (void)prctl(PR_SET_NAME, RUNNER_NAME);
    struct runner r = {.command = argv[2], .exits = signalfd(-1, &child, SFD_CLOEXEC)};
    if (r.exits < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
        _exit(CODE_NOT_EXECUTABLE);
    int64_t timeout_ms;
    while (read(STDIN_FILENO, &timeout_ms, sizeof(timeout_ms)) == (ssize_t)sizeof(timeout_ms)) {
        struct run_result result = {.has_passed = false};
        run_once(&r, timeout_ms, &result);
        (void)send(STDIN_FILENO, &result, sizeof(result), MSG_NOSIGNAL);
    }
    _exit(0);
}
