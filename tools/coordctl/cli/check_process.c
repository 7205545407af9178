/* check_process.c - coordctl's side of check_process.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/check_process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "tools/common/memory.h"
#include "tools/coordctl/cli/check_request.h"

/* The process blocks all signals, so that it outlives coordctl. */
int check_process_start(struct check_process *p, const char *command, const char *file,
                        struct run_plan surroundings)
{
    int ends[2];
    p->socket = -1;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return errno;
    char name[] = PROCESS_NAME, meant[] = PROCESS_ARGUMENT, *text = memory_join(command, "", "");
    char *first = file != NULL ? memory_join(file, "", "") : NULL;
    char *const argv[] = {name, meant, text, first, NULL};
    struct run_plan plan = surroundings;
    plan.program = "/proc/self/exe";
    plan.argv = argv;
    plan.descriptors[SOCKET_FD] = ends[1];
    plan.blocks_signals = true;
    int error = run_start(&p->run, &plan);
    free(text);
    free(first);
    close(ends[1]);
    if (error == 0)
        p->socket = ends[0];
    else
        close(ends[0]);
    return error;
}

bool check_process_ask(const struct check_process *p, int64_t timeout_ms, bool captures)
{
    const struct request request = {timeout_ms, captures};
    return send(p->socket, &request, sizeof(request), MSG_NOSIGNAL) > 0;
}

bool check_process_take(const struct check_process *p, struct check_result *result)
{
    if (recv(p->socket, result, sizeof(*result), MSG_DONTWAIT) == (ssize_t)sizeof(*result))
        return true;
    *result = (struct check_result){.code = CODE_SIGNAL + SIGKILL,
                                    .how = "the process " PROCESS_NAME " gave no result"};
    return false;
}

/* The other end of the socket closes when the check is dead. */
void check_process_dismiss(struct check_process *p)
{
    if (p->socket < 0)
        return;
    struct pollfd hang_up = {.fd = p->socket};
    shutdown(p->socket, SHUT_WR);
    (void)poll(&hang_up, 1, CHECK_LATE_MS);
    close(p->socket);
    p->socket = -1;
}
