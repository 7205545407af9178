/* test_campaign.c - who stands for election, who is said to lead, and what a campaign that
 * was given up leaves behind. */
#include <coord/coord.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/ops/ops.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/leaders.h"

enum { DEADLINE_MS = 30000 };

static struct cell cell;
static struct rules told;

/* Another thread's coord_session_cancel comes exactly here: between two steps of a call. */
static atomic_bool cancels;

__typeof__(lock_acquire) __real_lock_acquire, __wrap_lock_acquire;
coord_error __wrap_lock_acquire(struct call *c, const struct lock_wish *wish)
{
    if (atomic_exchange(&cancels, false))
        coord_session_cancel(c->session);
    return __real_lock_acquire(c, wish);
}

static void test_campaign__hears_a_cancel_between_its_steps(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client), *other = open_session(client);
    coord_election *leads = NULL, *none = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(other, "/steps", "", 0, DEADLINE_MS, &leads), COORD_OK);
    atomic_store(&cancels, true);
    CU_ASSERT_EQUAL(coord_campaign(s, "/steps", "", 0, 3000, &none), COORD_ERR_CANCELLED);
    CU_ASSERT_EQUAL(coord_resign(leads, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(other, DEADLINE_MS), COORD_OK);
    close_all(client, s);
}

static void expect_leader(coord_session *s, const char *path, const char *wanted)
{
    void *value = NULL;
    size_t length = 0;
    coord_error e = coord_leader(s, path, DEADLINE_MS, &value, &length, NULL);
    CU_ASSERT_EQUAL(e, wanted != NULL ? COORD_OK : COORD_ERR_NOT_HELD);
    if (e != COORD_OK)
        return;
    if (wanted != NULL)
        CU_ASSERT_STRING_EQUAL(value, wanted);
    coord_free(value);
}

static struct rule leaders[RULES_MAX];

static bool somebody_led(void *context)
{
    (void)context;
    return rules_leaders(&told, leaders) > 0;
}

static void test_campaign__who_only_locks_and_writes_does_not_lead(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/plain");
    coord_observer *o = NULL;
    coord_lock *lock = NULL;
    rules_init(&told);
    CU_ASSERT_EQUAL_FATAL(coord_observe(s, "/plain", rules_on_leader, &told, DEADLINE_MS, &o),
                          COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(node, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT_EQUAL(coord_set(s, "/plain", "data", 4, NULL, DEADLINE_MS, NULL), COORD_OK);
    expect_leader(s, "/plain", NULL);
    coord_observe_close(o);
    CU_ASSERT_EQUAL_FATAL(coord_observe(s, "/plain", rules_on_leader, &told, DEADLINE_MS, &o),
                          COORD_OK); /* begins with what is there */
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_OK);
    coord_election *e = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/plain", "a", 1, DEADLINE_MS, &e), COORD_OK);
    CU_ASSERT(eventually(somebody_led, NULL, DEADLINE_MS));
    CU_ASSERT_EQUAL(leaders[0].generation, leader_generation(coord_election_sequencer(e)));
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    coord_observe_close(o);
    coord_node_close(node);
    close_all(client, s);
}

static bool is_granted(void *lock)
{
    return atomic_load((atomic_bool *)lock);
}

struct waiter_of_lock {
    coord_node *node;
    coord_lock *lock;
    atomic_bool granted;
};

static void *wait_for_lock(void *context)
{
    struct waiter_of_lock *w = context;
    if (coord_lock_acquire(w->node, DEADLINE_MS, &w->lock) == COORD_OK)
        atomic_store(&w->granted, true);
    return NULL;
}

static bool somebody_waits(void *session)
{
    coord_stat stat;
    return coord_stat_get(session, "/mixed", DEADLINE_MS, &stat) == COORD_OK &&
           stat.lock_waiters_count == 1;
}

/* The entry in which a leader resigns writes the node, and may grant the lock to somebody who
 * wants nothing but that. */
static void test_campaign__who_gets_the_lock_of_one_who_resigned_does_not_lead_by_that(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client), *other = open_session(client);
    coord_election *e = NULL;
    pthread_t thread;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/mixed", "a", 1, DEADLINE_MS, &e), COORD_OK);
    struct waiter_of_lock w = {.node = open_node(other, "/mixed")};
    CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, wait_for_lock, &w), 0);
    CU_ASSERT(eventually(somebody_waits, s, DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    CU_ASSERT(eventually(is_granted, &w.granted, DEADLINE_MS));
    pthread_join(thread, NULL);
    expect_leader(s, "/mixed", NULL);
    CU_ASSERT_EQUAL(coord_unlock(w.lock, DEADLINE_MS), COORD_OK);
    coord_node_close(w.node);
    CU_ASSERT_EQUAL(coord_session_close(other, DEADLINE_MS), COORD_OK);
    close_all(client, s);
}

static void test_campaign__a_leader_may_have_no_value_or_write_another(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_election *e = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/again", "", 0, DEADLINE_MS, &e), COORD_OK);
    expect_leader(s, "/again", "");
    CU_ASSERT_EQUAL(coord_set(s, "/again", "b", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    expect_leader(s, "/again", "b");
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    expect_leader(s, "/again", NULL);
    close_all(client, s);
}

static uint8_t elected(coord_session *s, const char *path)
{
    coord_stat stat;
    CU_ASSERT_EQUAL_FATAL(coord_stat_get(s, path, DEADLINE_MS, &stat), COORD_OK);
    return stat.elected;
}

/* A leader and the holder of a plain lock both write their nodes. */
static void expect_writers(struct cell *c, uint8_t of_leader, uint8_t of_holder)
{
    coord_client *client = open_client(c);
    coord_session *s = open_session(client);
    coord_node *node = open_node(s, "/writes");
    coord_election *e = NULL;
    coord_lock *lock = NULL;
    CU_ASSERT_EQUAL_FATAL(coord_campaign(s, "/leads", "a", 1, DEADLINE_MS, &e), COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_lock_acquire(node, DEADLINE_MS, &lock), COORD_OK);
    CU_ASSERT_EQUAL(elected(s, "/leads"), COORD_ELECTED_YES);
    CU_ASSERT_EQUAL(coord_set(s, "/leads", "b", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT_EQUAL(coord_set(s, "/writes", "b", 1, NULL, DEADLINE_MS, NULL), COORD_OK);
    CU_ASSERT_EQUAL(elected(s, "/leads"), of_leader);
    CU_ASSERT_EQUAL(elected(s, "/writes"), of_holder);
    expect_leader(s, "/leads", "b");
    expect_leader(s, "/writes", NULL);
    CU_ASSERT_EQUAL(coord_resign(e, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(elected(s, "/leads"), COORD_ELECTED_NO);
    CU_ASSERT_EQUAL(coord_unlock(lock, DEADLINE_MS), COORD_OK);
    coord_node_close(node);
    close_all(client, s);
}

static void test_campaign__a_stat_says_who_was_elected(void)
{
    struct cell latest;
    CU_ASSERT_FATAL(cell_start(&latest));
    expect_writers(&latest, COORD_ELECTED_YES, COORD_ELECTED_NO);
    cell_stop(&latest);
}

static void test_campaign__below_level_8_the_leader_is_still_told_from_a_writer(void)
{
    expect_writers(&cell, COORD_ELECTED_UNKNOWN, COORD_ELECTED_UNKNOWN);
}

/* What happens right after the next Create is sent, before its answer can be taken in. */
static enum { NOTHING, CANCEL, TIME_OUT } after_create;

void __real_session_step(struct coord_session *s, struct client_event *event);
void __wrap_session_step(struct coord_session *s, struct client_event *event);
void __wrap_session_step(struct coord_session *s, struct client_event *event)
{
    if (after_create != NOTHING && event->kind == CLIENT_EVENT_SUBMIT_WRITE) /* as below level 6 */
        ((Coord__V1__Write *)unconst(event->write))->creates_node = false;
    __real_session_step(s, event);
    if (event->kind != CLIENT_EVENT_SUBMIT_WRITE ||
        event->write->op_case != COORD__V1__WRITE__OP_CREATE)
        return;
    if (after_create == CANCEL)
        calls_cancel(&s->calls);
    while (after_create == TIME_OUT && now_ns() <= event->deadline_ns)
        sleep_ms(1);
}

static void test_campaign__interrupted_while_creating_its_node_it_fails_like_an_acquire(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_election *none = NULL;
    after_create = CANCEL;
    CU_ASSERT_EQUAL(coord_campaign(s, "/new/a", "", 0, DEADLINE_MS, &none), COORD_ERR_CANCELLED);
    after_create = TIME_OUT;
    CU_ASSERT_EQUAL(coord_campaign(s, "/new/b", "", 0, 300, &none), COORD_ERR_TIMEOUT);
    after_create = NOTHING;
    close_all(client, s);
}

/* If set, this session revokes the next grant before its call returns, and then writes `newer`. */
static coord_session *forcer;
static const char *newer;

static bool is_free(void *session)
{
    coord_stat stat;
    return coord_stat_get(session, "/forced", DEADLINE_MS, &stat) == COORD_OK &&
           !stat.lock_exclusive;
}

__typeof__(call_until_safe) __real_call_until_safe, __wrap_call_until_safe;
coord_error __wrap_call_until_safe(struct call *c)
{
    if (forcer != NULL) {
        CU_ASSERT_EQUAL(coord_unlock_force(forcer, "/forced", DEADLINE_MS), COORD_OK);
        CU_ASSERT(eventually(is_free, forcer, DEADLINE_MS));
        if (newer != NULL)
            CU_ASSERT_EQUAL(
                coord_set(forcer, "/forced", newer, strlen(newer), NULL, DEADLINE_MS, NULL),
                COORD_OK);
    }
    return __real_call_until_safe(c);
}

static void test_campaign__revoked_before_it_returns_it_clears_only_its_own_value(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_election *none = NULL;
    coord_stat stat;
    forcer = s;
    for (int overwritten = 0; overwritten <= 1; overwritten++) {
        newer = overwritten ? "newer" : NULL;
        CU_ASSERT_EQUAL(coord_campaign(s, "/forced", "a", 1, DEADLINE_MS, &none),
                        COORD_ERR_NOT_HELD);
        CU_ASSERT_EQUAL(coord_stat_get(s, "/forced", DEADLINE_MS, &stat), COORD_OK);
        CU_ASSERT_EQUAL(stat.content_bytes, overwritten ? strlen(newer) : 0);
    }
    forcer = NULL;
    close_all(client, s);
}

static bool last_is_told(void *election)
{
    int count = rules_leaders(&told, leaders);
    return count > 0 &&
           leaders[count - 1].generation == leader_generation(coord_election_sequencer(election));
}

static coord_session *resigner;
static coord_election *resigning;

static void resign_to_a_brief_plain_lock(void)
{
    struct waiter_of_lock w = {.node = open_node(resigner, "/mixed")};
    pthread_t thread;
    CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, wait_for_lock, &w), 0);
    CU_ASSERT(eventually(somebody_waits, resigner, DEADLINE_MS));
    CU_ASSERT_EQUAL(coord_resign(resigning, DEADLINE_MS), COORD_OK);
    pthread_join(thread, NULL);
    CU_ASSERT_EQUAL(coord_unlock(w.lock, DEADLINE_MS), COORD_OK);
    coord_node_close(w.node);
}

static bool from_history; /* the events happen before the observer's watch is registered */

__typeof__(call_watch) __real_call_watch, __wrap_call_watch;
coord_error __wrap_call_watch(struct call *c, const Coord__V1__Watch *watch, call_take *take)
{
    if (from_history)
        resign_to_a_brief_plain_lock();
    return __real_call_watch(c, watch, take);
}

static void observe_a_brief_plain_lock(void)
{
    coord_client *client = open_client(&cell);
    coord_session *s = open_session(client);
    coord_observer *o = NULL;
    coord_election *last = NULL;
    resigner = open_session(client);
    rules_init(&told);
    atomic_store(&told.held_up, !from_history);
    CU_ASSERT_EQUAL_FATAL(coord_campaign(resigner, "/mixed", "a", 1, DEADLINE_MS, &resigning),
                          COORD_OK);
    CU_ASSERT_EQUAL_FATAL(coord_observe(s, "/mixed", rules_on_leader, &told, DEADLINE_MS, &o),
                          COORD_OK);
    if (!from_history)
        resign_to_a_brief_plain_lock();
    CU_ASSERT_EQUAL(coord_campaign(resigner, "/mixed", "", 0, DEADLINE_MS, &last), COORD_OK);
    atomic_store(&told.held_up, false);
    CU_ASSERT(eventually(last_is_told, last, DEADLINE_MS));
    CU_ASSERT_EQUAL(rules_leaders(&told, leaders), 2);
    coord_observe_close(o);
    CU_ASSERT_EQUAL(coord_resign(last, DEADLINE_MS), COORD_OK);
    CU_ASSERT_EQUAL(coord_session_close(resigner, DEADLINE_MS), COORD_OK);
    close_all(client, s);
}

static void test_campaign__a_brief_plain_lock_is_not_observed_as_a_leader(void)
{
    from_history = true;
    observe_a_brief_plain_lock();
    from_history = false;
    observe_a_brief_plain_lock();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_campaign__hears_a_cancel_between_its_steps),
        TEST(test_campaign__who_only_locks_and_writes_does_not_lead),
        TEST(test_campaign__who_gets_the_lock_of_one_who_resigned_does_not_lead_by_that),
        TEST(test_campaign__a_leader_may_have_no_value_or_write_another),
        TEST(test_campaign__a_stat_says_who_was_elected),
        TEST(test_campaign__below_level_8_the_leader_is_still_told_from_a_writer),
        TEST(test_campaign__interrupted_while_creating_its_node_it_fails_like_an_acquire),
        TEST(test_campaign__revoked_before_it_returns_it_clears_only_its_own_value),
        TEST(test_campaign__a_brief_plain_lock_is_not_observed_as_a_leader),
    };
    if (!cell_start_held(&cell))
        return EXIT_FAILURE;
    int result = run_suite("campaign", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
