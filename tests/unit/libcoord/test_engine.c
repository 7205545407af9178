/* test_engine.c - clients of one process share their threads, and nothing else. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "libcoord/src/inner.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 10000, THREADS = 4, ROUNDS = 10 };

static struct cell cell;

static void expect_answers(coord_client *client)
{
    coord_status *status = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_status_get(client, DEADLINE_MS, &status), COORD_OK);
    coord_status_free(status);
}

static void test_engine__is_there_until_the_last_client_is_closed(void)
{
    coord_client *first = open_client(&cell), *second = open_client(&cell);
    CU_ASSERT_PTR_EQUAL(first->engine, second->engine);
    CU_ASSERT_EQUAL(first->engine->clients_count, 2);
    coord_client_close(first);
    expect_answers(second);
    coord_client_close(second);
    coord_client *third = open_client(&cell);
    CU_ASSERT_EQUAL(third->engine->clients_count, 1);
    expect_answers(third);
    coord_client_close(third);
}

/* ---- slow callbacks ---- */

struct gate {
    sem_t entered, opened;
    coord_error error;
    coord_session *session;
};

static void ignore(void *context, const coord_result *result)
{
    (void)context;
    (void)result;
}

static void wait_at(void *context, const coord_result *result)
{
    struct gate *g = context;
    g->error = result->error;
    (void)sem_post(&g->entered);
    (void)sem_wait(&g->opened);
}

static void stand_still(void *context, const coord_event *event)
{
    struct gate *g = context;
    (void)event;
    (void)sem_post(&g->entered);
    (void)sem_wait(&g->opened);
}

static void test_engine__a_callback_that_blocks_holds_back_no_other_client(void)
{
    struct gate slow, quick;
    coord_client *clients[2];
    coord_session *sessions[2];
    struct gate *gates[2] = {&slow, &quick};
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_FATAL(sem_init(&gates[i]->entered, 0, 0) == 0);
        CU_ASSERT_FATAL(sem_init(&gates[i]->opened, 0, 0) == 0);
        clients[i] = open_client(&cell);
        sessions[i] = open_session(clients[i]);
    }
    /* The second one's callback runs while the first one's does. */
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL_FATAL(coord_get_async(sessions[i], "/", DEADLINE_MS, wait_at, gates[i]),
                              COORD_OK);
        (void)sem_wait(&gates[i]->entered);
        CU_ASSERT_EQUAL(gates[i]->error, COORD_OK);
    }
    (void)sem_post(&quick.opened);
    close_all(clients[1], sessions[1]);
    (void)sem_post(&slow.opened);
    close_all(clients[0], sessions[0]);
}

static bool has_two_threads(void *context)
{
    struct workers *ws = context;
    pthread_mutex_lock(&ws->mutex);
    bool two = ws->all.next->next->next == &ws->all;
    pthread_mutex_unlock(&ws->mutex);
    return two;
}

/* One after the other they would be found slow. */
static void test_engine__many_slow_clients_are_told_at_the_same_time(void)
{
    enum { CLIENTS = 40, TAKEN_OVER_MAX = 8 };
    struct gate gates[CLIENTS];
    coord_client *clients[CLIENTS];
    coord_session *sessions[CLIENTS];
    coord_watch *watches[CLIENTS];
    for (int i = 0; i < CLIENTS; i++) {
        CU_ASSERT_FATAL(sem_init(&gates[i].entered, 0, 0) == 0);
        CU_ASSERT_FATAL(sem_init(&gates[i].opened, 0, 0) == 0);
        clients[i] = open_client(&cell);
        sessions[i] = open_session(clients[i]);
        CU_ASSERT_EQUAL_FATAL(coord_watch_open(sessions[i], "/", COORD_WATCH_CHILDREN, stand_still,
                                               &gates[i], DEADLINE_MS, NULL, &watches[i]),
                              COORD_OK);
    }
    struct workers *workers = &clients[0]->engine->workers;
    pthread_mutex_lock(&workers->mutex);
    uint32_t before = workers->taken_over_count;
    pthread_mutex_unlock(&workers->mutex);
    coord_node_close(open_node(sessions[0], "/many"));
    for (int i = 0; i < CLIENTS; i++)
        (void)sem_wait(&gates[i].entered);
    pthread_mutex_lock(&workers->mutex);
    CU_ASSERT(workers->taken_over_count - before <= TAKEN_OVER_MAX);
    pthread_mutex_unlock(&workers->mutex);
    for (int i = 0; i < CLIENTS; i++)
        (void)sem_post(&gates[i].opened);
    CU_ASSERT(eventually(has_two_threads, workers, DEADLINE_MS)); /* spare ones end */
    for (int i = 0; i < CLIENTS; i++) {
        coord_watch_close(watches[i]);
        close_all(clients[i], sessions[i]);
    }
}

/* It begins a write, and returns only when somebody has seen what was written. */
static void write_and_wait(void *context, const coord_result *result)
{
    struct gate *g = context;
    (void)result;
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_CREATE;
    g->error = coord_set_async(g->session, "/written", "", 0, &o, DEADLINE_MS, ignore, NULL);
    (void)sem_wait(&g->opened);
}

static bool is_written(void *context)
{
    coord_stat stat;
    return coord_stat_get(context, "/written", DEADLINE_MS, &stat) == COORD_OK;
}

static void test_engine__what_a_callback_sends_leaves_though_it_does_not_return(void)
{
    coord_client *clients[2] = {open_client(&cell), open_client(&cell)};
    coord_session *writer = open_session(clients[0]), *reader = open_session(clients[1]);
    struct gate gate = {.session = writer, .error = COORD_ERR_INTERNAL};
    CU_ASSERT_FATAL(sem_init(&gate.opened, 0, 0) == 0);
    CU_ASSERT_EQUAL_FATAL(coord_get_async(writer, "/", DEADLINE_MS, write_and_wait, &gate),
                          COORD_OK);
    CU_ASSERT(eventually(is_written, reader, DEADLINE_MS));
    (void)sem_post(&gate.opened);
    close_all(clients[0], writer);
    CU_ASSERT_EQUAL(gate.error, COORD_OK);
    close_all(clients[1], reader);
}

/* ---- coming and going ---- */

/* No assertion of CUnit in a thread of our own. */
static void *come_and_go(void *argument)
{
    atomic_int *good = argument;
    for (int i = 0; i < ROUNDS; i++) {
        coord_client *client = NULL;
        coord_session *session = NULL;
        if (coord_client_open(cell.endpoints, NULL, &client) != COORD_OK)
            continue;
        if (coord_session_open(client, NULL, &session) == COORD_OK &&
            coord_session_close(session, DEADLINE_MS) == COORD_OK)
            atomic_fetch_add(good, 1);
        coord_client_close(client);
    }
    return NULL;
}

static void test_engine__clients_come_and_go_at_the_same_time(void)
{
    pthread_t threads[THREADS];
    atomic_int good = 0;
    for (int i = 0; i < THREADS; i++)
        CU_ASSERT_FATAL(pthread_create(&threads[i], NULL, come_and_go, &good) == 0);
    for (int i = 0; i < THREADS; i++)
        CU_ASSERT_FATAL(pthread_join(threads[i], NULL) == 0);
    CU_ASSERT_EQUAL(good, THREADS * ROUNDS);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_engine__is_there_until_the_last_client_is_closed),
        TEST(test_engine__a_callback_that_blocks_holds_back_no_other_client),
        TEST(test_engine__many_slow_clients_are_told_at_the_same_time),
        TEST(test_engine__what_a_callback_sends_leaves_though_it_does_not_return),
        TEST(test_engine__clients_come_and_go_at_the_same_time),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("engine", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
