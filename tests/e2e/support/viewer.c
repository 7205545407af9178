/* viewer.c - runs tasks of a keeper, and prints what they report as lines of JSON.
 *
 *   viewer TTL_MS CALLBACK_MS (follow|observe|register|lead PATH)...
 *
 * A view is a list: its path, its revision, and the nodes with the folder first. Each view's
 * callback takes CALLBACK_MS. A number says how many tasks are late. TERM closes the keeper. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <err.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TASKS_MAX = 100, VALUE_SHOWN_MAX = 32, POLL_US = 50000, CLOSE_MS = 5000 };

static coord_keeper *keeper;
static useconds_t callback_us;
static volatile sig_atomic_t is_stopped;

static void print_node(const char *name, const char *value, size_t length, const coord_stat *s)
{
    (void)printf(",{\"name\":\"%s\",\"value\":\"%.*s\",\"length\":%zu,\"instance\":%" PRIu64
                 ",\"content_generation\":%" PRIu64 ",\"children_generation\":%" PRIu64
                 ",\"children_count\":%" PRIu32 ",\"modified_revision\":%" PRIu64
                 ",\"modified_ms\":%" PRIu64 "}",
                 name, VALUE_SHOWN_MAX, value, length, s->instance, s->content_generation,
                 s->children_generation, s->children_count, s->modified_revision, s->modified_ms);
}

static void on_view(void *context, const coord_view *view)
{
    (void)context;
    (void)usleep(callback_us); /* first, so that a view that changes meanwhile shows */
    flockfile(stdout);
    (void)printf("[\"%s\",%" PRIu64, view->path, view->revision);
    if (view->exists)
        print_node("", view->value, view->length, &view->stat);
    for (size_t i = 0; i < view->children_count; i++) {
        const coord_child *c = &view->children[i];
        print_node(c->name, c->content, c->length, &c->stat);
    }
    (void)printf("]\n");
    (void)fflush(stdout);
    funlockfile(stdout);
}

static void on_leader(void *context, const coord_leadership *now)
{
    (void)context, (void)now;
}

static coord_error idle(void *context, coord_lock *lock)
{
    (void)context;
    return coord_lock_sleep(lock, COORD_FOREVER);
}

static void *lead(void *path)
{
    if (coord_lead(keeper, path, "me", 2, NULL, idle, NULL) != COORD_ERR_CANCELLED)
        errx(1, "%s", coord_error_detail());
    return NULL;
}

static void on_term(int number)
{
    (void)number;
    is_stopped = 1;
}

static coord_task *start(const char *kind, const char *path)
{
    coord_task *task = NULL;
    coord_error e =
        strcmp(kind, "follow") == 0    ? coord_keeper_follow(keeper, path, on_view, NULL, &task)
        : strcmp(kind, "observe") == 0 ? coord_keeper_observe(keeper, path, on_leader, NULL, &task)
                                       : coord_keeper_register(keeper, path, "here", 4, &task);
    if (e != COORD_OK)
        errx(1, "%s", coord_error_detail());
    return task;
}

static void report_until_stopped(coord_task **tasks, int count)
{
    for (int told = 0; !is_stopped; (void)usleep(POLL_US)) {
        int late = 0;
        for (int i = 0; i < count; i++)
            late += coord_task_error(tasks[i]) == COORD_ERR_UNAVAILABLE &&
                    strstr(coord_error_detail(), "half a lease") != NULL;
        if (late != told) {
            (void)printf("%d\n", told = late);
            (void)fflush(stdout);
        }
    }
}

int main(int argc, char **argv)
{
    if (argc < 5 || argc % 2 == 0 || argc > 3 + 2 * TASKS_MAX)
        errx(2, "usage: viewer TTL_MS CALLBACK_MS (follow|observe|register|lead PATH)...");
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    options.ttl_ms = (uint32_t)strtoul(argv[1], NULL, 10);
    callback_us = 1000 * (useconds_t)strtoul(argv[2], NULL, 10);
    (void)signal(SIGTERM, on_term);
    if (coord_keeper_connect(NULL, NULL, &options, &keeper) != COORD_OK)
        errx(1, "%s", coord_error_detail());

    coord_task *tasks[TASKS_MAX];
    pthread_t leaders[TASKS_MAX];
    int tasks_count = 0, leaders_count = 0;
    for (int i = 3; i < argc; i += 2) {
        if (strcmp(argv[i], "lead") != 0)
            tasks[tasks_count++] = start(argv[i], argv[i + 1]);
        else if (pthread_create(&leaders[leaders_count++], NULL, lead, argv[i + 1]) != 0)
            errx(1, "cannot start a thread");
    }
    report_until_stopped(tasks, tasks_count);

    coord_keeper_stop(keeper);
    while (leaders_count > 0)
        (void)pthread_join(leaders[--leaders_count], NULL);
    (void)coord_keeper_close(keeper, CLOSE_MS);
    while (tasks_count > 0)
        coord_task_close(tasks[--tasks_count]);
    return 0;
}
