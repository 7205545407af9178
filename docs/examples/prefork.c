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

static void check(coord_error e)
{
    if (e == COORD_OK)
        return;
    fprintf(stderr, "prefork: %s\n", coord_error_detail());
    exit(1);
}

/* The generation of a write is unique in the cell. */
static void serve(int listener)
{
    coord_client *client;
    coord_session *session;
    coord_write_options create = COORD_WRITE_OPTIONS_INIT;
    create.flags = COORD_CREATE;
    check(coord_client_open(NULL, NULL, &client));
    check(coord_session_open(client, NULL, &session));
    for (int peer; (peer = accept(listener, NULL, NULL)) >= 0; close(peer)) {
        coord_stat stat;
        check(coord_set(session, "/demo/ticket", "", 0, &create, DEADLINE_MS, &stat));
        dprintf(peer, "%" PRIu64 "\n", stat.content_generation);
    }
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

    coord_client *client;
    coord_session *session;
    coord_write_options ephemeral = COORD_WRITE_OPTIONS_INIT;
    ephemeral.flags = COORD_CREATE | COORD_EPHEMERAL | COORD_PARENTS;
    char address[32];
    size_t length = (size_t)snprintf(address, sizeof address, "127.0.0.1:%d", ntohs(at.sin_port));
    check(coord_client_open(NULL, NULL, &client));
    check(coord_session_open(client, NULL, &session));
    check(coord_set(session, "/demo/server", address, length, &ephemeral, DEADLINE_MS, NULL));

    int workers = 0;
    do {
        while (waitpid(-1, NULL, WNOHANG) > 0)
            workers--;
        while (workers < WORKERS && start_worker(listener))
            workers++;
    } while (sigtimedwait(&ends, NULL, &(struct timespec){.tv_sec = 1}) < 0 &&
             coord_session_state_now(session) != COORD_SESSION_EXPIRED);
    check(coord_session_close(session, DEADLINE_MS));
    coord_client_close(client);
    return 0;
}
