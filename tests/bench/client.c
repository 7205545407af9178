/* client.c - the workloads of tests/bench/client. Without WITH_LOOP it uses only release 0.1's
 * interface, so one binary runs with either library. Prints "name value" lines.
 *
 *   client get|put MS CLIENTS IN_FLIGHT   IN_FLIGHT for each client; 0: blocking calls
 *   client watches MS CLIENTS WATCHES     WATCHES for each client
 *   client lock                           holds a lock until standard input ends */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <poll.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { DEADLINE_MS = 30000, CLIENTS_MAX = 100, SLOTS_MAX = 1000, SAMPLES_MAX = 100000 };

struct slot {
    coord_session *session;
    double began_us;
};

static const char path[] = "/bench", value[100];
static coord_client *client; /* the last one */
static coord_session *sessions[CLIENTS_MAX];
static double samples[SAMPLES_MAX], end_us, longest_us;
static atomic_long done_count, pending_count;
static sem_t over;
static bool writes;

static void must(coord_error e)
{
    if (e == COORD_OK)
        return;
    (void)fprintf(stderr, "%s: %s\n", coord_error_name(e), coord_error_detail());
    _exit(EXIT_FAILURE);
}

static double us(clockid_t clock)
{
    struct timespec t;
    (void)clock_gettime(clock, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* Records an operation, and returns whether there is time for another. */
static bool record(struct slot *s)
{
    double now = us(CLOCK_MONOTONIC);
    samples[done_count++ % SAMPLES_MAX] = now - s->began_us;
    if (now - s->began_us > longest_us)
        longest_us = now - s->began_us;
    s->began_us = now;
    return now < end_us;
}

#ifdef WITH_LOOP
static void await(void)
{
    struct pollfd p = {coord_client_fd(client), POLLIN, 0};
    while (sem_trywait(&over) != 0 && poll(&p, 1, -1) == 1)
        coord_client_dispatch(client);
}

static void on_session(void *ret, const coord_result *result)
{
    must(result->error);
    *(coord_session **)ret = result->session;
    (void)sem_post(&over);
}

static void open_session(coord_session **ret)
{
    must(coord_client_open_loop(NULL, NULL, &client));
    must(coord_session_open_async(client, NULL, on_session, ret));
    await();
}
#else
static void await(void)
{
    (void)sem_wait(&over);
}

static void open_session(coord_session **ret)
{
    must(coord_client_open(getenv("COORD_ENDPOINTS"), NULL, &client));
    must(coord_session_open(client, NULL, ret));
}
#endif

static void count_down(void)
{
    if (--pending_count == 0)
        (void)sem_post(&over);
}

static void on_done(void *context, const coord_result *result);

static void submit(struct slot *s)
{
    must(writes
             ? coord_set_async(s->session, path, value, sizeof value, NULL, DEADLINE_MS, on_done, s)
             : coord_get_async(s->session, path, DEADLINE_MS, on_done, s));
}

static void on_done(void *context, const coord_result *result)
{
    if (result->error != COORD_ERR_THROTTLED)
        must(result->error);
    if (result->error == COORD_ERR_THROTTLED || record(context))
        submit(context);
    else
        count_down();
}

static void run_async(long clients, long count)
{
    static struct slot slots[SLOTS_MAX];
    pending_count = count;
    for (long i = 0; i < count; i++) {
        slots[i] = (struct slot){sessions[i % clients], us(CLOCK_MONOTONIC)};
        submit(&slots[i]);
    }
    await();
}

/* An operation lasts until all watches have reported it. */
static void run_blocking(long watches)
{
    struct slot s = {sessions[0], us(CLOCK_MONOTONIC)};
    do {
        void *content = NULL;
        size_t length;
        pending_count = watches;
        must(writes ? coord_set(s.session, path, value, sizeof value, NULL, DEADLINE_MS, NULL)
                    : coord_get(s.session, path, DEADLINE_MS, &content, &length, NULL));
        coord_free(content);
        if (watches > 0)
            await();
    } while (record(&s));
}

static void on_event(void *context, const coord_event *event)
{
    (void)context, (void)event;
    count_down();
}

static int by_value(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static int hold_lock(void)
{
    char own[32];
    coord_node *node;
    coord_lock *lock;
    (void)snprintf(own, sizeof own, "/lock-%d", (int)getpid());
    open_session(&sessions[0]);
    must(coord_open(sessions[0], own, COORD_CREATE, DEADLINE_MS, &node));
    must(coord_lock_acquire(node, DEADLINE_MS, &lock));
    (void)puts("held");
    (void)fflush(stdout);
    (void)getchar();
    must(coord_session_close(sessions[0], DEADLINE_MS));
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "lock") == 0)
        return hold_lock();
    if (argc != 5)
        return EXIT_FAILURE;
    long clients = strtol(argv[3], NULL, 10), count = clients * strtol(argv[4], NULL, 10);
    if (clients < 1 || clients > CLIENTS_MAX || count > SLOTS_MAX)
        return EXIT_FAILURE;
    bool watches = strcmp(argv[1], "watches") == 0;
    writes = strcmp(argv[1], "get") != 0;
    (void)sem_init(&over, 0, 0);
    for (long i = 0; i < clients; i++)
        open_session(&sessions[i]);
    for (long i = 0; watches && i < count; i++) {
        coord_watch *watch;
        must(coord_watch_open(sessions[i % clients], path, COORD_WATCH_CONTENT, on_event, NULL,
                              DEADLINE_MS, NULL, &watch));
    }
    double began_us = us(CLOCK_MONOTONIC), cpu_us = us(CLOCK_PROCESS_CPUTIME_ID);
    end_us = began_us + 1e3 * strtod(argv[2], NULL);
    if (watches || count == 0)
        run_blocking(count);
    else
        run_async(clients, count);
    printf("rate %f\n", 1e6 * (double)done_count / (us(CLOCK_MONOTONIC) - began_us));
    printf("cpu %f\n", (us(CLOCK_PROCESS_CPUTIME_ID) - cpu_us) / (double)done_count);
    size_t kept = done_count < SAMPLES_MAX ? (size_t)done_count : SAMPLES_MAX;
    qsort(samples, kept, sizeof samples[0], by_value);
    printf("p50 %f\nmax %f\n", samples[kept / 2], longest_us);
#ifndef WITH_LOOP
    for (long i = 0; i < clients; i++)
        must(coord_session_close(sessions[i], DEADLINE_MS));
#endif
    return EXIT_SUCCESS;
}
