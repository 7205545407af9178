/* `server PORT` answers UDP requests in 32 threads, until it gets TERM or INT. A request is the
 * number of an account. Among all copies of this server, only one thread works on an account at a
 * time. */
#define _GNU_SOURCE 1
#include <arpa/inet.h>
#include <coord/coord.h>
#include <err.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { THREADS = 32, WAIT_MS = 10000, DIGITS_MAX = 18 };

static coord_keeper *keeper;
static int fd;
static atomic_bool is_stopping;

/* Accepts decimal digits, with or without a line break. */
static bool parse_number(const char *text, unsigned long long *ret_number)
{
    size_t digits = strspn(text, "0123456789");
    *ret_number = strtoull(text, NULL, 10);
    return digits > 0 && digits <= DIGITS_MAX && text[digits + strspn(text + digits, "\r\n")] == 0;
}

static void work_on(unsigned long long account, char *answer, size_t answer_size)
{
    char path[64];
    snprintf(path, sizeof path, "/demo/accounts/%llu", account);
    coord_lock_options options = COORD_LOCK_OPTIONS_INIT;
    options.transient = true; /* the node goes with the lock, so accounts leave nothing behind */
    coord_lock *lock;
    coord_error e = coord_keeper_lock(keeper, path, &options, WAIT_MS, &lock);
    if (e != COORD_OK) {
        snprintf(answer, answer_size, "%s", coord_error_name(e));
        return;
    }
    /* The work goes here. After 2 s, it must ask coord_lock_sleep whether it may go on. */
    snprintf(answer, answer_size, "%s", coord_lock_sequencer(lock));
    coord_unlock(lock, 500); /* after a timeout, the release goes on in the background */
}

static void *serve(void *unused)
{
    for (;;) {
        char request[32] = "", answer[200] = "the request is not the number of an account";
        struct sockaddr_in peer;
        socklen_t peer_size = sizeof peer;
        unsigned long long account;
        ssize_t length =
            recvfrom(fd, request, sizeof request - 1, 0, (struct sockaddr *)&peer, &peer_size);
        if (is_stopping)
            return unused;
        if (length < 0 && errno == EINTR)
            continue;
        if (length < 0)
            err(1, "cannot receive");
        if (parse_number(request, &account))
            work_on(account, answer, sizeof answer);
        if (sendto(fd, answer, strlen(answer), 0, (struct sockaddr *)&peer, peer_size) < 0)
            warn("cannot answer");
    }
}

int main(int argc, char **argv)
{
    unsigned long long port;
    if (argc != 2 || !parse_number(argv[1], &port) || port > UINT16_MAX)
        errx(2, "usage: server PORT");
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    fd = socket(AF_INET, SOCK_DGRAM, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof at) != 0)
        err(1, "cannot listen");

    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    pthread_sigmask(SIG_BLOCK, &ends, NULL);
    if (coord_keeper_connect(NULL, NULL, NULL, &keeper) != COORD_OK)
        errx(1, "%s", coord_error_detail());
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        if (pthread_create(&threads[i], NULL, serve, NULL) != 0)
            errx(1, "cannot start a thread");

    int number;
    sigwait(&ends, &number);
    coord_keeper_stop(keeper); /* wakes the threads that wait for a lock */
    is_stopping = true;
    shutdown(fd, SHUT_RD); /* wakes the threads that wait for a request */
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    coord_keeper_close(keeper, 5000);
    return 0;
}
