/* keeper_user.c - `keeper_user lead|serve|idle|session TTL_MS GRACE_MS` uses a keeper until
 * SIGTERM.
 *
 * Each step of work prints its lock's sequencer, and the times of its beginning and end. The end is
 * no later than the library had promised, so a pause of this process is no overlap. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <err.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { THREADS = 32, PATHS = 4, STEP_MS = 100, WIND_DOWN_US = 50000 };

static coord_keeper *keeper;

static void on_term(int number)
{
    (void)number;
    coord_keeper_stop(keeper); /* NOLINT(bugprone-signal-handler): it is made for handlers */
}

static int64_t now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * INT64_C(1000000) + now.tv_nsec / 1000;
}

static bool step(coord_lock *lock)
{
    int64_t began = now_us(), promised = began + coord_lock_safe_ms(lock) * 1000;
    bool goes_on = coord_lock_sleep(lock, STEP_MS) == COORD_OK;
    if (!goes_on)
        (void)usleep(WIND_DOWN_US);
    int64_t ended = now_us();
    if (promised > began)
        (void)printf("%s %" PRId64 " %" PRId64 "\n", coord_lock_sequencer(lock), began,
                     ended < promised ? ended : promised);
    return goes_on;
}

static coord_error work(void *context, coord_lock *lock)
{
    (void)context;
    while (step(lock))
        continue;
    return COORD_OK;
}

static coord_error idle(void *context, coord_lock *lock)
{
    (void)context;
    (void)puts("leading");
    return coord_lock_sleep(lock, COORD_FOREVER);
}

static void on_view(void *context, const coord_view *view)
{
    (void)context, (void)view;
}

static void on_leader(void *context, const coord_leadership *now)
{
    (void)context, (void)now;
}

static void start_tasks(void)
{
    char own[32];
    (void)snprintf(own, sizeof own, "/members/%d", (int)getpid());
    if (coord_keeper_follow(keeper, "/members", on_view, NULL, NULL) != COORD_OK ||
        coord_keeper_observe(keeper, "/lead", on_leader, NULL, NULL) != COORD_OK ||
        coord_keeper_register(keeper, own, "", 0, NULL) != COORD_OK)
        errx(1, "%s", coord_error_detail());
}

static void *serve(void *path)
{
    for (coord_error e = COORD_OK; e != COORD_ERR_CANCELLED;) {
        coord_lock *lock = NULL;
        coord_session *session = NULL;
        coord_stat stat;
        if ((e = coord_keeper_lock(keeper, path, NULL, COORD_FOREVER, &lock)) == COORD_OK) {
            (void)step(lock);
            (void)coord_unlock(lock, 200);
            e = coord_keeper_borrow(keeper, COORD_FOREVER, &session);
        }
        if (e == COORD_OK)
            e = coord_stat_get(session, "/", COORD_FOREVER, &stat);
        if (e != COORD_OK && e != COORD_ERR_EXPIRED && e != COORD_ERR_CANCELLED)
            errx(1, "%s: %s", coord_error_name(e), coord_error_detail());
        coord_keeper_return(session);
    }
    if (coord_keeper_borrow(keeper, 0, &(coord_session *){NULL}) != COORD_ERR_CANCELLED)
        errx(1, "a call was cancelled without a stop");
    return NULL;
}

static void serve_in_threads(void)
{
    static char paths[PATHS][3] = {"/a", "/b", "/c", "/d"};
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        if (pthread_create(&threads[i], NULL, serve, paths[i % PATHS]) != 0)
            errx(1, "cannot start a thread");
    for (int i = 0; i < THREADS; i++)
        (void)pthread_join(threads[i], NULL);
}

int main(int argc, char **argv)
{
    if (argc != 4)
        errx(2, "usage: keeper_user lead|serve|idle|session TTL_MS GRACE_MS");
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = (uint32_t)strtoul(argv[2], NULL, 10);
    options.grace_ms = (uint32_t)strtoul(argv[3], NULL, 10);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (coord_keeper_connect(NULL, NULL, &options, &keeper) != COORD_OK)
        errx(1, "%s", coord_error_detail());
    (void)signal(SIGTERM, on_term);
    (void)puts("started");
    if (strcmp(argv[1], "idle") == 0)
        start_tasks();
    if (strcmp(argv[1], "serve") == 0)
        serve_in_threads();
    else if (strcmp(argv[1], "session") == 0)
        (void)pause();
    else if (coord_lead(keeper, "/lead", "", 0, NULL, strcmp(argv[1], "idle") == 0 ? idle : work,
                        NULL) != COORD_ERR_CANCELLED)
        errx(1, "%s", coord_error_detail());
    (void)signal(SIGTERM, SIG_IGN);
    return coord_keeper_close(keeper, 600000) == COORD_ERR_LOCK_HELD;
}
