/* contender.c - takes a lock or leads, again and again, and reports its steps as README.md says.
 *
 *   contender lock|lead PATH STEPS TTL_MS */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { STEP_US = 50000, DEADLINE_MS = 5000 };

static void work(coord_lock *lock, const char *op, long steps)
{
    coord_sequencer parsed = {.size = sizeof(parsed)};
    if (coord_sequencer_parse(coord_lock_sequencer(lock), &parsed) != COORD_OK)
        abort();
    for (long i = 0; i < steps && coord_lock_safe_ms(lock) > 0; i++) {
        struct timespec now;
        (void)clock_gettime(CLOCK_REALTIME, &now);
        (void)printf("{\"id\":\"%s\",\"event\":\"step\",\"at\":%" PRId64 ",\"token\":%" PRIu64
                     ",\"safe_ms\":%" PRId64 "}\n",
                     op, (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000, parsed.generation,
                     coord_lock_safe_ms(lock));
        (void)fflush(stdout);
        (void)usleep(STEP_US);
    }
}

static bool hold(coord_session *session, const char *op, const char *path, long steps)
{
    coord_election *election = NULL;
    coord_lock *lock = NULL;
    if (strcmp(op, "lock") == 0) {
        if (coord_lock_path(session, path, NULL, COORD_FOREVER, &lock) != COORD_OK)
            return false;
        work(lock, op, steps);
        return coord_unlock(lock, DEADLINE_MS) == COORD_OK;
    }
    if (coord_campaign(session, path, "c", 1, COORD_FOREVER, &election) != COORD_OK)
        return false;
    work((coord_lock *)(uintptr_t)coord_election_lock(election), op, steps);
    return coord_resign(election, DEADLINE_MS) == COORD_OK;
}

int main(int argc, char **argv)
{
    coord_client *client = NULL;
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    if (argc != 5)
        return 2;
    options.ttl_ms = (uint32_t)strtol(argv[4], NULL, 10);
    while (coord_client_open(NULL, NULL, &client) != COORD_OK)
        (void)usleep(4 * STEP_US);
    for (;;) {
        coord_session *session = NULL;
        bool goes_on = coord_session_open(client, &options, &session) == COORD_OK;
        do
            (void)usleep(4 * STEP_US);
        while (goes_on && hold(session, argv[1], argv[2], strtol(argv[3], NULL, 10)));
        (void)coord_session_close(session, DEADLINE_MS);
    }
}
