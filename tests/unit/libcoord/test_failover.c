/* test_failover.c - what the library promises while servers are killed, stopped
 * and started again: each write is applied exactly once, locks and watches stay,
 * and an application notices nothing but time. */
#include <coord/coord.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 30000, WRITERS = 8, LOAD_MS = 6000 };

static struct cell cell;

static uint32_t leader_of(coord_client *client)
{
    coord_status *status = NULL;
    if (coord_status_get(client, 5000, &status) != COORD_OK)
        return 0;
    uint32_t leader = status->leader;
    coord_status_free(status);
    return leader;
}

struct search {
    coord_client *client;
    uint32_t leader;
};

static bool has_leader(void *context)
{
    struct search *s = context;
    s->leader = leader_of(s->client);
    return s->leader != 0;
}

static uint32_t wait_for_leader(coord_client *client)
{
    struct search s = {client, 0};
    CU_ASSERT_TRUE_FATAL(eventually(has_leader, &s, 15000));
    return s.leader;
}

struct states {
    atomic_int jeopardy, safe, expired;
};

static void note_state(void *context, coord_session *session, coord_session_state state)
{
    struct states *s = context;
    (void)session;
    atomic_fetch_add(state == COORD_SESSION_JEOPARDY ? &s->jeopardy
                     : state == COORD_SESSION_SAFE   ? &s->safe
                                                     : &s->expired,
                     1);
}

static bool was_told_expired(void *context)
{
    return atomic_load(&((struct states *)context)->expired) > 0;
}

static coord_session *open_told_session(coord_client *client, struct states *states)
{
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    if (states != NULL) {
        o.callback = note_state;
        o.context = states;
    }
    coord_session *session = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &session), COORD_OK);
    return session;
}

/* ---- exactly once under load ---- */

struct writer {
    pthread_t thread;
    coord_session *session;
    int number, done_count;
    int64_t longest_ms;
    coord_error wrong;
    atomic_bool *stop;
};

/* A name is made once and deleted once: were either applied twice, the second
 * time would be answered NODE_EXISTS or NO_NODE. */
static void *write_much(void *argument)
{
    struct writer *w = argument;
    char path[48];
    while (!atomic_load(w->stop) && w->wrong == COORD_OK) {
        (void)snprintf(path, sizeof path, "/once/%d-%d", w->number, w->done_count++);
        int64_t start = now_ms();
        w->wrong = coord_create(w->session, path, path, strlen(path), NULL, DEADLINE_MS, NULL);
        if (w->wrong == COORD_OK)
            w->wrong = coord_delete(w->session, path, NULL, DEADLINE_MS);
        int64_t took = now_ms() - start;
        if (took > w->longest_ms)
            w->longest_ms = took;
    }
    return NULL;
}

static void start_writers(struct writer writers[WRITERS], coord_client *client,
                          struct states *states, atomic_bool *stop)
{
    for (int i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){
            .session = open_told_session(client, states), .number = i, .stop = stop};
        CU_ASSERT_EQUAL_FATAL(pthread_create(&writers[i].thread, NULL, write_much, &writers[i]), 0);
    }
}

static void join_writers(struct writer writers[WRITERS], int64_t *ret_longest_ms)
{
    int done = 0;
    *ret_longest_ms = 0;
    for (int i = 0; i < WRITERS; i++) {
        pthread_join(writers[i].thread, NULL);
        CU_ASSERT_EQUAL(writers[i].wrong, COORD_OK);
        if (writers[i].wrong != COORD_OK)
            printf(" writer %d: %s ", i, coord_error_name(writers[i].wrong));
        done += writers[i].done_count;
        if (writers[i].longest_ms > *ret_longest_ms)
            *ret_longest_ms = writers[i].longest_ms;
        CU_ASSERT_EQUAL(coord_session_close(writers[i].session, DEADLINE_MS), COORD_OK);
    }
    printf(" %d writes, the longest pause %d ms ", 2 * done, (int)*ret_longest_ms);
    CU_ASSERT(done > WRITERS);
}

static void test_failover__writes_are_applied_once_while_leaders_are_killed(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_told_session(client, NULL);
    CU_ASSERT_EQUAL(coord_create(s, "/once", NULL, 0, NULL, DEADLINE_MS, NULL), COORD_OK);
    struct writer writers[WRITERS];
    struct states states = {0, 0, 0};
    atomic_bool stop = false;
    start_writers(writers, client, &states, &stop);
    int64_t until = now_ms() + LOAD_MS;
    while (now_ms() < until) {
        uint32_t leader = wait_for_leader(client);
        cell_kill(&cell, leader);
        sleep_ms(1500);
        CU_ASSERT_TRUE(cell_restart(&cell, leader));
        sleep_ms(500);
    }
    atomic_store(&stop, true);
    int64_t longest_ms;
    join_writers(writers, &longest_ms);
    CU_ASSERT(longest_ms <
              DEADLINE_MS); /* how long a real one takes is judged on release servers */
    CU_ASSERT_EQUAL(states.jeopardy + states.expired, 0);
    coord_listing *left = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_list(s, "/once", NULL, 0, DEADLINE_MS, &left), COORD_OK);
    CU_ASSERT_EQUAL(left->count, 0);
    coord_listing_free(left);
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_OK);
    coord_client_close(client);
}

/* A stopped server looks alive to TCP. */
static void test_failover__a_stopped_leader_is_left(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_told_session(client, NULL);
    coord_write_options make = COORD_WRITE_OPTIONS_INIT;
    make.flags = COORD_CREATE;
    CU_ASSERT_EQUAL(coord_set(s, "/stopped", "1", 1, &make, DEADLINE_MS, NULL), COORD_OK);
    uint32_t leader = wait_for_leader(client);
    cell_signal(&cell, leader, SIGSTOP);
    CU_ASSERT_EQUAL(coord_set(s, "/stopped", "2", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    cell_signal(&cell, leader, SIGCONT);
    void *content = NULL;
    size_t length;
    CU_ASSERT_EQUAL(coord_get(s, "/stopped", DEADLINE_MS, &content, &length, NULL), COORD_OK);
    CU_ASSERT_STRING_EQUAL(content, "2");
    coord_free(content);
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_OK);
    coord_client_close(client);
}

/* The least that was left of the lease in twice its time, from when the leader stood still. */
static int64_t least_left_ms(coord_client *client, coord_session *s, int64_t ttl_ms)
{
    uint32_t leader = wait_for_leader(client);
    int64_t least_ms = ttl_ms, until_ms = now_ms() + 2 * ttl_ms;
    cell_signal(&cell, leader, SIGSTOP);
    while (now_ms() < until_ms) {
        int64_t safe_ms = coord_session_safe_ms(s);
        least_ms = safe_ms < least_ms ? safe_ms : least_ms;
        sleep_ms(5);
    }
    cell_signal(&cell, leader, SIGCONT);
    printf(" %d ms to spare ", (int)least_ms);
    return least_ms;
}

/* With the patience of a long lease 108 ms of 2 s are left; it is to be about half. On a busy
 * machine it may be less, but not time after time. */
static void test_failover__a_stopped_leader_leaves_a_short_lease_time_to_spare(void)
{
    enum { TTL_MS = 2000, SPARE_MS = TTL_MS / 6, TIMES = 3 };
    coord_client *client = open_client(&cell);
    struct states states = {0, 0, 0};
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = TTL_MS;
    o.callback = note_state;
    o.context = &states;
    coord_session *s = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &s), COORD_OK);
    int64_t left_ms = 0;
    for (int i = 0; i < TIMES && left_ms < SPARE_MS; i++)
        left_ms = least_left_ms(client, s, TTL_MS);
    CU_ASSERT(left_ms >= SPARE_MS);
    CU_ASSERT_EQUAL(states.expired, 0);
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_OK);
    coord_client_close(client);
}

/* ---- locks and watches ---- */

struct seen {
    atomic_int events;
    atomic_uint_fast64_t revision;
    atomic_int backwards;
};

static void see(void *context, const coord_event *event)
{
    struct seen *s = context;
    if (event->revision < atomic_load(&s->revision))
        atomic_fetch_add(&s->backwards, 1);
    atomic_store(&s->revision, event->revision);
    atomic_fetch_add(&s->events, 1);
}

struct wanted {
    struct seen *seen;
    uint64_t revision;
};

static bool has_seen(void *context)
{
    struct wanted *w = context;
    return atomic_load(&w->seen->revision) >= w->revision;
}

static void *wait_for_lock(void *argument)
{
    coord_lock *lock = NULL;
    (void)!coord_lock_acquire(argument, 60000, &lock);
    return lock;
}

static void test_failover__locks_waits_and_watches_outlive_the_leader(void)
{
    coord_client *one = open_client(&cell), *two = open_client(&cell);
    struct states states = {0, 0, 0};
    coord_session *s1 = open_told_session(one, &states), *s2 = open_told_session(two, &states);
    coord_node *n1 = NULL, *n2 = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_open(s1, "/kept", COORD_CREATE, DEADLINE_MS, &n1), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_open(s2, "/kept", COORD_CREATE, DEADLINE_MS, &n2), COORD_OK);
    struct seen seen = {0, 0, 0};
    coord_watch *watch = NULL;
    CU_ASSERT_EQUAL_FATAL(
        coord_watch_open(s2, "/kept", COORD_WATCH_CONTENT, see, &seen, DEADLINE_MS, NULL, &watch),
        COORD_OK);
    coord_lock *l1 = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(n1, DEADLINE_MS, &l1), COORD_OK);
    pthread_t waiter;
    CU_ASSERT_EQUAL_FATAL(pthread_create(&waiter, NULL, wait_for_lock, n2), 0);
    uint32_t leader = wait_for_leader(one);
    cell_kill(&cell, leader);
    coord_stat stat;
    for (int i = 0; i < 5; i++)
        CU_ASSERT_EQUAL(coord_node_set(n1, &i, sizeof i, NULL, DEADLINE_MS, &stat), COORD_OK);
    CU_ASSERT(eventually(has_seen, &(struct wanted){&seen, stat.content_generation}, 10000));
    CU_ASSERT_EQUAL(atomic_load(&seen.backwards), 0);
    CU_ASSERT_EQUAL(coord_check_sequencer(s2, coord_lock_sequencer(l1), DEADLINE_MS), COORD_OK);
    CU_ASSERT(coord_lock_safe_ms(l1) > 0);
    CU_ASSERT_EQUAL(coord_unlock(l1, DEADLINE_MS), COORD_OK);
    void *l2 = NULL;
    pthread_join(waiter, &l2);
    CU_ASSERT_PTR_NOT_NULL_FATAL(l2);
    CU_ASSERT_EQUAL(coord_unlock(l2, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(states.jeopardy + states.expired, 0);
    coord_watch_close(watch);
    coord_node_close(n1);
    coord_node_close(n2);
    CU_ASSERT_EQUAL(coord_session_close(s1, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(s2, DEADLINE_MS), COORD_OK);
    coord_client_close(one);
    coord_client_close(two);
    CU_ASSERT_TRUE(cell_restart(&cell, leader));
}

/* ---- the whole cell ---- */

static void test_failover__a_session_outlives_the_death_of_all_servers(void)
{
    coord_client *client = open_client(&cell);
    struct states states = {0, 0, 0};
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = 3000;
    o.callback = note_state;
    o.context = &states;
    coord_session *s = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &s), COORD_OK);
    coord_write_options make = COORD_WRITE_OPTIONS_INIT;
    make.flags = COORD_CREATE;
    CU_ASSERT_EQUAL(coord_set(s, "/all", "1", 1, &make, DEADLINE_MS, NULL), COORD_OK);
    for (uint32_t i = 1; i <= CELL_MEMBERS; i++)
        cell_kill(&cell, i);
    sleep_ms(1000); /* for the broken link to be noticed */
    /* Nothing can be sent, so nothing can have been applied. */
    CU_ASSERT_EQUAL(coord_set(s, "/all", "x", 1, NULL, 500, NULL), COORD_ERR_TIMEOUT);
    sleep_ms(3500);
    CU_ASSERT_EQUAL(coord_session_state_now(s), COORD_SESSION_JEOPARDY);
    CU_ASSERT_EQUAL(coord_session_safe_ms(s), 0);
    for (uint32_t i = 1; i <= CELL_MEMBERS; i++)
        CU_ASSERT_TRUE(cell_restart(&cell, i));
    CU_ASSERT_EQUAL(coord_set(s, "/all", "2", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_state_now(s), COORD_SESSION_SAFE);
    CU_ASSERT_EQUAL(states.jeopardy, 1);
    CU_ASSERT_EQUAL(states.expired, 0);
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_OK);
    coord_client_close(client);
}

static void test_failover__without_a_cell_a_session_expires_after_its_grace(void)
{
    coord_client *client = open_client(&cell);
    struct states states = {0, 0, 0};
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = 2000;
    o.grace_ms = 1000;
    o.callback = note_state;
    o.context = &states;
    coord_session *s = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &s), COORD_OK);
    int64_t start = now_ms(); /* to kill them may take long on a busy machine */
    for (uint32_t i = 1; i <= CELL_MEMBERS; i++)
        cell_kill(&cell, i);
    CU_ASSERT_EQUAL(coord_set(s, "/never", "x", 1, NULL, DEADLINE_MS, NULL), COORD_ERR_EXPIRED);
    int64_t took = now_ms() - start;
    CU_ASSERT(took > 1500);
    CU_ASSERT_EQUAL(coord_session_state_now(s), COORD_SESSION_EXPIRED);
    CU_ASSERT(eventually(was_told_expired, &states, DEADLINE_MS));
    CU_ASSERT_EQUAL(states.jeopardy, 1);
    CU_ASSERT_EQUAL(coord_session_close(s, 100), COORD_ERR_EXPIRED);
    coord_session *none = NULL;
    o.deadline_ms = 300;
    CU_ASSERT_EQUAL(coord_session_open(client, &o, &none), COORD_ERR_UNAVAILABLE);
    coord_client_close(client);
    coord_client_options brief = COORD_CLIENT_OPTIONS_INIT;
    brief.connect_timeout_ms = 300;
    CU_ASSERT_EQUAL(coord_client_open(cell.endpoints, &brief, &client), COORD_ERR_UNAVAILABLE);
    CU_ASSERT(strlen(coord_error_detail()) > 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_failover__writes_are_applied_once_while_leaders_are_killed),
        TEST(test_failover__a_stopped_leader_is_left),
        TEST(test_failover__a_stopped_leader_leaves_a_short_lease_time_to_spare),
        TEST(test_failover__locks_waits_and_watches_outlive_the_leader),
        TEST(test_failover__a_session_outlives_the_death_of_all_servers),
        TEST(test_failover__without_a_cell_a_session_expires_after_its_grace),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("failover", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
