/* copies.c - copies of a service, each with its own connection and the calls of
 * docs/examples/service.c.
 *
 *     copies COUNT
 *
 * A line of input has two numbers: how many copies to replace, and the milliseconds between them.
 * After the start and after each such line, it waits until every copy knows all members. It then
 * prints the milliseconds since the last replacement began, and the number of leaderships so far.
 */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <err.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define MEMBER  "orders-7d9f8b6c5d-"
#define ADDRESS "10.1.2.3:8080"

enum { STEP_MS = 500, CALL_MS = 5000, START_US = 5000, POLL_US = 2000 };

struct copy {
    coord_keeper *keeper;
    pthread_t thread;
    atomic_long oldest, newest; /* of the members after the first; 0 while the count is wrong */
};

static struct copy *copies;
static long count, started_count;
static atomic_long terms_count;

static void must(coord_error e)
{
    if (e != COORD_OK)
        errx(1, "%s", coord_error_detail());
}

static long now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static long number_of(const coord_child *member)
{
    return strtol(member->name + strlen(MEMBER), NULL, 10);
}

static void on_members(void *context, const coord_view *members)
{
    struct copy *c = context;
    bool is_full = members->children_count == (size_t)count;
    c->oldest = is_full ? number_of(&members->children[1]) : 0;
    c->newest = is_full ? number_of(&members->children[count - 1]) : 0;
}

static void on_config(void *context, const coord_view *config)
{
    (void)context, (void)config;
}

static void on_leader(void *context, const coord_leadership *leader)
{
    (void)context, (void)leader;
}

static coord_error write_checkpoints(void *context, coord_lock *lock)
{
    (void)context;
    coord_write_options fenced = COORD_WRITE_OPTIONS_INIT;
    fenced.flags = COORD_CREATE;
    fenced.if_sequencer = coord_lock_sequencer(lock);
    coord_error e = COORD_OK;
    for (terms_count++; e == COORD_OK && coord_lock_sleep(lock, STEP_MS) == COORD_OK;)
        e = coord_set(coord_lock_session(lock), "/service/checkpoint", "1", 1, &fenced, CALL_MS,
                      NULL);
    return e;
}

static void *lead(void *keeper)
{
    if (coord_lead(keeper, "/service/leader", ADDRESS, strlen(ADDRESS), NULL, write_checkpoints,
                   NULL) != COORD_ERR_CANCELLED)
        errx(1, "%s", coord_error_detail());
    return NULL;
}

static void start(struct copy *c)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/service/members/" MEMBER "%05ld", started_count++);
    must(coord_keeper_connect(NULL, NULL, NULL, &c->keeper));
    must(coord_keeper_follow(c->keeper, "/service/config", on_config, c, NULL));
    must(coord_keeper_follow(c->keeper, "/service/members", on_members, c, NULL));
    must(coord_keeper_observe(c->keeper, "/service/leader", on_leader, c, NULL));
    must(coord_keeper_register(c->keeper, path, ADDRESS, strlen(ADDRESS), NULL));
    if (pthread_create(&c->thread, NULL, lead, c->keeper) != 0)
        errx(1, "cannot start a thread");
}

/* The first copy leads and stays. The oldest of the others is replaced. */
static void replace(void)
{
    struct copy *c = &copies[1 + (started_count - 1) % (count - 1)];
    coord_keeper_stop(c->keeper);
    (void)pthread_join(c->thread, NULL);
    (void)coord_keeper_close(c->keeper, CALL_MS);
    start(c);
}

static void report_agreement(long since_ms)
{
    for (const struct copy *c = copies; c < copies + count; c++)
        while (c->oldest != started_count - count + 1 || c->newest != started_count - 1)
            (void)usleep(POLL_US);
    (void)printf("%ld %ld\n", now_ms() - since_ms, terms_count);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    if (argc != 2 || (count = strtol(argv[1], NULL, 10)) < 2)
        errx(2, "usage: copies COUNT");
    if ((copies = calloc((size_t)count, sizeof *copies)) == NULL)
        errx(1, "out of memory");
    for (struct copy *c = copies; c < copies + count; c++) {
        start(c);
        do
            (void)usleep(START_US);
        while (terms_count == 0);
    }
    report_agreement(now_ms());
    for (char line[64], *rest; fgets(line, sizeof line, stdin) != NULL;) {
        long times = strtol(line, &rest, 10), interval_ms = strtol(rest, NULL, 10);
        long due_ms = now_ms() - interval_ms;
        for (; times > 0; times--) {
            for (due_ms += interval_ms; now_ms() < due_ms;)
                (void)usleep(POLL_US);
            replace();
        }
        report_agreement(due_ms);
    }
    _exit(0);
}
