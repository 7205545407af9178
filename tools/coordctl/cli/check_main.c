/* check_main.c - the process of check_process.h itself. */
#define _GNU_SOURCE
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

#include "libcoord/base/check.h"
#include "libcoord/src/guard/group.h"
#include "libcoord/src/guard/process.h"
#include "libcoord/src/guard/process_list.h"
#include "tools/common/disk.h"
#include "tools/coordctl/cli/check_process.h"
#include "tools/coordctl/cli/check_request.h"
#include "tools/coordctl/cli/signals.h"

enum {
    READ_BYTES = 65536, /* the capacity of a pipe */
    SWEEP_PAUSE_MS = 2,
};

struct checks {
    char *const *argv; /* of the shell */
    int exits;         /* a signalfd for CHLD */
    size_t strays_count;
    struct group_ties ties; /* they kill a run's process group if we are killed */
};

/* Reads once, so that endless output cannot hold up the timeout. Returns false at its end. */
static bool read_output(int fd, char tail[CHECK_OUTPUT_BYTES])
{
    static char bytes[CHECK_OUTPUT_BYTES + READ_BYTES];
    size_t length = strlen(tail);
    memcpy(bytes, tail, length + 1);
    ssize_t got = read(fd, bytes + length, READ_BYTES);
    if (got <= 0)
        return got < 0;
    length += (size_t)got;
    size_t kept = length < CHECK_OUTPUT_BYTES ? length : CHECK_OUTPUT_BYTES - 1;
    memcpy(tail, bytes + length - kept, kept);
    for (char *nul; (nul = memchr(tail, '\0', kept)) != NULL;)
        *nul = ' ';
    tail[kept] = '\0';
    return true;
}

/* Returns false if the time is up first, or coordctl has gone. `output` may be -1. */
static bool await_exit(const struct checks *c, struct run *shell, int output, int64_t timeout_ms,
                       struct check_result *result)
{
    struct pollfd sources[] = {{.fd = SOCKET_FD, .events = POLLIN},
                               {.fd = c->exits, .events = POLLIN},
                               {.fd = output, .events = POLLIN}};
    for (int64_t end_ms = signals_now_ms() + timeout_ms; !run_has_ended(shell);) {
        int64_t left_ms = end_ms - signals_now_ms();
        if (left_ms <= 0 || sources[0].revents != 0)
            return false;
        (void)poll(sources, sizeof(sources) / sizeof(sources[0]),
                   left_ms < INT_MAX ? (int)left_ms : INT_MAX);
        struct signalfd_siginfo taken;
        if (sources[1].revents != 0)
            CHECK(read(c->exits, &taken, sizeof(taken)) > 0);
        if (sources[2].revents != 0 && !read_output(output, result->output))
            sources[2].fd = -1;
    }
    return true;
}

/* Kills all our descendants, and returns how many still live. */
static size_t sweep(void)
{
    for (int64_t end_ms = signals_now_ms() + CHECK_SWEEP_MS; run_reap();) {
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

static void supervise(struct checks *c, struct run *shell, int output, int64_t timeout_ms,
                      struct check_result *result)
{
    (void)group_tie_to_us(&c->ties, shell->pid, SIGKILL);
    result->has_timed_out = !await_exit(c, shell, output, timeout_ms, result);
    run_signal(shell, SIGKILL, false); /* works without /proc */
    group_untie(&c->ties, shell->pid);
    c->strays_count = sweep();
    result->has_strays = c->strays_count > 0;
    result->code = result->has_timed_out ? CODE_SIGNAL + SIGKILL : shell->code;
    if (result->has_timed_out)
        snprintf(result->how, sizeof(result->how), "timed out after %" PRId64 " ms", timeout_ms);
    else
        snprintf(result->how, sizeof(result->how), "exit code %d", result->code);
}

static void run_once(struct checks *c, const struct request *request, struct check_result *result)
{
    if (c->strays_count >= RUN_STRAYS_MAX && (c->strays_count = sweep()) >= RUN_STRAYS_MAX) {
        snprintf(result->how, sizeof(result->how),
                 "not started, because %zu processes of earlier runs cannot be killed",
                 c->strays_count);
        return;
    }
    int output[2] = {-1, -1}, error = 0;
    struct run shell;
    struct run_plan plan = {.program = "/bin/sh", .argv = c->argv, .environment = environ};
    if (request->captures) {
        error = pipe2(output, O_CLOEXEC) == 0 ? 0 : errno;
        (void)fcntl(output[0], F_SETFL, O_NONBLOCK);
        plan.descriptors[STDOUT_FILENO] = plan.descriptors[STDERR_FILENO] = output[1];
    }
    if (error == 0)
        error = run_start(&shell, &plan);
    disk_close(output[1]);
    if (error == 0)
        supervise(c, &shell, output[0], request->timeout_ms, result);
    else
        snprintf(result->how, sizeof(result->how), "not started: %s", strerror(error));
    if (output[0] >= 0)
        (void)read_output(output[0], result->output);
    disk_close(output[0]);
    for (size_t n = strlen(result->output); n > 0 && isspace((unsigned char)result->output[n - 1]);)
        result->output[--n] = '\0';
}

/* A caller of sudo or of a forced SSH command chooses the arguments, but not the name in argv[0].
 * The process also wants a socket of its own user. */
static bool is_started_by_coordctl(void)
{
    struct ucred peer;
    socklen_t length = sizeof(peer);
    return !is_set_id() && getsockopt(SOCKET_FD, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 &&
           peer.uid == geteuid();
}

void check_process_main(int argc, char **argv)
{
    if (argc < 3 || strcmp(argv[0], PROCESS_NAME) != 0 || strcmp(argv[1], PROCESS_ARGUMENT) != 0)
        return;
    if (!is_started_by_coordctl())
        refuse_internal_use(PROCESS_ARGUMENT);
    signals_hold();
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    (void)close_range(SOCKET_FD + 1, UINT_MAX, 0);
    (void)fcntl(SOCKET_FD, F_SETFD, FD_CLOEXEC);
    (void)prctl(PR_SET_NAME, PROCESS_NAME);
    char shell[] = "sh", dash_c[] = "-c";
    char *const words[] = {shell, dash_c, argv[2], shell, argv[3], NULL};
    struct checks c = {.argv = words, .exits = signalfd(-1, &child, SFD_CLOEXEC)};
    if (c.exits < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
        _exit(CODE_NOT_EXECUTABLE);
    struct request request;
    while (read(SOCKET_FD, &request, sizeof(request)) == (ssize_t)sizeof(request)) {
        struct check_result result = {.code = CODE_NOT_EXECUTABLE};
        run_once(&c, &request, &result);
        (void)send(SOCKET_FD, &result, sizeof(result), MSG_NOSIGNAL);
    }
    close(SOCKET_FD);
    while (wait(NULL) > 0) /* `watch` counts this process in place of its strays */
        continue;
    _exit(0);
}
