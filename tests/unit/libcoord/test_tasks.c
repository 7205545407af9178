/* test_tasks.c - a keeper follows, observes and registers, against real servers. */
#define _GNU_SOURCE
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "libcoord/src/keeper/task.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000, SHORT_TTL_MS = 4000, LONG_TTL_MS = 60000, TEXT_BYTES = 256 };

static struct cell cell;
static struct future f;
static coord_keeper *keeper;
static coord_client *client;
static coord_session *rival;

/* What the callbacks have reported. */
static struct {
    pthread_mutex_t mutex;
    char last[TEXT_BYTES], retry[TEXT_BYTES];
    atomic_int count, torn_count;
} told = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void note(char place[TEXT_BYTES], const char *text)
{
    pthread_mutex_lock(&told.mutex);
    (void)snprintf(place, TEXT_BYTES, "%s", text);
    pthread_mutex_unlock(&told.mutex);
}

static void on_view(void *context, const coord_view *view)
{
    char text[TEXT_BYTES];
    (void)context;
    int at =
        snprintf(text, sizeof text, "%s", view->exists ? (const char *)view->value : "missing");
    for (size_t i = 0; i < view->children_count && at < TEXT_BYTES; i++)
        at += snprintf(text + at, sizeof text - at, " %s=%s", view->children[i].name,
                       (const char *)view->children[i].content);
    told.torn_count += view->children_count == 2 &&
                       strcmp(view->children[0].content, view->children[1].content) != 0;
    told.count++;
    note(told.last, text);
}

static void on_leader(void *context, const coord_leadership *now)
{
    char text[TEXT_BYTES];
    (void)context;
    (void)snprintf(text, sizeof text, "%s%s",
                   now->value != NULL ? (const char *)now->value : "nobody",
                   now->missed ? " missed" : "");
    told.count++;
    note(told.last, text);
}

static void on_retry(void *context, coord_error error, const char *detail)
{
    (void)context, (void)error;
    note(told.retry, detail);
}

static bool is_last(void *text)
{
    pthread_mutex_lock(&told.mutex);
    bool is_equal = strcmp(told.last, text) == 0;
    pthread_mutex_unlock(&told.mutex);
    return is_equal;
}

static bool is_retried(void *words)
{
    pthread_mutex_lock(&told.mutex);
    bool has_words = strstr(told.retry, words) != NULL;
    pthread_mutex_unlock(&told.mutex);
    return has_words;
}

static bool is_current(void *task)
{
    return coord_task_error(task) == COORD_OK;
}

static bool is_not_current(void *task)
{
    return !is_current(task);
}

#define TOLD(text)       CU_ASSERT_FATAL(eventually(is_last, unconst(text), MS))
#define RETRIED(words)   CU_ASSERT_FATAL(eventually(is_retried, unconst(words), MS))
#define SOON(test, what) CU_ASSERT_FATAL(eventually(test, unconst(what), MS))

static void connect_with(uint32_t ttl_ms)
{
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = ttl_ms;
    note(told.last, "");
    note(told.retry, "");
    told.count = told.torn_count = 0;
    OK(coord_keeper_connect(cell.endpoints, NULL, &o, &keeper));
    coord_keeper_on_retry(keeper, on_retry, NULL);
}

static void put(const char *path, const char *value)
{
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_CREATE | COORD_PARENTS;
    OK(coord_set(rival, path, value, strlen(value), &o, MS, NULL));
}

static uint64_t session_id(void)
{
    coord_session *session = NULL;
    OK(coord_keeper_borrow(keeper, MS, &session));
    uint64_t id = coord_session_id(session);
    coord_keeper_return(session);
    return id;
}

static bool has_expired(void *session)
{
    return coord_session_state_now(session) == COORD_SESSION_EXPIRED;
}

/* Returns when the keeper's client knows of the kill. */
static void kill_session(void)
{
    coord_session *session = NULL;
    OK(coord_keeper_borrow(keeper, MS, &session));
    OK(coord_session_kill(rival, coord_session_id(session), MS));
    SOON(has_expired, session);
    coord_keeper_return(session);
}

/* ---- following ---- */

static void test_tasks__a_follower_gets_the_node_and_its_children_in_every_session(void)
{
    coord_task *task = NULL;
    connect_with(SHORT_TTL_MS);
    OK(coord_keeper_follow(keeper, "/ls/local/folder", on_view, NULL, &task));
    TOLD("missing");
    put("/folder", "top");
    TOLD("top");
    put("/folder/a", "1");
    TOLD("top a=1");
    put("/folder/a", "2");
    TOLD("top a=2");
    SOON(is_current, task);

    kill_session();
    put("/folder/a", "3");
    TOLD("top a=3");
    OK(coord_delete(rival, "/folder/a", NULL, MS));
    TOLD("top");
    OK(coord_delete(rival, "/folder", NULL, MS));
    TOLD("missing");
    (void)coord_keeper_close(keeper, MS);
    CU_ASSERT_EQUAL(coord_task_error(task), COORD_ERR_CANCELLED);
    coord_task_close(task);
}

static void test_tasks__a_follower_sees_whole_transactions_and_no_grandchildren(void)
{
    put("/pair/a/deep", "");
    put("/pair/b", "");
    connect_with(LONG_TTL_MS);
    OK(coord_keeper_follow(keeper, "/pair", on_view, NULL, NULL));
    TOLD(" a= b=");
    for (int i = 0; i < 5; i++)
        put("/pair/a/deep", "changed");
    put("/pair", "end");
    TOLD("end a= b=");
    CU_ASSERT_EQUAL(told.count, 2);

    for (char value[] = "a"; value[0] <= 'z'; value[0]++) {
        coord_txn *txn = NULL;
        OK(coord_txn_new(rival, &txn));
        OK(coord_txn_set(txn, "/pair/a", value, 1, NULL));
        OK(coord_txn_set(txn, "/pair/b", value, 1, NULL));
        OK(coord_txn_commit(txn, MS, NULL));
        coord_txn_free(txn);
    }
    TOLD("end a=z b=z");
    CU_ASSERT_EQUAL(told.torn_count, 0);
    OK(coord_keeper_close(keeper, MS));
}

static void test_tasks__a_task_starts_and_stays_without_its_cell(void)
{
    coord_task *task = NULL;
    put("/outage", "1");
    cell_signal_all(&cell, SIGSTOP);
    connect_with(SHORT_TTL_MS);
    CU_ASSERT_EQUAL(coord_keeper_follow(keeper, "/outage", on_view, NULL, &task), COORD_OK);
    CU_ASSERT_EQUAL(coord_task_error(task), COORD_ERR_UNAVAILABLE);
    cell_signal_all(&cell, SIGCONT);
    TOLD("1");
    SOON(is_current, task);
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT(eventually(is_not_current, task, MS));
    cell_signal_all(&cell, SIGCONT);
    put("/outage", "2");
    TOLD("2");
    SOON(is_current, task);
    coord_task_close(task);
    (void)coord_keeper_close(keeper, MS);
}

static void test_tasks__a_refusal_is_reported_and_retried(void)
{
    static char large[250000];
    coord_task *task = NULL;
    (void)memset(large, 'x', sizeof large - 1);
    for (char path[] = "/large/a"; path[7] < 'k'; path[7]++)
        put(path, large);
    connect_with(LONG_TTL_MS);
    OK(coord_keeper_follow(keeper, "/large", on_view, NULL, &task));
    RETRIED("/large: ");
    CU_ASSERT_EQUAL(coord_task_error(task), COORD_ERR_TOO_LARGE);
    for (char path[] = "/large/a"; path[7] < 'k'; path[7]++)
        OK(coord_delete(rival, path, NULL, MS));
    put("/large", "small");
    TOLD("small");
    SOON(is_current, task);
    coord_task_close(task);
    OK(coord_keeper_close(keeper, MS));
}

/* ---- observing ---- */

static void test_tasks__an_observer_reports_each_leader_once_across_sessions(void)
{
    coord_task *task = NULL;
    coord_election *election = NULL;
    connect_with(SHORT_TTL_MS);
    OK(coord_keeper_observe(keeper, "/election", on_leader, NULL, &task));
    TOLD("nobody");
    OK(coord_campaign(rival, "/election", "a", 1, MS, &election));
    TOLD("a");
    int count = told.count;
    kill_session();
    (void)session_id();
    SOON(is_current, task);
    CU_ASSERT_EQUAL(told.count, count);

    /* The leader resigns while the keeper has no session. */
    coord_session *old = NULL;
    OK(coord_keeper_borrow(keeper, MS, &old));
    callbacks_pause(old);
    kill_session();
    OK(coord_resign(election, MS));
    coord_keeper_return(old);
    callbacks_resume();
    TOLD("nobody missed");
    coord_task_close(task);
    (void)coord_keeper_close(keeper, MS);
}

/* ---- registering ---- */

static uint64_t owner_of(const char *path)
{
    coord_stat stat = {.owner_session = 0};
    return coord_stat_get(rival, path, MS, &stat) == COORD_OK ? stat.owner_session : 0;
}

static bool is_ours(void *path)
{
    return owner_of(path) == session_id();
}

static bool is_missing(void *path)
{
    return owner_of(path) == 0;
}

static void test_tasks__a_registration_waits_for_its_path_and_comes_back(void)
{
    const char *path = "/members/all/a";
    coord_task *task = NULL;
    coord_write_options ephemeral = COORD_WRITE_OPTIONS_INIT;
    ephemeral.flags = COORD_EPHEMERAL | COORD_PARENTS;
    OK(coord_create(rival, path, "old", 3, &ephemeral, MS, NULL));
    connect_with(SHORT_TTL_MS);
    OK(coord_keeper_register(keeper, path, "new", 3, &task));
    RETRIED("belongs to another session");
    CU_ASSERT(!is_current(task) && owner_of(path) == coord_session_id(rival));
    for (int i = 0; i < 3; i++) {
        OK(coord_delete(rival, path, NULL, MS));
        SOON(is_ours, path);
    }
    kill_session();
    SOON(is_ours, path);
    SOON(is_current, task);
    OK(AWAIT(&f, coord_get_async, rival, path, MS));
    CU_ASSERT_STRING_EQUAL(f.text, "new");
    coord_task_close(task);
    SOON(is_missing, path);
    (void)coord_keeper_close(keeper, MS);
}

static bool is_last_value(void *path)
{
    return AWAIT(&f, coord_get_async, rival, path, MS) == COORD_OK && strcmp(f.text, "last") == 0;
}

static bool has_one_task(void *unused)
{
    (void)unused;
    pthread_mutex_lock(&keeper->mutex);
    bool has_one = keeper->tasks_count == 1;
    pthread_mutex_unlock(&keeper->mutex);
    return has_one;
}

static void test_tasks__a_closed_registration_leaves_no_node_and_spares_the_next(void)
{
    coord_task *task = NULL;
    connect_with(LONG_TTL_MS);
    (void)session_id();
    for (int i = 0; i < 20; i++) { /* the close meets each of its steps */
        OK(coord_keeper_register(keeper, i % 2 ? "/again" : "/gone", "early", 5, &task));
        sleep_ms(i / 2);
        coord_task_close(task);
    }
    OK(coord_keeper_register(keeper, "/again", "last", 4, NULL));
    SOON(has_one_task, NULL);
    SOON(is_last_value, "/again");
    CU_ASSERT(is_missing(unconst("/gone")));
    OK(coord_keeper_close(keeper, MS));
    CU_ASSERT(is_missing(unconst("/again")));
}

/* ---- stopping and closing ---- */

static void test_tasks__a_task_outlasts_a_stop_and_a_cancel(void)
{
    coord_session *session = NULL;
    connect_with(LONG_TTL_MS);
    OK(coord_keeper_borrow(keeper, MS, &session));
    OK(coord_keeper_follow(keeper, "/stopped", on_view, NULL, NULL));
    OK(coord_keeper_register(keeper, "/stopped/a", "1", 1, NULL));
    for (int i = 0; i < 10; i++, sleep_ms(1))
        coord_session_cancel(session);
    coord_keeper_stop(keeper);
    TOLD(" a=1");
    put("/stopped", "on");
    TOLD("on a=1");
    coord_keeper_return(session);
    (void)coord_keeper_close(keeper, MS);
}

static struct {
    atomic_bool runs, has_returned;
} slow;

static bool is_set(void *flag)
{
    return *(atomic_bool *)flag;
}

static void run_slowly(void)
{
    slow.runs = true;
    sleep_ms(100);
    slow.has_returned = true;
}

static void on_view_slowly(void *context, const coord_view *view)
{
    (void)context, (void)view;
    run_slowly();
}

static void on_leader_slowly(void *context, const coord_leadership *now)
{
    (void)context, (void)now;
    run_slowly();
}

static void test_tasks__a_close_waits_for_a_running_callback(void)
{
    for (int way = 0; way < 8; way++) {
        coord_task *task = NULL;
        slow.runs = slow.has_returned = false;
        connect_with(LONG_TTL_MS);
        OK(way % 2 ? coord_keeper_observe(keeper, "/slow", on_leader_slowly, NULL, &task)
                   : coord_keeper_follow(keeper, "/slow", on_view_slowly, NULL, &task));
        SOON(is_set, &slow.runs);
        if (way / 2 == 0) {
            coord_task_close(task);
            task = NULL;
            CU_ASSERT(slow.has_returned);
        }
        if (way / 2 == 3)
            (void)coord_keeper_close(keeper, 0);
        else
            OK(way / 2 == 2 ? AWAIT(&f, coord_keeper_close_async, keeper, MS)
                            : coord_keeper_close(keeper, MS));
        CU_ASSERT(slow.has_returned);
        coord_task_close(task);
    }
}

static void close_own_task(void *task)
{
    told.count += coord_task_error(*(coord_task **)task) == COORD_OK;
    coord_task_close(*(coord_task **)task);
}

static void on_view_once(void *task, const coord_view *view)
{
    (void)view;
    close_own_task(task);
}

static void on_leader_once(void *task, const coord_leadership *now)
{
    (void)now;
    close_own_task(task);
}

static void on_closed(void *is_closed, const coord_result *result)
{
    (void)result;
    *(bool *)is_closed = true;
}

static void dispatch_once(coord_client *loop)
{
    (void)poll(&(struct pollfd){.fd = coord_client_fd(loop), .events = POLLIN}, 1, 100);
    coord_client_dispatch(loop);
}

static void start_nothing(void *context, coord_session *session)
{
    (void)context, (void)session;
}

static void test_tasks__a_callback_in_a_loop_closes_its_own_task(void)
{
    coord_client *loop = NULL;
    coord_task *follower = NULL, *observer = NULL;
    bool is_closed = false;
    told.count = 0;
    OK(coord_client_open_loop(cell.endpoints, NULL, &loop));
    OK(coord_keeper_open(loop, NULL, start_nothing, NULL, &keeper));
    OK(coord_keeper_follow(keeper, "/once", on_view_once, &follower, &follower));
    OK(coord_keeper_observe(keeper, "/once", on_leader_once, &observer, &observer));
    for (int64_t end_ms = now_ms() + MS; told.count < 2 && now_ms() < end_ms;)
        dispatch_once(loop);
    put("/once", "changed");
    OK(coord_keeper_close_async(keeper, MS, on_closed, &is_closed));
    while (!is_closed)
        dispatch_once(loop);
    coord_client_close(loop);
    CU_ASSERT_EQUAL(told.count, 2);
}

static void test_tasks__the_client_may_close_first(void)
{
    coord_task *task = NULL;
    coord_client *own = open_client(&cell);
    OK(coord_keeper_open(own, NULL, start_nothing, NULL, &keeper));
    OK(coord_keeper_observe(keeper, "/first", on_leader, NULL, NULL));
    OK(coord_keeper_follow(keeper, "/first", on_view, NULL, NULL));
    OK(coord_keeper_register(keeper, "/first/a", "", 0, &task));
    SOON(is_current, task);
    coord_client_close(own);
    CU_ASSERT_EQUAL(coord_task_error(task), COORD_ERR_CANCELLED);
    coord_task_close(task);
    (void)coord_keeper_close(keeper, MS);
}

static void test_tasks__mistakes_and_the_limit_have_their_errors(void)
{
    coord_task *task = NULL;
    cell_signal_all(&cell, SIGSTOP);
    connect_with(LONG_TTL_MS);
    CU_ASSERT_EQUAL(coord_keeper_follow(keeper, "/ls/other/a", on_view, NULL, NULL), COORD_OK);
    cell_signal_all(&cell, SIGCONT);
    RETRIED("names the cell \"other\"");
    CU_ASSERT_EQUAL(coord_keeper_follow(NULL, "/a", on_view, NULL, &task), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_follow(keeper, "a", on_view, NULL, &task), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_follow(keeper, "/a", NULL, NULL, &task), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_observe(keeper, "/a", NULL, NULL, &task), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_keeper_register(keeper, "/a", NULL, 1, &task), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_task_error(task), COORD_ERR_INVALID);
    coord_task_close(task);
    for (int i = 1; i < KEEPER_TASKS_MAX; i++)
        OK(coord_keeper_follow(keeper, "/many", on_view, NULL, NULL));
    CU_ASSERT_EQUAL(coord_keeper_follow(keeper, "/many", on_view, NULL, &task), COORD_ERR_QUOTA);
    OK(coord_keeper_close(keeper, MS));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_tasks__a_follower_gets_the_node_and_its_children_in_every_session),
        TEST(test_tasks__a_follower_sees_whole_transactions_and_no_grandchildren),
        TEST(test_tasks__a_refusal_is_reported_and_retried),
        TEST(test_tasks__an_observer_reports_each_leader_once_across_sessions),
        TEST(test_tasks__a_registration_waits_for_its_path_and_comes_back),
        TEST(test_tasks__a_closed_registration_leaves_no_node_and_spares_the_next),
        TEST(test_tasks__a_task_outlasts_a_stop_and_a_cancel),
        TEST(test_tasks__a_close_waits_for_a_running_callback),
        TEST(test_tasks__a_callback_in_a_loop_closes_its_own_task),
        TEST(test_tasks__the_client_may_close_first),
        TEST(test_tasks__a_task_starts_and_stays_without_its_cell),
        TEST(test_tasks__mistakes_and_the_limit_have_their_errors),
    };
    if (!cell_start_steady(&cell))
        return 1;
    int result = 1;
    coord_session_options lasting = COORD_SESSION_OPTIONS_INIT;
    lasting.ttl_ms = LONG_TTL_MS;
    if (coord_client_open(cell.endpoints, NULL, &client) == COORD_OK &&
        coord_session_open(client, &lasting, &rival) == COORD_OK)
        result = run_suite("tasks", cases, sizeof cases / sizeof cases[0], argc, argv);
    (void)coord_session_close(rival, MS);
    coord_client_close(client);
    cell_stop(&cell);
    return result;
}
