/* test_letting_go.c - what ends the holding of a lock, whatever comes in between, against
 * five real servers. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 10000 };

static struct cell cell;

/* Another thread's coord_session_cancel comes exactly here: between two steps of a call. */
static atomic_bool cancels;

__typeof__(call_begin_release) __real_call_begin_release, __wrap_call_begin_release;
coord_error __wrap_call_begin_release(struct call *c, struct coord_session *session,
                                      int64_t deadline_ms)
{
    coord_error e = __real_call_begin_release(c, session, deadline_ms);
    if (atomic_exchange(&cancels, false))
        coord_session_cancel(session);
    return e;
}

/* The call returns, and the lock is given back in the background. */
static void test_letting_go__an_unlock_that_a_cancel_meets_gives_the_lock_back(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client), *next = open_session(client);
    coord_node *held = open_node(s, "/met"), *wanted = open_node(next, "/met");
    coord_lock *lock = NULL, *passed = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(held, DEADLINE_MS, &lock), COORD_OK);
    atomic_store(&cancels, true);
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_ERR_MAYBE_APPLIED);
    CU_ASSERT_EQUAL(coord_lock_acquire(wanted, DEADLINE_MS, &passed), COORD_OK);
    CU_ASSERT_EQUAL(coord_unlock(passed, DEADLINE_MS), COORD_OK);
    coord_node_close(held);
    coord_node_close(wanted);
    CU_ASSERT_EQUAL(coord_session_close(next, DEADLINE_MS), COORD_OK);
    close_all(client, s);
}

static void test_letting_go__who_deletes_the_node_believes_in_its_lock_no_more(void)
{
    coord_client *client = open_client(&cell), *other = open_client(&cell);
    coord_session *s = open_session(client), *next = open_session(other);
    coord_node *held = open_node(s, "/deleted");
    coord_lock *lock = NULL, *passed = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(held, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_node_delete(held, DEADLINE_MS), COORD_OK);
    coord_node *wanted = open_node(next, "/deleted");
    CU_ASSERT_EQUAL_FATAL(coord_trylock(wanted, DEADLINE_MS, &passed), COORD_OK);
    CU_ASSERT(coord_lock_safe_ms(passed) > 0);
    CU_ASSERT_EQUAL(coord_lock_safe_ms(lock), 0);
    CU_ASSERT(coord_lock_lost(lock));
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_ERR_INSTANCE_GONE);
    CU_ASSERT_EQUAL(coord_unlock(passed, DEADLINE_MS), COORD_OK);
    coord_node_close(held);
    coord_node_close(wanted);
    close_all(client, s);
    close_all(other, next);
}

/* Refused, so nothing is lost; but who does not know whether it was does not believe. */
static void test_letting_go__a_deletion_that_fails_leaves_the_lock(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_node *held = open_node(s, "/parent"), *child = open_node(s, "/parent/child");
    coord_lock *lock = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(held, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT_EQUAL(coord_node_delete(held, DEADLINE_MS), COORD_ERR_NOT_EMPTY);
    CU_ASSERT(coord_lock_safe_ms(lock) > 0);
    CU_ASSERT(!coord_lock_lost(lock));
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT_EQUAL(coord_node_delete(held, 200), COORD_ERR_MAYBE_APPLIED);
    CU_ASSERT(coord_session_safe_ms(s) > 0);
    CU_ASSERT_EQUAL(coord_lock_safe_ms(lock), 0);
    cell_signal_all(&cell, SIGCONT);
    CU_ASSERT_EQUAL(coord_unlock(lock, 3 * DEADLINE_MS), COORD_OK);
    coord_node_close(held);
    coord_node_close(child);
    close_all(client, s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_letting_go__an_unlock_that_a_cancel_meets_gives_the_lock_back),
        TEST(test_letting_go__who_deletes_the_node_believes_in_its_lock_no_more),
        TEST(test_letting_go__a_deletion_that_fails_leaves_the_lock),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("letting go", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
