/* `server PORT` answers UDP requests in 32 threads, until it gets SIGTERM. A request is the number
 * of an account. Among all copies of this server, only one thread works on an account at a time. */
#define _GNU_SOURCE 1
#include <arpa/inet.h>
#include <coord/coord.h>
#include <err.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static coord_keeper *keeper;
static int fd;

static void *serve(void *unused)
{
    for (coord_error e = COORD_OK; e != COORD_ERR_CANCELLED;) {
        char request[32] = "", path[64];
        struct sockaddr peer = {0};
        coord_lock *lock = NULL;
        recvfrom(fd, request, sizeof request - 1, 0, &peer, &(socklen_t){sizeof peer});
        snprintf(path, sizeof path, "/demo/accounts/%lu", strtoul(request, NULL, 10));
        e = coord_keeper_lock(keeper, path, NULL, 10000, &lock);
        /* The work goes here. After 2 s, it must ask coord_lock_sleep whether it may go on. */
        const char *answer = e == COORD_OK ? coord_lock_sequencer(lock) : coord_error_name(e);
        sendto(fd, answer, strlen(answer), 0, &peer, sizeof peer);
        coord_unlock(lock, 500);
    }
    return unused;
}

int main(int argc, char **argv)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    at.sin_port = htons(argc > 1 ? (uint16_t)strtoul(argv[1], NULL, 10) : 8080);
    if ((fd = socket(AF_INET, SOCK_DGRAM, 0)) < 0 || bind(fd, (struct sockaddr *)&at, sizeof at))
        err(1, "cannot listen");
    if (coord_keeper_connect(NULL, NULL, NULL, &keeper) != COORD_OK)
        errx(1, "%s", coord_error_detail());
    sigset_t term;
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &term, NULL);
    pthread_t threads[32];
    for (int i = 0; i < 32; i++)
        if (pthread_create(&threads[i], NULL, serve, NULL) != 0)
            errx(1, "cannot start a thread");
    sigwait(&term, &(int){0});
    coord_keeper_stop(keeper);
    shutdown(fd, SHUT_RD); /* wakes the threads that wait for a request */
    for (int i = 0; i < 32; i++)
        pthread_join(threads[i], NULL);
    coord_keeper_close(keeper, 5000);
}
