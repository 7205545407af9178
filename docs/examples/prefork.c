/* A prefork server that gives each connection a unique ticket number. The parent announces the
 * address in /demo/server and replaces workers that die. Each worker opens its own client. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <coord/coord.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WORKERS = 3, DEADLINE_MS = 30000 };

static coord_keeper *connect_or_exit(void)
{
    coord_keeper *keeper;
    if (coord_keeper_connect(NULL, NULL, NULL, &keeper) == COORD_OK)
        return keeper;
    fprintf(stderr, "prefork: %s\n", coord_error_detail());
    exit(1);
}

/* The generation of a write is unique in the cell. */
static void serve(int listener)
{
    coord_keeper *keeper = connect_or_exit();
    coord_write_options create = COORD_WRITE_OPTIONS_INIT;
    create.flags = COORD_CREATE | COORD_PARENTS;
    for (int peer; (peer = accept(listener, NULL, NULL)) >= 0; close(peer)) {
        coord_session *session = NULL;
        coord_stat stat;
        if (coord_keeper_borrow(keeper, DEADLINE_MS, &session) == COORD_OK &&
            coord_set(session, "/demo/ticket", "", 0, &create, DEADLINE_MS, &stat) == COORD_OK)
            dprintf(peer, "%" PRIu64 "\n", stat.content_generation);
        else
            fprintf(stderr, "prefork: no ticket: %s\n", coord_error_detail());
        coord_keeper_return(session);
    }
}

static void announce(coord_keeper *keeper, int port)
{
    char address[32];
    size_t length = (size_t)snprintf(address, sizeof address, "127.0.0.1:%d", port);
    if (coord_keeper_register(keeper, "/demo/server", address, length, NULL) == COORD_OK)
        return;
    fprintf(stderr, "prefork: %s\n", coord_error_detail());
    exit(1);
}

static bool start_worker(int listener)
{
    pid_t parent = getpid(), pid = fork();
    if (pid != 0)
        return pid > 0;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
        serve(listener);
    _exit(1);
}

int main(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (listener < 0 || bind(listener, (struct sockaddr *)&at, size) != 0 ||
        listen(listener, SOMAXCONN) != 0 ||
        getsockname(listener, (struct sockaddr *)&at, &size) != 0) {
        perror("prefork");
        return 1;
    }
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    signal(SIGPIPE, SIG_IGN);

    coord_keeper *keeper = connect_or_exit();
    announce(keeper, ntohs(at.sin_port));
    int workers = 0;
    do {
        while (waitpid(-1, NULL, WNOHANG) > 0)
            workers--;
        while (workers < WORKERS && start_worker(listener))
            workers++;
    } while (sigtimedwait(&ends, NULL, &(struct timespec){.tv_sec = 1}) < 0);
    coord_keeper_close(keeper, 2000);
    return 0;
}
