/* test_open.c - ways to open a client: without waiting, from the environment, with older options,
 * and for the application's loop. Against five real servers. */
#define _GNU_SOURCE
#include <dirent.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 30000, SHORT_MS = 50, LOOPS = 100 / RUNNER_FEWER };

#define OK(call) CU_ASSERT_EQUAL_FATAL((call), COORD_OK)

static struct cell cell;

static int count_threads(void)
{
    int count = 0;
    DIR *tasks = opendir("/proc/self/task");
    if (tasks == NULL)
        abort();
    while (readdir(tasks) != NULL)
        count++;
    (void)closedir(tasks);
    return count;
}

/* ---- with threads ---- */

static void test_open__null_endpoints_come_from_the_environment(void)
{
    coord_client *client = NULL;
    (void)unsetenv("COORD_ENDPOINTS");
    CU_ASSERT_EQUAL(coord_client_open(NULL, NULL, &client), COORD_ERR_INVALID);
    (void)setenv("COORD_ENDPOINTS", "no-port", 1);
    CU_ASSERT_EQUAL(coord_client_open_loop(NULL, NULL, &client), COORD_ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(coord_error_detail(), "COORD_ENDPOINTS: "));
    coord_client_close(open_client(&cell));
    /* A space in a socket path is not a separator. */
    char list[2 * sizeof cell.endpoints];
    (void)snprintf(list, sizeof list, "unix:%s/no socket,%s", cell.directory, cell.endpoints);
    (void)setenv("COORD_ENDPOINTS", list, 1);
    OK(coord_client_open(NULL, NULL, &client));
    CU_ASSERT_EQUAL(coord_client_fd(client), -1);
    close_all(client, open_session(client));
}

static void test_open__without_waiting_the_client_connects_when_the_cell_is_there(void)
{
    coord_client_options o = COORD_CLIENT_OPTIONS_INIT;
    coord_session_options briefly = COORD_SESSION_OPTIONS_INIT;
    coord_client *client = NULL, *unused = NULL;
    coord_session *s = NULL;
    coord_listing *listing = NULL;
    coord_status *status = NULL;
    char one[32];
    (void)snprintf(one, sizeof one, "127.0.0.1:%d", cell.port);
    cell_kill(&cell, 1);
    o.connect_timeout_ms = briefly.deadline_ms = SHORT_MS;
    CU_ASSERT_EQUAL(coord_client_open(one, &o, &client), COORD_ERR_UNAVAILABLE);
    o.flags = 2;
    CU_ASSERT_EQUAL(coord_client_open(one, &o, &client), COORD_ERR_INVALID);
    o.flags = COORD_CLIENT_NO_WAIT;
    OK(coord_client_open(one, &o, &client));
    OK(coord_client_open(one, &o, &unused));
    coord_client_close(unused);
    CU_ASSERT_EQUAL(coord_list_stale(client, "/", NULL, 0, SHORT_MS, &listing), COORD_ERR_TIMEOUT);
    CU_ASSERT_EQUAL(coord_step_down(client, 0, SHORT_MS), COORD_ERR_TIMEOUT);
    CU_ASSERT_EQUAL(coord_status_get(client, SHORT_MS, &status), COORD_ERR_UNAVAILABLE);
    CU_ASSERT_EQUAL(coord_session_open(client, &briefly, &s), COORD_ERR_UNAVAILABLE);
    CU_ASSERT_PTR_NOT_NULL(strstr(coord_error_detail(), one));
    CU_ASSERT_FATAL(cell_restart(&cell, 1));
    briefly.deadline_ms = DEADLINE_MS;
    OK(coord_session_open(client, &briefly, &s));
    close_all(client, s);
}

static void on_event(void *context, const coord_event *event)
{
    (void)context, (void)event;
}

static void test_open__fields_beyond_the_size_of_older_options_have_their_defaults(void)
{
    union {
        size_t size;
        coord_client_options client;
        coord_session_options session;
        coord_write_options write;
        coord_read_options read;
        coord_lock_options lock;
        coord_watch_options watch;
    } o;
    coord_client *client = NULL;
    coord_session *s = NULL;
    coord_election *election = NULL;
    coord_watch *watch = NULL;
    coord_lock *lock = NULL;
    coord_stat stat;
    memset(&o, 0xee, sizeof o); /* invalid in every field */
    o.size = sizeof o.size;
    OK(coord_client_open(cell.endpoints, &o.client, &client));
    OK(coord_session_open(client, &o.session, &s));
    OK(coord_create(s, "/older", "", 0, &o.write, DEADLINE_MS, NULL));
    OK(coord_stat_get_with(s, "/older", &o.read, DEADLINE_MS, &stat, NULL));
    OK(coord_campaign_with(s, "/older", "", 0, &o.lock, DEADLINE_MS, &election));
    coord_node *node = open_node(s, "/older");
    CU_ASSERT_EQUAL(coord_trylock_with(node, &o.lock, DEADLINE_MS, &lock), COORD_ERR_LOCK_HELD);
    OK(coord_resign(election, DEADLINE_MS));
    o.size = offsetof(coord_write_options, if_sequencer);
    CU_ASSERT_EQUAL(coord_node_set(node, "", 0, &o.write, DEADLINE_MS, NULL),
                    COORD_ERR_BAD_GENERATION);
    o.size = offsetof(coord_watch_options, from_revision);
    o.watch.what = COORD_WATCH_CONTENT;
    OK(coord_watch_open_with(s, "/older", &o.watch, on_event, NULL, DEADLINE_MS, NULL, &watch));
    coord_watch_close(watch);
    coord_node_close(node);
    close_all(client, s);
}

static void test_open__a_lack_of_descriptors_is_an_error(void)
{
    struct rlimit before, few;
    coord_client *client = NULL;
    int next = dup(STDOUT_FILENO);
    CU_ASSERT_FATAL(close(next) == 0 && getrlimit(RLIMIT_NOFILE, &before) == 0);
    for (int spare = 0; spare < 3; spare++) {
        few = (struct rlimit){next + spare, before.rlim_max};
        CU_ASSERT_EQUAL(setrlimit(RLIMIT_NOFILE, &few), 0);
        CU_ASSERT_EQUAL(coord_client_open(cell.endpoints, NULL, &client), COORD_ERR_UNAVAILABLE);
        CU_ASSERT_EQUAL(setrlimit(RLIMIT_NOFILE, &before), 0);
    }
    coord_client_close(open_client(&cell));
}

/* ---- in the application's loop ---- */

struct user {
    coord_client *client;
    coord_session *session;
    int fd, results_count;
    coord_error error;
    coord_session_state state;
};

static _Thread_local bool may_call_back;

static void on_done(void *context, const coord_result *result)
{
    struct user *u = context;
    CU_ASSERT(may_call_back);
    u->results_count++;
    u->error = result->error;
    if (result->session != NULL)
        u->session = result->session;
    coord_client_dispatch(u->client); /* does nothing here */
}

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    (void)session;
    CU_ASSERT(may_call_back);
    ((struct user *)context)->state = state;
}

static void dispatch(struct user *u)
{
    struct pollfd p = {u->fd, POLLIN, 0};
    CU_ASSERT_EQUAL(coord_client_fd(u->client), u->fd);
    CU_ASSERT_EQUAL_FATAL(poll(&p, 1, DEADLINE_MS), 1);
    may_call_back = true;
    coord_client_dispatch(u->client);
    may_call_back = false;
}

static coord_error await(struct user *u)
{
    for (int before = u->results_count; u->results_count == before;)
        dispatch(u);
    return u->error;
}

static void begin(struct user *u, uint32_t ttl_ms)
{
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = ttl_ms;
    o.deadline_ms = DEADLINE_MS;
    o.callback = on_state;
    o.context = u;
    *u = (struct user){.state = COORD_SESSION_SAFE};
    OK(coord_client_open_loop(cell.endpoints, NULL, &u->client));
    u->fd = coord_client_fd(u->client);
    OK(coord_session_open_async(u->client, &o, on_done, u));
}

static void end(struct user *u)
{
    may_call_back = true;
    coord_client_close(u->client);
    may_call_back = false;
}

static void test_open__many_loop_clients_share_an_outer_epoll_set_and_start_no_thread(void)
{
    static struct user users[LOOPS];
    int outer = epoll_create1(EPOLL_CLOEXEC), threads = count_threads();
    for (int i = 0; i < LOOPS; i++) {
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = &users[i]};
        begin(&users[i], 60000);
        CU_ASSERT_EQUAL(epoll_ctl(outer, EPOLL_CTL_ADD, users[i].fd, &event), 0);
    }
    for (int i = 0; i < LOOPS; i++) {
        for (struct epoll_event event; users[i].results_count == 0; dispatch(event.data.ptr))
            CU_ASSERT_EQUAL_FATAL(epoll_wait(outer, &event, 1, DEADLINE_MS), 1);
        OK(users[i].error);
    }
    CU_ASSERT(count_threads() <= threads);
    for (int i = 0; i < LOOPS; i++)
        end(&users[i]);
    (void)close(outer);
}

static void *get_many(void *context)
{
    struct user *u = context;
    for (int i = 0; i < LOOPS; i++)
        if (coord_get_async(u->session, "/", DEADLINE_MS, on_done, u) != COORD_OK)
            abort();
    return NULL;
}

static void test_open__a_loop_client_takes_calls_from_any_thread_and_refuses_to_block(void)
{
    struct user u;
    pthread_t other;
    coord_stat stat;
    coord_status *status = NULL;
    begin(&u, 60000);
    OK(await(&u));
    CU_ASSERT_EQUAL(coord_stat_get(u.session, "/", DEADLINE_MS, &stat), COORD_ERR_UNSUPPORTED);
    CU_ASSERT_EQUAL(coord_status_get(u.client, DEADLINE_MS, &status), COORD_ERR_UNSUPPORTED);
    CU_ASSERT_EQUAL_FATAL(pthread_create(&other, NULL, get_many, &u), 0);
    while (u.results_count < 1 + LOOPS)
        OK(await(&u));
    pthread_join(other, NULL);
    /* An idle client does not keep the loop busy. */
    struct pollfd p = {u.fd, POLLIN, 0};
    for (int turns = 0; poll(&p, 1, 0) == 1; dispatch(&u))
        CU_ASSERT_FATAL(++turns < 20);
    end(&u);
}

static void close_at_once(void *context, const coord_result *result)
{
    struct user *u = context;
    CU_ASSERT_EQUAL(result->error, COORD_ERR_TIMEOUT);
    coord_client_close(u->client);
}

static void test_open__deadlines_wake_the_loop_and_closing_ends_each_call_once(void)
{
    struct user u, early;
    begin(&early, 60000);
    OK(coord_status_get_async(early.client, DEADLINE_MS, on_done, &early));
    end(&early);
    CU_ASSERT(early.results_count == 2 && early.error == COORD_ERR_CANCELLED);

    begin(&u, 60000);
    OK(await(&u));
    cell_signal_all(&cell, SIGSTOP);
    do { /* until the signals have taken effect */
        OK(coord_get_async(u.session, "/", SHORT_MS, on_done, &u));
    } while (await(&u) == COORD_OK);
    u.results_count = 0;
    OK(coord_get_async(u.session, "/", COORD_FOREVER, on_done, &u));
    OK(coord_get_async(u.session, "/", SHORT_MS, close_at_once, &u));
    CU_ASSERT_EQUAL(await(&u), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(u.results_count, 1);
    cell_signal_all(&cell, SIGCONT);
}

static bool is_gone(void *session)
{
    coord_stat stat;
    return coord_stat_get(session, "/paused", DEADLINE_MS, &stat) == COORD_ERR_NO_NODE;
}

static void test_open__a_loop_that_pauses_beyond_its_lease_is_not_safe_and_is_told(void)
{
    struct user u;
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    coord_client *client = open_client(&cell);
    coord_session *witness = open_session(client);
    o.flags = COORD_EPHEMERAL;
    begin(&u, 2000);
    OK(await(&u));
    OK(coord_create_async(u.session, "/paused", "", 0, &o, DEADLINE_MS, on_done, &u));
    OK(await(&u));
    CU_ASSERT(eventually(is_gone, witness, DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_session_safe_ms(u.session), 0);
    do {
        dispatch(&u);
        CU_ASSERT_NOT_EQUAL(u.state, COORD_SESSION_SAFE);
    } while (u.state == COORD_SESSION_JEOPARDY);
    end(&u);
    close_all(client, witness);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_open__null_endpoints_come_from_the_environment),
        TEST(test_open__fields_beyond_the_size_of_older_options_have_their_defaults),
        TEST(test_open__a_lack_of_descriptors_is_an_error),
        TEST(test_open__many_loop_clients_share_an_outer_epoll_set_and_start_no_thread),
        TEST(test_open__a_loop_client_takes_calls_from_any_thread_and_refuses_to_block),
        TEST(test_open__deadlines_wake_the_loop_and_closing_ends_each_call_once),
        TEST(test_open__a_loop_that_pauses_beyond_its_lease_is_not_safe_and_is_told),
        TEST(test_open__without_waiting_the_client_connects_when_the_cell_is_there),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("open", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
