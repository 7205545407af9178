/* test_forms.c - the asynchronous form of each call, and the ways to cancel it. */
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000 };

static struct cell cell;
static struct future f, g;

static void test_forms__nodes_are_written_and_read(void)
{
    coord_client *client = open_client(&cell);
    OK(AWAIT(&f, coord_session_open_async, client, NULL));
    coord_session *s = f.result.session;
    OK(AWAIT(&f, coord_create_async, s, "/n", "one", 3, NULL, MS));
    CU_ASSERT_EQUAL(AWAIT(&f, coord_create_async, s, "/n", "", 0, NULL, MS), COORD_ERR_NODE_EXISTS);
    OK(AWAIT(&g, coord_create_sequential_async, s, "/n/q", "", 0, NULL, MS));
    OK(AWAIT(&f, coord_stat_get_async, s, "/n", MS));
    CU_ASSERT_EQUAL(f.result.stat.children_count, 1);
    CU_ASSERT_FALSE(f.result.stat.zookeeper);
    CU_ASSERT_EQUAL(AWAIT(&f, coord_znode_get_async, s, "/n", NULL, MS), COORD_ERR_UNSUPPORTED);
    OK(AWAIT(&f, coord_list_async, s, "/n", NULL, 0, MS));
    CU_ASSERT_EQUAL(f.count, 1);
    OK(AWAIT(&f, coord_children_get_async, s, "/n", MS));
    CU_ASSERT_EQUAL(f.count, 1);
    OK(AWAIT(&f, coord_delete_async, s, g.text, NULL, MS));
    OK(AWAIT(&f, coord_open_async, s, "/n", COORD_CACHING, MS));
    coord_node *node = f.result.node;
    OK(AWAIT(&f, coord_node_set_async, node, "two", 3, NULL, MS));
    for (int i = 0; i < 10; i++) { /* the later ones come from the cache */
        OK(AWAIT(&f, coord_node_get_async, node, MS));
        CU_ASSERT_STRING_EQUAL(f.text, "two");
    }
    OK(AWAIT(&f, coord_node_delete_async, node, MS));
    for (int i = 0; i < 10; i++) {
        OK(coord_node_get_async(node, MS, future_done, &f));
        CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_INSTANCE_GONE);
    }
    coord_node_close(node);
    coord_txn *txn = NULL;
    OK(coord_txn_new(s, &txn));
    OK(coord_txn_create(txn, "/t", "", 0, NULL));
    OK(AWAIT(&f, coord_txn_commit_async, txn, MS));
    CU_ASSERT_EQUAL(f.count, 1);
    OK(coord_txn_commit_async(txn, MS, future_done, &f));
    coord_txn_free(txn);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_NODE_EXISTS);
    CU_ASSERT_PTR_NOT_NULL(f.result.txn);
    OK(AWAIT(&f, coord_session_close_async, s, MS));
    coord_client_close(client);
}

static void test_forms__calls_without_a_session_are_answered(void)
{
    coord_client *client = open_client(&cell);
    OK(AWAIT(&f, coord_cells_async, client, MS));
    CU_ASSERT_EQUAL(AWAIT(&f, coord_found_async, client, false, MS), COORD_ERR_NODE_EXISTS);
    OK(AWAIT(&f, coord_activity_get_async, client, MS));
    CU_ASSERT_EQUAL(AWAIT(&f, coord_evidence_get_async, client, 1, MS), COORD_ERR_UNSUPPORTED);
    CU_ASSERT_PTR_NOT_NULL(coord_client_cell(client));
    OK(AWAIT(&f, coord_status_get_async, client, MS));
    CU_ASSERT_EQUAL(f.count, CELL_MEMBERS);
    OK(AWAIT(&f, coord_get_stale_async, client, "/", MS));
    CU_ASSERT_EQUAL(AWAIT(&f, coord_list_stale_async, client, "/none", NULL, 0, MS),
                    COORD_ERR_NO_NODE);
    CU_ASSERT_EQUAL(AWAIT(&f, coord_step_down_async, client, 99, MS),
                    coord_step_down(client, 99, MS));
    CU_ASSERT_EQUAL(coord_status_get_async(client, MS, NULL, NULL), COORD_ERR_INVALID);
    coord_client_close(client);
}

static void test_forms__a_lock_is_adopted_checked_and_revoked(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    uint8_t secret[COORD_SECRET_BYTES];
    coord_node *node = open_node(s, "/l");
    OK(AWAIT(&g, coord_trylock_async, node, MS));
    coord_node_close(node);
    uint64_t id = coord_session_id(s);
    coord_session_secret(s, secret);
    coord_client_close(client);
    CU_ASSERT_EQUAL(coord_unlock_async(g.result.lock, MS, NULL, NULL), COORD_ERR_EXPIRED);
    client = open_client(&cell);
    OK(AWAIT(&f, coord_session_attach_async, client, NULL, id, secret));
    s = f.result.session;
    node = open_node(s, "/l");
    OK(AWAIT(&g, coord_lock_adopt_async, node, 0, MS));
    const char *sequencer = coord_lock_sequencer(g.result.lock);
    OK(AWAIT(&f, coord_check_sequencer_async, s, sequencer, MS));
    OK(AWAIT(&f, coord_locks_async, s, "/l", NULL, 0, MS));
    CU_ASSERT_EQUAL(f.count, 1);
    OK(AWAIT(&f, coord_unlock_force_only_async, s, sequencer, MS));
    OK(AWAIT(&f, coord_check_sequencer_async, s, sequencer, MS)); /* until the release */
    OK(coord_unlock_async(g.result.lock, MS, future_done, &f));
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_NOT_HELD);
    coord_node_close(node);
    close_all(client, s);
}

static struct {
    coord_session *session;
    const char *path;
    uint32_t holders, waiters;
} wanted;

static bool lock_is_as_wanted(void *context)
{
    coord_stat stat;
    (void)context;
    return coord_stat_get(wanted.session, wanted.path, MS, &stat) == COORD_OK &&
           stat.lock_holders_count == wanted.holders && stat.lock_waiters_count == wanted.waiters &&
           (wanted.holders > 0 || stat.content_bytes == 0);
}

static void expect_lock(coord_session *s, const char *path, uint32_t holders, uint32_t waiters)
{
    wanted.session = s;
    wanted.path = path;
    wanted.holders = holders;
    wanted.waiters = waiters;
    CU_ASSERT(eventually(lock_is_as_wanted, NULL, MS));
}

static void test_forms__a_cancel_ends_only_the_calls_of_its_context(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_election *first = NULL;
    OK(coord_campaign(s, "/e", "first", 5, MS, &first));
    OK(coord_campaign_async(s, "/e", "f", 1, COORD_FOREVER, future_done, &f));
    OK(coord_campaign_async(s, "/e", "g", 1, COORD_FOREVER, future_done, &g));
    expect_lock(s, "/e", 1, 2);
    coord_cancel(s, &f);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    OK(AWAIT(&f, coord_resign_async, first, MS));
    OK(future_wait(&g, COORD_OK));
    OK(AWAIT(&f, coord_leader_async, s, "/e", MS));
    CU_ASSERT_STRING_EQUAL(f.text, "g");
    OK(coord_resign_async(g.result.election, MS, NULL, NULL));
    expect_lock(s, "/e", 0, 0);
    close_all(client, s);
}

static void test_forms__a_cancel_reaches_a_call_between_its_steps(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_stat stat;
    callbacks_pause(s);
    OK(coord_open_async(s, "/between", COORD_CREATE, COORD_FOREVER, future_done, &f));
    OK(coord_stat_get(s, "/", MS, &stat)); /* the first step has its answer */
    coord_cancel(s, &f);
    callbacks_resume();
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(coord_stat_get(s, "/between", MS, &stat), COORD_ERR_NO_NODE);
    close_all(client, s);
}

/* Returns while the grant waits in the callback queue. */
static void queue_a_grant(coord_session *s)
{
    coord_election *first = NULL;
    OK(coord_campaign(s, "/queued", "", 0, MS, &first));
    OK(coord_campaign_async(s, "/queued", "v", 1, COORD_FOREVER, future_done, &f));
    expect_lock(s, "/queued", 1, 1);
    callbacks_pause(s);
    OK(coord_resign(first, MS));
    expect_lock(s, "/queued", 1, 0);
}

static bool is_unlocked(void *s)
{
    coord_stat stat;
    return coord_stat_get(s, "/queued", MS, &stat) == COORD_OK && !stat.lock_exclusive;
}

static void test_forms__a_queued_grant_that_is_cancelled_or_revoked_is_not_delivered(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    queue_a_grant(s);
    coord_cancel(s, &f);
    callbacks_resume();
    CU_ASSERT_EQUAL_FATAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    expect_lock(s, "/queued", 0, 0);
    queue_a_grant(s);
    OK(coord_unlock_force(s, "/queued", MS));
    CU_ASSERT(eventually(is_unlocked, s, MS));
    callbacks_resume();
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_NOT_HELD);
    expect_lock(s, "/queued", 0, 0);
    close_all(client, s);
}

static void test_forms__an_interrupt_lasts_and_spares_releases(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_election *first = NULL, *none = NULL;
    OK(coord_campaign(s, "/i", "a", 1, MS, &first));
    OK(coord_campaign_async(s, "/i", "", 0, COORD_FOREVER, future_done, &f));
    coord_session_interrupt(s);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(coord_campaign(s, "/i", "", 0, 1000, &none), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(AWAIT(&f, coord_get_async, s, "/i", MS), COORD_ERR_CANCELLED);
    CU_ASSERT(coord_election_safe_ms(first) > 0);
    OK(coord_resign(first, MS));
    coord_session_resume(s);
    expect_lock(s, "/i", 0, 0);
    coord_session_interrupt(s);
    close_all(client, s);
}

static coord_session *_Atomic signalled;

static void on_alarm(int number)
{
    (void)number;
    coord_session_interrupt(signalled);
}

/* The signal comes before the call, inside the library's locks, and during the wait. */
static void test_forms__a_signal_handler_interrupts_a_campaign_at_any_moment(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_election *first = NULL, *none = NULL;
    OK(coord_campaign(s, "/alarm", "", 0, MS, &first));
    signalled = s;
    CU_ASSERT_EQUAL(sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, NULL), 0);
    for (int i = 1; i <= 100; i++) {
        setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_usec = i * i / 4 + 1}, NULL);
        CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/alarm", "", 0, MS, &none), COORD_ERR_CANCELLED);
        coord_session_resume(s);
    }
    OK(coord_resign(first, MS));
    expect_lock(s, "/alarm", 0, 0);
    close_all(client, s);
}

static bool is_silent(void *client)
{
    return AWAIT(&f, coord_status_get_async, client, 100) != COORD_OK;
}

static void test_forms__an_interrupt_ends_a_keep(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_node *node = NULL;
    coord_lock *lock = NULL;
    OK(coord_open(s, "/keep", COORD_CREATE, MS, &node));
    OK(coord_lock_acquire(node, MS, &lock));
    coord_session_interrupt(s);
    CU_ASSERT_EQUAL_FATAL(coord_lock_keep(lock, COORD_KEEP_MS_MAX, NULL, MS, NULL),
                          COORD_ERR_CANCELLED);
    coord_session_resume(s);

    OK(coord_lock_acquire(node, MS, &lock));
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT(eventually(is_silent, client, MS));
    OK(coord_lock_keep_async(lock, 1, NULL, COORD_FOREVER, future_done, &f));
    coord_session_interrupt(s);
    coord_error e = future_wait(&f, COORD_OK);
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT(e == COORD_ERR_MAYBE_APPLIED || e == COORD_ERR_CANCELLED);
    coord_session_resume(s);
    expect_lock(s, "/keep", 0, 0);
    coord_node_close(node);
    close_all(client, s);
}

static void test_forms__a_close_ends_every_call_first(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    static struct future closed;
    const coord_read_options stale = {sizeof stale, COORD_STALE};
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT(eventually(is_silent, client, MS));
    OK(coord_campaign_async(s, "/c", "", 0, COORD_FOREVER, future_done, &f));
    OK(coord_get_with_async(s, "/", &stale, COORD_FOREVER, future_done, &g));
    CU_ASSERT_EQUAL(AWAIT(&closed, coord_session_close_async, s, 10), COORD_ERR_MAYBE_APPLIED);
    CU_ASSERT(f.done && g.done);
    CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(future_wait(&g, COORD_OK), COORD_ERR_CANCELLED);
    for (int closes = 0; closes <= 1; closes++) {
        OK(coord_session_open_async(client, NULL, future_done, &f));
        OK(coord_get_stale_async(client, "/", COORD_FOREVER, future_done, &g));
        if (closes) {
            coord_client_close(client);
            CU_ASSERT(f.done && g.done);
        } else {
            coord_client_cancel(client, &f);
            coord_client_cancel(client, &g);
        }
        CU_ASSERT_EQUAL(future_wait(&f, COORD_OK), COORD_ERR_CANCELLED);
        CU_ASSERT_EQUAL(future_wait(&g, COORD_OK), COORD_ERR_CANCELLED);
    }
    cell_signal_all(&cell, SIGCONT);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_forms__nodes_are_written_and_read),
        TEST(test_forms__calls_without_a_session_are_answered),
        TEST(test_forms__a_lock_is_adopted_checked_and_revoked),
        TEST(test_forms__a_cancel_ends_only_the_calls_of_its_context),
        TEST(test_forms__a_cancel_reaches_a_call_between_its_steps),
        TEST(test_forms__a_queued_grant_that_is_cancelled_or_revoked_is_not_delivered),
        TEST(test_forms__an_interrupt_lasts_and_spares_releases),
        TEST(test_forms__a_signal_handler_interrupts_a_campaign_at_any_moment),
        TEST(test_forms__an_interrupt_ends_a_keep),
        TEST(test_forms__a_close_ends_every_call_first),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("forms", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
