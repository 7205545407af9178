/* test_ordering.c - closes, cancels and new calls that meet queued or running callbacks. */
#define _GNU_SOURCE
#include <malloc.h>
#include <poll.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000 };

static struct cell cell;
static struct future f, g;
static coord_client *client, *other_client;
static coord_session *session, *other;

static void turn(void)
{
    CHECK(poll(&(struct pollfd){.fd = coord_client_fd(client), .events = POLLIN}, 1, MS) == 1);
    coord_client_dispatch(client);
}

static coord_error loop_wait(struct future *future, coord_error started)
{
    while (started == COORD_OK && !future->done)
        turn();
    return future_wait(future, started);
}

static void open_loop(void)
{
    OK(coord_client_open_loop(cell.endpoints, NULL, &client));
    OK(loop_wait(&f, coord_session_open_async(client, NULL, future_done, &f)));
    session = f.result.session;
}

static bool is_set(void *flag)
{
    return *(atomic_bool *)flag;
}

/* ---- closing ---- */

static void note_id(void *context, const coord_result *result)
{
    (void)result;
    *(uint64_t *)context = coord_session_id(session);
}

/* An expired session has no stream, so only the application refers to it. */
static void test_ordering__sessions_stay_valid_in_the_callbacks_of_a_client_close(void)
{
    open_loop();
    uint64_t id = coord_session_id(session), seen = 0;
    OK(coord_session_kill(other, id, MS));
    while (coord_session_state_now(session) != COORD_SESSION_EXPIRED)
        turn();
    for (int i = 0; i < 3; i++) /* these follow the end of the session in the log */
        OK(loop_wait(&f, coord_session_open_async(client, NULL, future_done, &f)));
    OK(coord_status_get_async(client, MS, note_id, &seen));
    (void)mallopt(M_PERTURB, 0x55);
    coord_client_close(client);
    (void)mallopt(M_PERTURB, 0);
    CU_ASSERT_EQUAL(seen, id);
}

static void expect_g_first(void *context, const coord_result *result)
{
    CU_ASSERT(g.done);
    future_done(context, result);
}

/* The read stands for one that an earlier callback of the session starts. */
static void test_ordering__a_session_close_reports_last_if_the_client_closes_too(void)
{
    const coord_read_options stale = {sizeof stale, COORD_STALE};
    open_loop();
    OK(coord_session_close_async(session, MS, expect_g_first, &f));
    OK(coord_get_with_async(session, "/", &stale, MS, future_done, &g));
    coord_client_close(client);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_MAYBE_APPLIED);
    CU_ASSERT_EQUAL(future_wait(&g, COORD_OK), COORD_ERR_CANCELLED);
}

static coord_stat stat_of(coord_session *s, const char *path)
{
    coord_stat stat;
    CHECK(coord_stat_get(s, path, MS, &stat) == COORD_OK);
    return stat;
}

static bool has_waiter(void *context)
{
    (void)context;
    return stat_of(other, "/e").lock_waiters_count == 1;
}

static void test_ordering__a_close_clears_the_value_of_an_undelivered_election(void)
{
    coord_election *first = NULL;
    client = open_client(&cell);
    session = open_session(client);
    OK(coord_campaign(other, "/e", "", 0, MS, &first));
    OK(coord_campaign_async(session, "/e", "v", 1, COORD_FOREVER, future_done, &f));
    CU_ASSERT(eventually(has_waiter, NULL, MS));
    callbacks_pause(session);
    OK(coord_resign(first, MS));
    CU_ASSERT_EQUAL(stat_of(session, "/e").content_bytes, 1);
    coord_cancel(session, &f);
    OK(coord_session_close_async(session, MS, future_done, &g));
    callbacks_resume();
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    OK(future_wait(&g, COORD_OK));
    CU_ASSERT_EQUAL(stat_of(other, "/e").content_bytes, 0);
    coord_client_close(client);
}

static void test_ordering__a_cancel_does_not_drop_a_session_that_has_opened(void)
{
    client = open_client(&cell);
    callbacks_pause(open_session(client));
    OK(coord_session_open_async(client, NULL, future_done, &f));
    for (int i = 0; i < 3; i++) /* their answers come later on the same connection */
        OK(coord_session_close(open_session(client), MS));
    coord_client_cancel(client, &f);
    callbacks_resume();
    OK(future_wait(&f, COORD_OK));
    close_all(client, f.result.session);
}

/* ---- keepers ---- */

static coord_keeper *keeper;
static atomic_bool starting, close_returned, is_late;

/* Like a callback that needs a mutex of the closing thread. */
static void start_and_wait(void *context, coord_session *s)
{
    (void)context, (void)s;
    starting = true;
    is_late = !eventually(is_set, &close_returned, MS / 3);
}

static void test_ordering__an_async_keeper_close_does_not_wait_for_a_callback(void)
{
    client = open_client(&cell);
    OK(coord_keeper_open(client, NULL, start_and_wait, NULL, &keeper));
    CU_ASSERT(eventually(is_set, &starting, MS));
    OK(coord_keeper_close_async(keeper, MS, future_done, &f));
    close_returned = true;
    OK(future_wait(&f, COORD_OK));
    CU_ASSERT_FALSE(is_late);
    coord_client_close(client);
}

static atomic_bool unlocking;

static void unlocked_slowly(void *context, const coord_result *result)
{
    unlocking = true;
    is_late = eventually(is_set, &close_returned, 500);
    future_done(context, result);
}

static void start_and_unlock(void *context, coord_session *s)
{
    coord_lock *_Atomic *lock = context;
    if (*lock != NULL)
        CHECK(coord_unlock_async(*lock, MS, unlocked_slowly, &g) == COORD_OK);
    else
        future_done(&f, &(coord_result){.detail = "", .session = s});
}

static void test_ordering__a_keeper_close_waits_for_callbacks_of_the_previous_session(void)
{
    coord_lock *_Atomic lock = NULL;
    close_returned = false;
    client = open_client(&cell);
    OK(future_wait(&f, coord_keeper_open(client, NULL, start_and_unlock, &lock, &keeper)));
    session = f.result.session;
    coord_node *node = open_node(session, "/k");
    OK(AWAIT(&f, coord_trylock_async, node, MS));
    lock = f.result.lock;
    OK(coord_session_kill(other, coord_session_id(session), MS));
    CU_ASSERT(eventually(is_set, &unlocking, MS));
    (void)coord_keeper_close(keeper, 0);
    close_returned = true;
    CU_ASSERT_EQUAL(future_wait(&g, COORD_OK), COORD_ERR_EXPIRED);
    CU_ASSERT_FALSE(is_late);
    coord_node_close(node);
    coord_client_close(client);
}

/* ---- calls that callbacks start ---- */

static void read_cached(void *context, const coord_result *result)
{
    const coord_read_options cached = {sizeof cached, COORD_CACHED};
    ++*(int *)context;
    if (result == NULL || result->error == COORD_OK)
        (void)!coord_get_with_async(session, "/", &cached, MS, read_cached, context);
}

static void test_ordering__a_chain_of_cache_hits_does_not_hold_the_loop(void)
{
    enum { READS = 10000 };
    int count = 0;
    open_loop();
    read_cached(&count, NULL);
    while (count < READS)
        turn();
    CU_ASSERT(count < 2 * READS);
    OK(loop_wait(&f, coord_session_close_async(session, MS, future_done, &f)));
    coord_client_close(client);
}

static void set_ephemeral(const char *value, coord_done_callback *done, void *context)
{
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = COORD_CREATE | COORD_EPHEMERAL;
    CHECK(coord_set_async(session, "/state", value, 1, &o, MS, done, context) == COORD_OK);
}

static void set_last(void *context, const coord_result *result)
{
    CU_ASSERT_EQUAL(result->error, COORD_OK);
    set_ephemeral("3", future_done, context);
}

static void test_ordering__the_last_ephemeral_set_of_a_path_wins(void)
{
    static struct future cancelled;
    open_loop();
    set_ephemeral("1", set_last, &f);
    set_ephemeral("x", future_done, &cancelled);
    set_ephemeral("2", future_done, &g);
    coord_cancel(session, &cancelled);
    CU_ASSERT_EQUAL(loop_wait(&cancelled, COORD_OK), COORD_ERR_CANCELLED);
    OK(loop_wait(&f, COORD_OK));
    OK(loop_wait(&g, COORD_OK));
    OK(loop_wait(&f, coord_get_async(session, "/state", MS, future_done, &f)));
    CU_ASSERT_STRING_EQUAL(f.text, "3");
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_ordering__sessions_stay_valid_in_the_callbacks_of_a_client_close),
        TEST(test_ordering__a_session_close_reports_last_if_the_client_closes_too),
        TEST(test_ordering__a_close_clears_the_value_of_an_undelivered_election),
        TEST(test_ordering__a_cancel_does_not_drop_a_session_that_has_opened),
        TEST(test_ordering__an_async_keeper_close_does_not_wait_for_a_callback),
        TEST(test_ordering__a_keeper_close_waits_for_callbacks_of_the_previous_session),
        TEST(test_ordering__a_chain_of_cache_hits_does_not_hold_the_loop),
        TEST(test_ordering__the_last_ephemeral_set_of_a_path_wins),
    };
    if (!cell_start_held(&cell))
        return EXIT_FAILURE;
    CHECK(coord_client_open(cell.endpoints, NULL, &other_client) == COORD_OK);
    CHECK(coord_session_open(other_client, NULL, &other) == COORD_OK);
    int result = run_suite("ordering", cases, sizeof cases / sizeof cases[0], argc, argv);
    coord_client_close(other_client);
    cell_stop(&cell);
    return result;
}
