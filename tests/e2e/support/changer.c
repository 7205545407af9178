/* changer.c - changes nodes together, at a steady rate.
 *
 *   changer COUNT INTERVAL_US PATH...
 *
 * Transaction N, from 1 to COUNT, sets every PATH to 1024 lines with N in seven digits. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { DEADLINE_MS = 60000, LINE_BYTES = 8, VALUE_BYTES = 1024 * LINE_BYTES };

static coord_error change(coord_session *session, char **paths, long number)
{
    char value[VALUE_BYTES];
    snprintf(value, sizeof(value), "%07ld\n", number);
    for (size_t at = LINE_BYTES; at < sizeof(value); at += LINE_BYTES)
        memcpy(value + at, value, LINE_BYTES);
    coord_write_options options = COORD_WRITE_OPTIONS_INIT;
    options.flags = COORD_CREATE | COORD_PARENTS;
    coord_txn *txn = NULL;
    coord_error error = coord_txn_new(session, &txn);
    for (; error == COORD_OK && *paths != NULL; paths++)
        error = coord_txn_set(txn, *paths, value, sizeof(value), &options);
    if (error == COORD_OK)
        error = coord_txn_commit(txn, DEADLINE_MS, NULL);
    coord_txn_free(txn);
    return error;
}

int main(int argc, char **argv)
{
    coord_client *client;
    coord_session *session;
    if (argc < 4 || coord_client_open(NULL, NULL, &client) != COORD_OK ||
        coord_session_open(client, NULL, &session) != COORD_OK)
        return 2;
    long count = strtol(argv[1], NULL, 10), interval_ns = 1000 * strtol(argv[2], NULL, 10);
    struct timespec due;
    clock_gettime(CLOCK_MONOTONIC, &due);
    for (long number = 1; number <= count; number++) {
        due.tv_sec += (due.tv_nsec + interval_ns) / 1000000000;
        due.tv_nsec = (due.tv_nsec + interval_ns) % 1000000000;
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
        if (change(session, argv + 3, number) != COORD_OK) {
            fprintf(stderr, "changer: %s\n", coord_error_detail());
            return 1;
        }
    }
    (void)coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
    return 0;
}
