/* replica.c - one call of a scheduled job. support/replicas.py describes its interface. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { PATH = 1, PERIOD_MS, TICK_MS, WAIT_MS, TTL_MS, STEPS, ARGUMENTS_COUNT };
enum { STEP_US = 50000, DEADLINE_MS = 5000, THROWN = 3, LOST = 76, SKIPPED = 99 };

static void report(const char *event, coord_lock *lock, int64_t tick_ms)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)printf("%s %" PRId64 " %" PRId64 " %" PRId64 " %s\n", event,
                 (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000, coord_lock_safe_ms(lock),
                 tick_ms, coord_lock_sequencer(lock));
    (void)fflush(stdout);
}

static bool work(void *context, coord_lock *lock, int64_t tick_ms)
{
    int64_t steps = *(const int64_t *)context;
    if (steps == 0) {
        report("granted", lock, tick_ms);
        return getchar() == 'r';
    }
    for (; steps > 0 && coord_lock_safe_ms(lock) > 0; steps--) {
        report("step", lock, tick_ms);
        (void)usleep(STEP_US);
    }
    /* Like the other replicas, it claims success after a loss. Only a lapse can heal unnoticed. */
    return steps == 0 || coord_lock_lost(lock);
}

int main(int argc, char **argv)
{
    int64_t numbers[ARGUMENTS_COUNT];
    if (argc != ARGUMENTS_COUNT)
        return 2;
    for (int i = PERIOD_MS; i < argc; i++)
        numbers[i] = strtoll(argv[i], NULL, 10);
    coord_client *client = NULL;
    coord_session *session = NULL;
    coord_session_options holding = COORD_SESSION_OPTIONS_INIT;
    holding.ttl_ms = (uint32_t)numbers[TTL_MS];
    coord_once_options when = COORD_ONCE_OPTIONS_INIT;
    when.period_ms = numbers[PERIOD_MS];
    when.tick_ms = numbers[TICK_MS];
    coord_once_outcome outcome = COORD_ONCE_FAILED;
    coord_error e = coord_client_open(NULL, NULL, &client);
    if (e == COORD_OK)
        e = coord_session_open(client, &holding, &session);
    if (e == COORD_OK)
        e = coord_once(session, argv[PATH], &when, numbers[WAIT_MS], work, &numbers[STEPS],
                       &outcome);
    (void)fputs(coord_error_detail(), stderr);
    (void)coord_session_close(session, DEADLINE_MS);
    coord_client_close(client);
    if (e != COORD_OK)
        return e == COORD_ERR_NOT_HELD ? LOST : 1;
    return outcome == COORD_ONCE_FINISHED ? 0 : outcome == COORD_ONCE_SKIPPED ? SKIPPED : THROWN;
}
