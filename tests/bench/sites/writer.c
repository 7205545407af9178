/* writer.c - the load of tests/bench/faults: small writes at a steady rate, until it is killed.
 *
 *     writer ENDPOINTS
 *
 * It prints "sent N TIME" and "done N TIME" for write N, in Unix seconds. No write waits for an
 * earlier one. The library repeats a write by itself. ../peers/etcd/faults.go has the same shape.
 */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tools/bench/measure.h"

/* The gaps vary, so that the writes are not in step with a fault's period. */
enum { GAP_MS_MIN = 25, GAP_MS_SPREAD = 51, DEADLINE_MS = 120 * 1000 };

static void tell(const char *what, uintptr_t number)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    printf("%s %" PRIuPTR " %lld.%06ld\n", what, number, (long long)now.tv_sec, now.tv_nsec / 1000);
}

static void on_answer(void *number, const coord_result *result)
{
    if (result->error == COORD_OK)
        tell("done", *(uintptr_t *)number);
    free(number);
}

int main(int argc, char **argv)
{
    coord_client *client;
    coord_session *session = NULL;
    coord_write_options creating = COORD_WRITE_OPTIONS_INIT;
    creating.flags = COORD_CREATE;
    if (argc != 2 || coord_client_open(argv[1], NULL, &client) != COORD_OK)
        die("usage: writer ENDPOINTS");
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    value_fill();
    for (uintptr_t n = 0;; n++) {
        uintptr_t *number = allocate(1, sizeof *number);
        *number = n;
        tell("sent", n);
        /* The session may have ended. The process is short-lived, so the old one is not closed. */
        while (session == NULL ||
               coord_set_async(session, "/written", value, VALUE_BYTES, &creating, DEADLINE_MS,
                               on_answer, number) != COORD_OK)
            if (coord_session_open(client, NULL, &session) != COORD_OK)
                sleep_ms(AGAIN_MS);
        sleep_ms(GAP_MS_MIN + (uint32_t)(random() % GAP_MS_SPREAD));
    }
}
