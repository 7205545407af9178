/* test_suspend.c - a machine that sleeps for longer than a lease, against five real
 * servers. Which clock counts suspend is all that matters here, so this program's own
 * clock_gettime stands in for the kernel: CLOCK_BOOTTIME jumps, the others do not. */
#define _GNU_SOURCE
#include <coord/coord.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"

enum { DEADLINE_MS = 10000, TTL_MS = 4000 };

static struct cell cell;
static atomic_int slept_s;

int clock_gettime(clockid_t clock, struct timespec *ret)
{
    int result = (int)syscall(SYS_clock_gettime, clock, ret);
    if (result == 0 && clock == CLOCK_BOOTTIME)
        ret->tv_sec += atomic_load(&slept_s);
    return result;
}

/* No KeepAlive was missed, and for any other clock no time has passed. */
static void test_case_21__the_time_of_a_suspended_machine_counts(void)
{
    coord_client *client = open_client(&cell);
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    coord_session *s = NULL;
    coord_node *node = NULL;
    coord_lock *lock = NULL;
    o.ttl_ms = TTL_MS;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &s), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_open(s, "/suspend", COORD_CREATE, DEADLINE_MS, &node), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(node, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT(coord_lock_safe_ms(lock) > 0);
    atomic_fetch_add(&slept_s, TTL_MS / 1000);
    CU_ASSERT_EQUAL(coord_lock_safe_ms(lock), 0);
    CU_ASSERT_EQUAL(coord_session_safe_ms(s), 0);
    /* The cell has not slept: it is asked, and says that the session lives. */
    CU_ASSERT_EQUAL(coord_check_sequencer(s, coord_lock_sequencer(lock), DEADLINE_MS), COORD_OK);
    CU_ASSERT(coord_lock_safe_ms(lock) > 0);
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_OK);
    coord_node_close(node);
    CU_ASSERT_EQUAL(coord_session_close(s, DEADLINE_MS), COORD_OK);
    coord_client_close(client);
}

/* If set, it revokes the next grant, and the machine is suspended before that call returns. */
static coord_session *revoker;

__typeof__(call_until_safe) __real_call_until_safe, __wrap_call_until_safe;
coord_error __wrap_call_until_safe(struct call *c)
{
    if (revoker != NULL) {
        const coord_session_options defaults = COORD_SESSION_OPTIONS_INIT;
        CU_ASSERT_EQUAL(coord_unlock_force(revoker, "/revoked", DEADLINE_MS), COORD_OK);
        CU_ASSERT_EQUAL(coord_session_close(revoker, DEADLINE_MS), COORD_OK);
        revoker = NULL;
        atomic_fetch_add(&slept_s, (int)defaults.ttl_ms / 1000);
    }
    return __real_call_until_safe(c);
}

/* The acquire waits for a renewal, and the cell renews the lease only after the release. */
static void test_suspend__a_grant_revoked_in_jeopardy_does_not_cost_the_session(void)
{
    coord_client *client = open_client(&cell);
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    coord_session *s = NULL;
    coord_lock *lock = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &s), COORD_OK);
    coord_node *node = open_node(s, "/revoked");
    revoker = open_session(client);
    CU_ASSERT_EQUAL(coord_lock_acquire(node, COORD_FOREVER, &lock), COORD_ERR_NOT_HELD);
    CU_ASSERT_EQUAL(coord_trylock(node, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_OK);
    coord_node_close(node);
    close_all(client, s);
}

static bool has_lapsed_with_its_timer_in_time(void *context)
{
    coord_session *s = context;
    pthread_mutex_lock(&s->mutex);
    pthread_mutex_lock(&s->timer.all->mutex);
    int64_t at_ns = atomic_load(&s->timer.at_ns), set_ns = s->timer.set_ns;
    int64_t safe_ns = client_session_safe_ns(s->pure, set_ns);
    pthread_mutex_unlock(&s->timer.all->mutex);
    pthread_mutex_unlock(&s->mutex);
    if (safe_ns > 0 && at_ns != NEVER_NS)
        CU_ASSERT(at_ns - set_ns <= lease_clock_timeout(safe_ns) + NS_PER_MS);
    return coord_session_safe_ms(s) == 0;
}

static void test_suspend__a_slewed_timer_would_not_delay_jeopardy(void)
{
    coord_client *client = open_client(&cell);
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    coord_session *s = NULL;
    o.ttl_ms = TTL_MS / 2;
    CU_ASSERT_EQUAL_FATAL(coord_session_open(client, &o, &s), COORD_OK);
    cell_signal_all(&cell, SIGSTOP);
    CU_ASSERT(eventually(has_lapsed_with_its_timer_in_time, s, DEADLINE_MS));
    cell_signal_all(&cell, SIGCONT);
    (void)coord_session_close(s, 0); /* it may have expired */
    coord_client_close(client);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_case_21__the_time_of_a_suspended_machine_counts),
        TEST(test_suspend__a_grant_revoked_in_jeopardy_does_not_cost_the_session),
        TEST(test_suspend__a_slewed_timer_would_not_delay_jeopardy),
    };
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("suspend", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
