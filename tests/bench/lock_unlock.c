/* lock_unlock.c - the C side of tests/bench/python. Locks and unlocks through one open handle, and
 * prints the microseconds of each pair.
 *
 *   lock_unlock PATH SECONDS */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { DEADLINE_MS = 30000 };

static double now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

int main(int argc, char **argv)
{
    coord_client *client = NULL;
    coord_session *session = NULL;
    coord_node *node = NULL;
    coord_lock *lock = NULL;
    if (argc != 3)
        return 2;
    bool ok = coord_client_open(NULL, NULL, &client) == COORD_OK &&
              coord_session_open(client, NULL, &session) == COORD_OK &&
              coord_open(session, argv[1], COORD_CREATE, DEADLINE_MS, &node) == COORD_OK;
    double end_us = now_us() + 1e6 * strtod(argv[2], NULL);
    while (ok && now_us() < end_us) {
        double began_us = now_us();
        ok = coord_lock_acquire(node, DEADLINE_MS, &lock) == COORD_OK &&
             coord_unlock(lock, DEADLINE_MS) == COORD_OK;
        (void)printf("%.1f\n", now_us() - began_us);
    }
    if (!ok)
        (void)fprintf(stderr, "lock_unlock: %s\n", coord_error_detail());
    coord_node_close(node);
    (void)coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
    return ok ? 0 : 1;
}
