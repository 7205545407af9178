/* test_recipes.c - the semaphore and coord_lock_acquire_all, against a real cell. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/prng.h"
#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000, SHORT_MS = 100, THREADS = 6, ROUNDS = 15 };

static struct cell cell;
static coord_client *client;
static coord_session *session;

static void open_both(void)
{
    client = open_client(&cell);
    session = open_session(client);
}

/* Holders and waiters of the path and below it. */
static size_t claims_count(const char *path)
{
    coord_lock_listing *listing = NULL;
    size_t count = 0;
    OK(coord_locks(session, path, NULL, 0, MS, &listing));
    for (size_t i = 0; i < listing->count; i++)
        count += listing->locks[i].holders_count + listing->locks[i].waiters_count;
    coord_lock_listing_free(listing);
    return count;
}

static void await_claims(const char *path, size_t count)
{
    for (int64_t end_ms = now_ms() + MS; claims_count(path) != count; sleep_ms(2))
        CU_ASSERT_TRUE_FATAL(now_ms() < end_ms);
}

static coord_lock *permit(const char *path, uint32_t limit)
{
    coord_lock *lock = NULL;
    OK(coord_semaphore_acquire(session, path, limit, NULL, MS, &lock));
    return lock;
}

static void start_permit(struct future *f, const char *path, uint32_t limit)
{
    OK(coord_semaphore_acquire_async(session, path, limit, NULL, MS, future_done, f));
}

static void test_recipes__a_semaphore_has_its_limit_and_a_sequencer_for_each_holder(void)
{
    open_both();
    coord_lock *a = permit("/limit/s", 2), *b = permit("/limit/s", 2), *c = NULL;
    CU_ASSERT_EQUAL(coord_semaphore_acquire(session, "/limit/s", 2, NULL, 0, &c),
                    COORD_ERR_LOCK_HELD);
    CU_ASSERT_STRING_EQUAL(coord_error_detail(), "all 2 permits are held");
    CU_ASSERT_EQUAL(coord_semaphore_acquire(session, "/limit/s", 2, NULL, SHORT_MS, &c),
                    COORD_ERR_TIMEOUT);
    await_claims("/limit", 2);
    char old[128];
    (void)snprintf(old, sizeof old, "%s", coord_lock_sequencer(a));
    OK(coord_unlock(a, MS));
    c = permit("/limit/s", 2);
    CU_ASSERT_EQUAL(coord_check_sequencer(session, old, MS), COORD_ERR_STALE_SEQUENCER);
    OK(coord_check_sequencer(session, coord_lock_sequencer(b), MS));
    OK(coord_check_sequencer(session, coord_lock_sequencer(c), MS));
    OK(coord_unlock(b, MS));
    OK(coord_unlock(c, MS));
    close_all(client, session);
}

static void test_recipes__permits_go_to_the_waiters_in_their_order(void)
{
    open_both();
    coord_lock *held[] = {permit("/fair", 2), permit("/fair", 2)};
    struct future waiters[THREADS] = {{0}};
    await_claims("/fair", 2);
    for (size_t i = 0; i < THREADS; i++) {
        start_permit(&waiters[i], "/fair", 2);
        await_claims("/fair", 3 + i);
    }
    /* Waiters of one session would keep their order even in a race, so look at the queue. */
    coord_stat gate;
    OK(coord_stat_get(session, "/fair", MS, &gate));
    CU_ASSERT_EQUAL(gate.lock_waiters_count, THREADS - 1);
    coord_cancel(session, &waiters[0]); /* it has the gate */
    CU_ASSERT_EQUAL(future_wait(&waiters[0], COORD_OK), COORD_ERR_CANCELLED);
    for (size_t i = 1; i < THREADS; i++) {
        OK(coord_unlock(held[i % 2], MS));
        OK(future_wait(&waiters[i], COORD_OK));
        held[i % 2] = waiters[i].result.lock;
        for (size_t later = i + 1; later < THREADS; later++)
            CU_ASSERT_FALSE_FATAL(atomic_load(&waiters[later].done));
    }
    OK(coord_unlock(held[0], MS));
    OK(coord_unlock(held[1], MS));
    await_claims("/fair", 0);
    close_all(client, session);
}

static void test_recipes__simultaneous_tries_get_all_free_permits(void)
{
    open_both();
    struct future tries[THREADS] = {{0}};
    int granted = 0;
    for (size_t i = 0; i < THREADS; i++)
        OK(coord_semaphore_acquire_async(session, "/try", 4, NULL, 0, future_done, &tries[i]));
    for (size_t i = 0; i < THREADS; i++) {
        coord_error e = future_wait(&tries[i], COORD_OK);
        CU_ASSERT(e == COORD_OK || e == COORD_ERR_LOCK_HELD);
        granted += e == COORD_OK;
    }
    CU_ASSERT_EQUAL(granted, 4);
    for (size_t i = 0; i < THREADS; i++)
        OK(coord_unlock(tries[i].result.lock, MS));
    close_all(client, session);
}

static void test_recipes__a_try_is_refused_while_the_queue_stands_still(void)
{
    open_both();
    coord_node *node = open_node(session, "/still");
    coord_lock *gate = NULL, *none = NULL;
    OK(coord_lock_acquire(node, MS, &gate));
    CU_ASSERT_EQUAL(coord_semaphore_acquire(session, "/still", 2, NULL, 0, &none),
                    COORD_ERR_LOCK_HELD);
    CU_ASSERT_PTR_NOT_NULL(strstr(coord_error_detail(), "the lock of /still"));
    await_claims("/still", 1);
    OK(coord_unlock(gate, MS));
    coord_node_close(node);
    close_all(client, session);
}

static void *wait_for_a_permit(void *context)
{
    coord_lock *lock = NULL;
    return coord_semaphore_acquire(context, "/busy", 1, NULL, MS, &lock) == COORD_OK ? lock : NULL;
}

/* A callback may wait for a mutex that the blocked caller holds. */
static void test_recipes__a_blocking_waiter_does_not_depend_on_callbacks(void)
{
    open_both();
    coord_client *busy = open_client(&cell);
    coord_session *waiter = open_session(busy);
    coord_lock *held = permit("/busy", 1);
    pthread_t thread;
    void *granted = NULL;
    callbacks_pause(waiter);
    CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, wait_for_a_permit, waiter), 0);
    await_claims("/busy", 2);
    sleep_ms(SHORT_MS); /* it passes without this too, but then the waiter may need no event */
    OK(coord_unlock(held, MS));
    pthread_join(thread, &granted);
    callbacks_resume();
    CU_ASSERT_PTR_NOT_NULL(granted);
    OK(coord_unlock(granted, MS));
    close_all(busy, waiter);
    close_all(client, session);
}

static void test_recipes__another_limit_is_refused_while_a_permit_is_held(void)
{
    open_both();
    struct future two = {0}, three = {0};
    coord_node *node = open_node(session, "/differ");
    coord_lock *gate = NULL;
    OK(coord_lock_acquire(node, MS, &gate)); /* so that both pass their first survey */
    start_permit(&two, "/differ", 2);
    await_claims("/differ", 2);
    start_permit(&three, "/differ", 3);
    await_claims("/differ", 3);
    OK(coord_unlock(gate, MS));
    OK(future_wait(&two, COORD_OK));
    CU_ASSERT_EQUAL_FATAL(future_wait(&three, COORD_OK), COORD_ERR_INVALID);
    CU_ASSERT_EQUAL(coord_semaphore_acquire(session, "/differ", 1, NULL, MS, &gate),
                    COORD_ERR_INVALID);
    CU_ASSERT_STRING_EQUAL(coord_error_detail(),
                           "limit: is 1, but the current holders use the limit 2");
    OK(coord_unlock(two.result.lock, MS));
    OK(coord_unlock(permit("/differ", 3), MS));
    coord_node_close(node);
    close_all(client, session);
}

static bool is_lost(void *lock)
{
    return coord_lock_lost(lock);
}

static void test_recipes__the_permit_of_a_killed_session_passes_on_after_its_delay(void)
{
    open_both();
    coord_session *victim = open_session(client);
    coord_lock_options delayed = COORD_LOCK_OPTIONS_INIT;
    coord_lock *lost = NULL;
    struct future next = {0};
    delayed.delay_ms = 300;
    OK(coord_semaphore_acquire(victim, "/delay", 1, &delayed, MS, &lost));
    start_permit(&next, "/delay", 1);
    OK(coord_session_kill(session, coord_session_id(victim), MS));
    CU_ASSERT(eventually(is_lost, lost, MS));
    int64_t start_ms = now_ms();
    (void)coord_unlock(lost, MS);
    OK(future_wait(&next, COORD_OK));
    CU_ASSERT(now_ms() - start_ms >= delayed.delay_ms);
    (void)coord_session_close(victim, MS);
    OK(coord_unlock(next.result.lock, MS));
    close_all(client, session);
}

static void test_recipes__a_transient_lock_binds_its_handle_to_the_new_node(void)
{
    open_both();
    coord_node *node = open_node(session, "/transient");
    coord_lock_options o = COORD_LOCK_OPTIONS_INIT;
    coord_lock *lock = NULL;
    coord_stat stat;
    o.transient = true;
    for (int round = 0; round < 2; round++) {
        OK(coord_lock_acquire_with(node, &o, MS, &lock));
        OK(coord_node_set(node, "", 0, NULL, MS, NULL));
        OK(coord_unlock(lock, MS));
        CU_ASSERT_EQUAL(coord_stat_get(session, "/transient", MS, &stat), COORD_ERR_NO_NODE);
    }
    CU_ASSERT_EQUAL(coord_lock_acquire(node, MS, &lock), COORD_ERR_INSTANCE_GONE);
    coord_node_close(node);
    close_all(client, session);
}

static void test_recipes__a_waiter_with_slow_callbacks_holds_up_nobody(void)
{
    open_both();
    coord_client *busy = open_client(&cell);
    coord_session *waiter = open_session(busy);
    coord_lock *held[] = {permit("/slow", 2), permit("/slow", 2)}, *next = NULL;
    struct future slow = {0};
    OK(coord_semaphore_acquire_async(waiter, "/slow", 2, NULL, MS, future_done, &slow));
    await_claims("/slow", 3);
    callbacks_pause(waiter);
    OK(coord_unlock(held[0], MS));
    OK(coord_unlock(held[1], MS));
    CU_ASSERT_EQUAL(coord_semaphore_acquire(session, "/slow", 2, NULL, 0, &next), COORD_OK);
    callbacks_resume();
    OK(future_wait(&slow, COORD_OK));
    OK(coord_unlock(slow.result.lock, MS));
    OK(coord_unlock(next, MS));
    close_all(busy, waiter);
    close_all(client, session);
}

static void test_recipes__several_locks_are_acquired_all_or_none(void)
{
    open_both();
    const char *paths[] = {"/all/c", "/ls/local/all/a", "/all/b"};
    coord_lock *last = NULL, *all = NULL;
    struct future cancelled = {0};
    OK(coord_lock_acquire_all(session, paths, 1, NULL, MS, &last));
    CU_ASSERT_EQUAL(coord_lock_acquire_all(session, paths, 3, NULL, 0, &all), COORD_ERR_LOCK_HELD);
    CU_ASSERT_EQUAL(coord_lock_acquire_all(session, paths, 3, NULL, SHORT_MS, &all),
                    COORD_ERR_TIMEOUT);
    await_claims("/all", 1);
    OK(coord_lock_acquire_all_async(session, paths, 3, NULL, MS, future_done, &cancelled));
    await_claims("/all", 4);
    coord_cancel(session, &cancelled);
    CU_ASSERT_EQUAL(future_wait(&cancelled, COORD_OK), COORD_ERR_CANCELLED);
    await_claims("/all", 1);
    OK(coord_unlock(last, MS));

    OK(coord_lock_acquire_all(session, paths, 3, NULL, MS, &all));
    for (size_t i = 0; i < 3; i++) {
        CU_ASSERT_STRING_EQUAL(strrchr(coord_lock_sequencer_at(all, i), '/'),
                               strrchr(paths[i], '/'));
        OK(coord_check_sequencer(session, coord_lock_sequencer_at(all, i), MS));
    }
    CU_ASSERT_PTR_NULL(coord_lock_sequencer_at(all, 3));
    OK(coord_unlock(all, MS));
    CU_ASSERT_EQUAL(claims_count("/all"), 0);
    close_all(client, session);
}

static void test_recipes__the_loss_of_one_lock_is_the_loss_of_all(void)
{
    open_both();
    const char *paths[] = {"/loss/a", "/loss/b"};
    coord_lock *all = NULL, *second = NULL;
    OK(coord_lock_acquire_all(session, paths, 2, NULL, MS, &all));
    OK(coord_unlock_force(session, paths[1], MS));
    CU_ASSERT(eventually(is_lost, all, MS));
    CU_ASSERT_EQUAL(coord_lock_safe_ms(all), 0);
    CU_ASSERT_EQUAL(coord_unlock(all, MS), COORD_ERR_NOT_HELD);
    OK(coord_lock_acquire_all(session, paths + 1, 1, NULL, MS, &second));

    struct future waiter = {0}; /* it loses the first while it waits for the second */
    OK(coord_lock_acquire_all_async(session, paths, 2, NULL, MS, future_done, &waiter));
    await_claims("/loss", 3);
    OK(coord_unlock_force(session, paths[0], MS));
    await_claims("/loss", 2);
    OK(coord_unlock(second, MS));
    CU_ASSERT_EQUAL(future_wait(&waiter, COORD_OK), COORD_ERR_NOT_HELD);
    await_claims("/loss", 0);
    close_all(client, session);
}

static void test_recipes__the_unlock_of_a_revoked_set_waits_for_its_other_locks(void)
{
    open_both();
    const char *paths[] = {"/rest/a", "/rest/b", "/rest/c"};
    coord_session *holder = open_session(client);
    for (size_t round = 0; round < ROUNDS; round++) {
        coord_lock *all = NULL;
        OK(coord_lock_acquire_all(holder, paths, 3, NULL, MS, &all));
        OK(coord_unlock_force(session, paths[round % 3], MS));
        CU_ASSERT(eventually(is_lost, all, MS));
        CU_ASSERT_EQUAL(coord_unlock(all, MS), COORD_ERR_NOT_HELD);
        CU_ASSERT_EQUAL(claims_count("/rest"), 0);
    }
    OK(coord_session_close(holder, MS));
    close_all(client, session);
}

static atomic_int inside[3], faults;

static void *lock_random_pairs(void *context)
{
    static const char *const names[] = {"/pairs/0", "/pairs/1", "/pairs/2"};
    struct prng *random = context;
    for (int round = 0; round < ROUNDS; round++) {
        uint64_t a = prng_below(random, 3), b = (a + 1 + prng_below(random, 2)) % 3;
        const char *paths[] = {names[a], names[b]};
        coord_lock *lock = NULL;
        if (coord_lock_acquire_all(session, paths, 2, NULL, MS, &lock) != COORD_OK) {
            faults++;
            break;
        }
        faults += inside[a]++ + inside[b]++;
        sleep_ms(1);
        inside[a]--;
        inside[b]--;
        faults += coord_unlock(lock, MS) != COORD_OK;
    }
    return NULL;
}

static void test_recipes__callers_with_opposite_orders_do_not_deadlock(void)
{
    open_both();
    pthread_t threads[THREADS];
    struct prng randoms[THREADS];
    for (size_t i = 0; i < THREADS; i++) {
        prng_init(&randoms[i], i + 1);
        CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, lock_random_pairs, &randoms[i]), 0);
    }
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    CU_ASSERT_EQUAL(faults, 0);
    close_all(client, session);
}

static atomic_int sets_granted, sets_refused;

static void release_at_once(void *context, const coord_result *result)
{
    (void)context;
    if (result->error == COORD_OK)
        sets_granted += coord_unlock_async(result->lock, MS, NULL, NULL) == COORD_OK;
    else
        sets_refused += result->error == COORD_ERR_QUOTA;
}

/* The first set needs a place for its second acquire, and the others wait in all places. */
static void test_recipes__sets_that_fill_a_session_do_not_deadlock(void)
{
    open_both();
    const char *paths[] = {"/full/a", "/full/b"};
    coord_session *full = open_session(client);
    coord_lock *first = NULL;
    OK(coord_lock_acquire_all(session, paths, 2, NULL, MS, &first));
    for (int i = 0; i < COORD_ASYNC_MAX; i++)
        OK(coord_lock_acquire_all_async(full, paths, 2, NULL, COORD_FOREVER, release_at_once,
                                        NULL));
    await_claims("/full", 2 + COORD_ASYNC_MAX - 1);
    OK(coord_unlock(first, MS));
    for (int64_t end_ms = now_ms() + MS; sets_granted == 0 && now_ms() < end_ms;)
        sleep_ms(2);
    CU_ASSERT(sets_granted > 0);
    CU_ASSERT(sets_refused <= 1);
    OK(coord_session_close(full, MS));
    close_all(client, session);
}

static atomic_bool loses_next_creation;

__typeof__(op_create) __real_op_create, __wrap_op_create;
__typeof__(session_step) __real_session_step, __wrap_session_step;

/* A cell below level 6 ignores the field. */
void __wrap_session_step(struct coord_session *s, struct client_event *event)
{
    if (loses_next_creation && event->kind == CLIENT_EVENT_SUBMIT_WRITE)
        ((Coord__V1__Write *)unconst(event->write))->creates_node = false;
    __real_session_step(s, event);
}

/* A leader answers so to a repeated write that was throttled first, and that a later one passed. */
coord_error __wrap_op_create(struct call *c, struct slice content, const coord_write_options *o)
{
    return atomic_exchange(&loses_next_creation, false) ? COORD_ERR_MAYBE_APPLIED
                                                        : __real_op_create(c, content, o);
}

static void test_recipes__an_unconfirmed_creation_is_no_timeout(void)
{
    open_both();
    const char *path = "/unconfirmed/lock";
    coord_lock *lock = NULL;
    coord_election *election = NULL;
    loses_next_creation = true;
    CU_ASSERT_EQUAL(coord_lock_acquire_all(session, &path, 1, NULL, COORD_FOREVER, &lock),
                    COORD_OK);
    CU_ASSERT_FALSE(atomic_exchange(&loses_next_creation, true));
    CU_ASSERT_EQUAL(coord_campaign(session, "/unconfirmed/led", "", 0, COORD_FOREVER, &election),
                    COORD_OK);
    CU_ASSERT_FALSE(loses_next_creation);
    OK(coord_unlock(lock, MS));
    OK(coord_resign(election, MS));
    close_all(client, session);
}

#define INVALID(call, word) \
    CU_ASSERT((call) == COORD_ERR_INVALID && strstr(coord_error_detail(), word) != NULL)

static void test_recipes__a_try_waits_for_a_silent_cell_as_long_as_its_options_say(void)
{
    enum { DEFAULT_MS = 10000 };
    open_both();
    const char *path = "/silent/missing";
    coord_node *node = open_node(session, "/silent");
    coord_lock *lock = NULL;
    coord_election *election = NULL;
    coord_lock_options o = COORD_LOCK_OPTIONS_INIT;
    o.try_deadline_ms = SHORT_MS;
    cell_signal_all(&cell, SIGSTOP);
    int64_t begun_ms = now_ms();
    CU_ASSERT_EQUAL(coord_lock_acquire_with(node, &o, 0, &lock), COORD_ERR_TIMEOUT);
    CU_ASSERT_EQUAL(coord_lock_acquire_all(session, &path, 1, &o, 0, &lock), COORD_ERR_TIMEOUT);
    CU_ASSERT_EQUAL(coord_semaphore_acquire(session, path, 2, &o, 0, &lock), COORD_ERR_TIMEOUT);
    CU_ASSERT_EQUAL(coord_campaign_with(session, path, "", 0, &o, 0, &election), COORD_ERR_TIMEOUT);
    CU_ASSERT(now_ms() - begun_ms < DEFAULT_MS); /* none of them has used the default */
    cell_signal_all(&cell, SIGCONT);
    await_claims("/silent", 0);
    coord_node_close(node);
    close_all(client, session);
}

static void test_recipes__bad_arguments_are_named(void)
{
    open_both();
    const char *paths[COORD_LOCK_PATHS_MAX + 1] = {"/bad/a", "/bad/b", "/ls/local/bad/a", "bad"};
    coord_lock_options shared = COORD_LOCK_OPTIONS_INIT;
    coord_lock *lock = NULL;
    shared.shared = true;
    INVALID(coord_lock_acquire_all(session, paths, 0, NULL, MS, &lock), "1 to 64");
    INVALID(coord_lock_acquire_all(session, paths, 65, NULL, MS, &lock), "1 to 64");
    INVALID(coord_lock_acquire_all(session, paths, 3, NULL, MS, &lock), "/bad/a is given twice");
    INVALID(coord_lock_acquire_all(session, paths, 4, NULL, MS, &lock), "begin with /");
    INVALID(coord_lock_acquire_all(session, paths, 1, NULL, -2, &lock), "timeout_ms");
    INVALID(coord_semaphore_acquire(session, "/bad", 0, NULL, MS, &lock), "limit");
    INVALID(coord_semaphore_acquire(session, "/bad", 1001, NULL, MS, &lock), "limit");
    INVALID(coord_semaphore_acquire(session, "/bad", 2, &shared, MS, &lock), "shared");
    coord_stat stat;
    CU_ASSERT_EQUAL(coord_stat_get(session, "/bad", MS, &stat), COORD_ERR_NO_NODE);
    OK(coord_lock_acquire_all(session, paths, 2, NULL, MS, &lock));
    INVALID(coord_lock_keep(lock, MS, NULL, MS, NULL), "several locks");
    await_claims("/bad", 0);
    close_all(client, session);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_recipes__a_semaphore_has_its_limit_and_a_sequencer_for_each_holder),
        TEST(test_recipes__permits_go_to_the_waiters_in_their_order),
        TEST(test_recipes__simultaneous_tries_get_all_free_permits),
        TEST(test_recipes__a_try_is_refused_while_the_queue_stands_still),
        TEST(test_recipes__a_blocking_waiter_does_not_depend_on_callbacks),
        TEST(test_recipes__another_limit_is_refused_while_a_permit_is_held),
        TEST(test_recipes__the_permit_of_a_killed_session_passes_on_after_its_delay),
        TEST(test_recipes__a_transient_lock_binds_its_handle_to_the_new_node),
        TEST(test_recipes__a_waiter_with_slow_callbacks_holds_up_nobody),
        TEST(test_recipes__several_locks_are_acquired_all_or_none),
        TEST(test_recipes__the_loss_of_one_lock_is_the_loss_of_all),
        TEST(test_recipes__the_unlock_of_a_revoked_set_waits_for_its_other_locks),
        TEST(test_recipes__callers_with_opposite_orders_do_not_deadlock),
        TEST(test_recipes__sets_that_fill_a_session_do_not_deadlock),
        TEST(test_recipes__an_unconfirmed_creation_is_no_timeout),
        TEST(test_recipes__a_try_waits_for_a_silent_cell_as_long_as_its_options_say),
        TEST(test_recipes__bad_arguments_are_named),
    };
    if (!cell_start(&cell))
        return EXIT_FAILURE;
    int result = run_suite("recipes", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
