/* test_state_semaphore.c - admission by the state machine. Session N uses the handle 1. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/acl.h"
#include "coordd/state/semaphore.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

enum { SESSIONS = 6 };
#define ALONE  COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE
#define SHARED COORD__V1__LOCK_MODE__LOCK_SHARED

static struct lab lab, *const l = &lab;

#define TAKEN(call) CU_ASSERT_EQUAL_FATAL(call, ERR_OK)
#define WAITS(call) CU_ASSERT_EQUAL_FATAL(call, LAB_WAITS)

static void begin(void)
{
    lab_init(l);
    for (uint64_t i = 1; i <= SESSIONS; i++)
        CU_ASSERT_EQUAL(lab_open(l, i), i);
}

static int apply(uint64_t session, uint32_t limit)
{
    return lab_permit(l, session, 1, "/s", limit, true);
}

static int stop(uint64_t session)
{
    l->level = STATE_STOPS_LEVEL;
    int status = lab_acquire(l, session, 1, "/s");
    l->level = 0;
    return status;
}

/* The plain lock of feature level 7. */
static int drain(uint64_t session, Coord__V1__LockMode mode, bool wait)
{
    l->level = STATE_OVERTAKES_LEVEL;
    l->awaits_permits = true;
    int status = lab_acquire_as(l, session, 1, "/s", mode, wait, 0);
    l->level = 0;
    l->awaits_permits = false;
    return status;
}

/* What the last command told the session's latest request. */
static int told(uint64_t session)
{
    return lab_answered(l, session, l->seq[session]);
}

static void test_semaphore__a_release_admits_the_first_waiter_in_its_entry(void)
{
    begin();
    TAKEN(apply(1, 2));
    TAKEN(apply(2, 2));
    CU_ASSERT_STRING_EQUAL(l->answer->granted->path, "/s/permit-2-of-2");
    for (uint64_t i = 3; i <= 5; i++)
        WAITS(apply(i, 2));
    CU_ASSERT_EQUAL(lab_permit(l, 6, 1, "/s", 2, false), ERR_LOCK_HELD);
    TAKEN(lab_cancel(l, 3, l->seq[3]));
    TAKEN(lab_release_lock(l, 2, 1, "/s/permit-2-of-2"));
    TAKEN(told(4));
    WAITS(told(5));
    TAKEN(lab_cancel(l, 4, l->seq[4])); /* it gave up too late */
    TAKEN(told(5));
    lab_release(l);
}

static void test_semaphore__a_stop_overtakes_the_waiters_and_holds_them_back(void)
{
    begin();
    TAKEN(apply(1, 2));
    TAKEN(apply(2, 2));
    for (uint64_t i = 3; i <= 5; i++)
        WAITS(apply(i, 2));
    TAKEN(stop(6));
    struct state *loaded = lab_reload(l->state);
    state_free(l->state);
    l->state = loaded;
    TAKEN(lab_end(l, 1));
    WAITS(told(3));
    CU_ASSERT_EQUAL(lab_permit(l, 2, 2, "/s", 2, false), ERR_LOCK_HELD);
    TAKEN(lab_end(l, 2));
    TAKEN(lab_release_lock(l, 6, 1, "/s"));
    TAKEN(told(3));
    TAKEN(told(4));
    WAITS(told(5));
    lab_release(l);
}

static void test_semaphore__an_older_client_keeps_its_turn_and_its_permit_counts(void)
{
    begin();
    TAKEN(apply(1, 1));
    WAITS(apply(2, 1));
    WAITS(lab_acquire(l, 3, 1, "/s"));
    WAITS(apply(4, 1));
    TAKEN(lab_end(l, 1));
    TAKEN(told(2));
    TAKEN(told(3));
    TAKEN(lab_end(l, 2));
    CU_ASSERT_EQUAL(lab_permit(l, 5, 1, "/s", 1, false), ERR_UNSUPPORTED);
    TAKEN(lab_try(l, 3, 2, "/s/permit-1-of-1"));
    TAKEN(lab_release_lock(l, 3, 1, "/s"));
    WAITS(told(4));
    TAKEN(lab_end(l, 3));
    TAKEN(told(4));
    lab_release(l);
}

static void test_semaphore__a_stop_behind_an_older_client_already_holds_the_others_back(void)
{
    begin();
    TAKEN(apply(1, 1));
    WAITS(apply(2, 1));
    WAITS(lab_acquire(l, 3, 1, "/s"));
    WAITS(stop(4));
    TAKEN(lab_end(l, 1));
    WAITS(told(2));
    TAKEN(lab_end(l, 3));
    TAKEN(told(4));
    WAITS(told(2));
    lab_release(l);
}

static void test_semaphore__a_stop_of_level_6_lets_no_older_client_jump_the_queue(void)
{
    begin();
    TAKEN(apply(1, 1));
    WAITS(apply(2, 1));
    WAITS(lab_acquire(l, 3, 1, "/s"));
    WAITS(apply(4, 1));
    l->level = STATE_OVERTAKES_LEVEL;
    TAKEN(lab_try(l, 5, 1, "/s"));
    WAITS(lab_acquire(l, 6, 1, "/s"));
    struct state *loaded = lab_reload(l->state);
    state_free(l->state);
    l->state = loaded;
    TAKEN(lab_end(l, 5));
    TAKEN(told(6));
    TAKEN(lab_end(l, 6));
    WAITS(told(3));
    TAKEN(lab_end(l, 1));
    TAKEN(told(2));
    TAKEN(told(3));
    TAKEN(lab_end(l, 2));
    WAITS(told(4));
    lab_release(l);
}

static void test_semaphore__a_waiter_is_refused_for_another_limit_or_a_quota_at_its_turn(void)
{
    begin();
    TAKEN(lab_create(l, 0, "/s", ""));
    TAKEN(lab_set_quota(l, "/s", QUOTA_NODES, 2));
    TAKEN(stop(1));
    WAITS(apply(2, 2));
    WAITS(apply(3, 3));
    WAITS(apply(4, 2));
    TAKEN(lab_end(l, 1));
    TAKEN(told(2));
    CU_ASSERT_EQUAL(told(3), ERR_INVALID);
    CU_ASSERT_EQUAL(told(4), ERR_QUOTA);
    lab_release(l);
}

static void test_semaphore__a_transient_one_leaves_no_node(void)
{
    begin();
    l->transient = true;
    TAKEN(apply(1, 1));
    WAITS(apply(2, 1));
    TAKEN(lab_end(l, 1));
    TAKEN(lab_end(l, 2));
    CU_ASSERT_EQUAL(state_nodes_count(l->state), 1);
    lab_release(l);
}

static void test_semaphore__bad_requests_are_refused_and_create_nothing(void)
{
    begin();
    char path[LIMIT_PATH_BYTES] = "";
    for (size_t i = 0; i + 1 < sizeof path; i++)
        path[i] = i % 100 == 0 ? '/' : 'x';
    CU_ASSERT_EQUAL(lab_permit(l, 1, 1, path, 1, true), ERR_TOO_LARGE);
    CU_ASSERT_EQUAL(apply(1, 1001), ERR_INVALID);
    TAKEN(lab_allow(l, "/s", ACL_LOCK));
    TAKEN(lab_allow(l, "/s/permit-2-of-2", ACL_READ));
    l->principal = "alice";
    CU_ASSERT_EQUAL(apply(1, 2), ERR_PERMISSION);
    CU_ASSERT_EQUAL(state_nodes_count(l->state), 1);
    TAKEN(apply(1, 3));
    lab_release(l);
}

static void test_semaphore__the_search_for_a_permit_is_bounded(void)
{
    begin();
    l->transient = l->unchecked = true;
    for (uint32_t i = 0; i < SEMAPHORE_LOOKS_MAX; i++) {
        char path[32];
        (void)snprintf(path, sizeof path, "/s/permit-0%u-of-2", i);
        TAKEN(lab_acquire(l, 1 + i % SESSIONS, 2 + i, path));
    }
    TAKEN(apply(1, 2));
    CU_ASSERT_EQUAL(apply(2, 2), ERR_QUOTA);
    lab_release(l);
}

static void test_semaphore__the_permits_and_lists_of_a_neighbour_do_not_count(void)
{
    begin();
    TAKEN(lab_permit(l, 1, 1, "/t", 1, true));
    TAKEN(lab_create_parents(l, 0, "/s/a"));
    l->level = STATE_STOPS_LEVEL;
    TAKEN(lab_allow(l, "/", ACL_WRITE));
    TAKEN(lab_allow(l, "/t/permit-1-of-1", ACL_NONE));
    l->principal = "alice";
    TAKEN(apply(lab_open(l, SESSIONS + 1), 1));
    lab_release(l);
}

static void test_semaphore__the_caller_needs_the_right_to_every_permit(void)
{
    begin();
    TAKEN(lab_create_parents(l, 0, "/s/permit-1-of-2"));
    TAKEN(lab_create(l, 0, "/s/permit-2-of-2", ""));
    l->level = STATE_STOPS_LEVEL;
    TAKEN(lab_allow(l, "/", ACL_WRITE));
    TAKEN(lab_allow(l, "/s/permit-1-of-2", ACL_READ));
    TAKEN(lab_allow(l, "/s/permit-2-of-2", ACL_WRITE));
    l->principal = "alice";
    CU_ASSERT_EQUAL(apply(lab_open(l, SESSIONS + 1), 2), ERR_PERMISSION);
    lab_release(l);
}

static void test_semaphore__a_permit_is_exclusive_has_no_content_and_is_not_ephemeral(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;
    char why[200];

    c.session = c.seq = op.handle = 1;
    c.op_case = COORD__V1__COMMAND__OP_ACQUIRE;
    c.acquire = &op;
    op.path = (char *)"/s";
    op.permits = 1000;
    op.mode = COORD__V1__LOCK_MODE__LOCK_SHARED;
    CU_ASSERT_EQUAL(state_check_command(&c, why, sizeof why), ERR_INVALID);
    op.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    CU_ASSERT_EQUAL(state_check_command(&c, why, sizeof why), ERR_OK);
    op.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    CU_ASSERT_EQUAL(state_check_command(&c, why, sizeof why), ERR_INVALID);
    begin();
    TAKEN(lab_create(l, 0, "/s", ""));
    TAKEN(lab_create_ephemeral(l, 1, "/s/permit-1-of-1"));
    CU_ASSERT_EQUAL(apply(2, 1), ERR_INVALID);
    lab_release(l);
}

/* It may pass only the waiters that have come behind an applicant. */
static void test_semaphore__a_shared_stop_does_not_pass_a_waiter_from_before_the_applicants(void)
{
    begin();
    TAKEN(apply(1, 1));
    TAKEN(lab_share(l, 2, 1, "/s"));
    WAITS(lab_acquire(l, 3, 1, "/s"));
    WAITS(apply(4, 1));
    WAITS(lab_acquire(l, 5, 1, "/s"));
    l->level = STATE_OVERTAKES_LEVEL;
    CU_ASSERT_EQUAL(lab_acquire_as(l, 6, 1, "/s", COORD__V1__LOCK_MODE__LOCK_SHARED, false, 0),
                    ERR_LOCK_HELD);
    lab_release(l);
}

/* The leader closes a batch by this weight, so that no member applies it for too long. */
static void test_semaphore__a_release_that_lets_many_in_is_heavy(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Release op = COORD__V1__RELEASE__INIT;

    c.op_case = COORD__V1__COMMAND__OP_RELEASE;
    c.release = &op;
    op.path = (char *)"/s";
    for (int applies = 0; applies <= 1; applies++) {
        begin();
        TAKEN(lab_create(l, 0, "/s", ""));
        TAKEN(stop(1));
        uint64_t light = state_command_weight(l->state, &c);
        for (uint64_t i = 2; i <= SESSIONS; i++)
            WAITS(applies ? apply(i, SESSIONS) : lab_share(l, i, 1, "/s"));
        CU_ASSERT_TRUE(state_command_weight(l->state, &c) >= light + SESSIONS - 1);
        lab_release(l);
    }
}

static void test_semaphore__a_plain_lock_waits_for_the_permits_and_nobody_is_admitted(void)
{
    begin();
    TAKEN(apply(1, 3));
    TAKEN(apply(2, 3));
    CU_ASSERT_EQUAL(drain(3, ALONE, false), ERR_LOCK_HELD);
    WAITS(drain(3, ALONE, true));
    CU_ASSERT_EQUAL(lab_permit(l, 4, 1, "/s", 3, false), ERR_LOCK_HELD);
    WAITS(apply(4, 3));
    struct state *loaded = lab_reload(l->state);
    CU_ASSERT_TRUE(lab_same_hash(l->state, loaded));
    state_free(l->state);
    l->state = loaded;
    TAKEN(lab_end(l, 1));
    WAITS(told(3));
    WAITS(told(4));
    TAKEN(lab_release_lock(l, 2, 1, "/s/permit-2-of-3"));
    TAKEN(told(3));
    WAITS(told(4));
    TAKEN(lab_end(l, 3));
    TAKEN(told(4));
    lab_release(l);
}

static void test_semaphore__shared_locks_wait_for_the_delay_of_a_dead_permit(void)
{
    begin();
    TAKEN(lab_create(l, 0, "/s", ""));
    TAKEN(lab_create(l, 0, "/s/permit-1-of-1", ""));
    TAKEN(lab_acquire_as(l, 1, 1, "/s/permit-1-of-1", ALONE, true, 500));
    WAITS(drain(2, SHARED, true));
    WAITS(drain(3, SHARED, true));
    TAKEN(lab_expire(l, 1, 0));
    WAITS(told(2));
    TAKEN(lab_end_first_delay(l, "/s/permit-1-of-1", 500));
    TAKEN(told(2));
    TAKEN(told(3));
    lab_release(l);
}

static void test_semaphore__admissions_resume_when_a_plain_lock_gives_up(void)
{
    begin();
    TAKEN(apply(1, 2));
    WAITS(drain(2, ALONE, true));
    WAITS(apply(3, 2));
    TAKEN(lab_cancel(l, 2, l->seq[2]));
    TAKEN(told(3));
    WAITS(drain(2, ALONE, true));
    WAITS(stop(4)); /* it keeps its turn */
    TAKEN(lab_end(l, 2));
    TAKEN(told(4));
    lab_release(l);
}

static void test_semaphore__other_locked_children_keep_no_plain_lock_waiting(void)
{
    begin();
    TAKEN(lab_create_parents(l, 0, "/s/permit-of-mine"));
    TAKEN(lab_create_parents(l, 0, "/s/t/permit-1-of-1"));
    TAKEN(lab_acquire(l, 1, 1, "/s/permit-of-mine"));
    TAKEN(lab_acquire(l, 2, 1, "/s/t/permit-1-of-1"));
    TAKEN(drain(3, ALONE, false));
    lab_release(l);
}

/* The end of the node makes the gate due for an admission, and then the gate's lock is freed. */
static void test_semaphore__the_only_waiter_may_end_together_with_an_ephemeral_permit(void)
{
    begin();
    TAKEN(lab_create(l, 0, "/s", ""));
    TAKEN(lab_create_ephemeral(l, 1, "/s/permit-1-of-1"));
    TAKEN(lab_acquire(l, 1, 2, "/s/permit-1-of-1"));
    WAITS(apply(1, 1));
    TAKEN(lab_end(l, 1));
    TAKEN(apply(2, 1));
    lab_release(l);
}

/* The answer is stored and hashed, so all servers must give the same. */
static void test_semaphore__a_refusal_says_that_all_permits_are_held(void)
{
    begin();
    TAKEN(apply(1, 2));
    TAKEN(apply(2, 2));
    CU_ASSERT_EQUAL(lab_permit(l, 3, 1, "/s", 2, false), ERR_LOCK_HELD);
    CU_ASSERT_STRING_EQUAL(l->answer->message, "all 2 permits are held");
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_semaphore__a_release_admits_the_first_waiter_in_its_entry),
        TEST(test_semaphore__a_stop_overtakes_the_waiters_and_holds_them_back),
        TEST(test_semaphore__an_older_client_keeps_its_turn_and_its_permit_counts),
        TEST(test_semaphore__a_stop_behind_an_older_client_already_holds_the_others_back),
        TEST(test_semaphore__a_stop_of_level_6_lets_no_older_client_jump_the_queue),
        TEST(test_semaphore__a_waiter_is_refused_for_another_limit_or_a_quota_at_its_turn),
        TEST(test_semaphore__a_transient_one_leaves_no_node),
        TEST(test_semaphore__bad_requests_are_refused_and_create_nothing),
        TEST(test_semaphore__the_search_for_a_permit_is_bounded),
        TEST(test_semaphore__the_permits_and_lists_of_a_neighbour_do_not_count),
        TEST(test_semaphore__the_caller_needs_the_right_to_every_permit),
        TEST(test_semaphore__a_permit_is_exclusive_has_no_content_and_is_not_ephemeral),
        TEST(test_semaphore__a_shared_stop_does_not_pass_a_waiter_from_before_the_applicants),
        TEST(test_semaphore__a_release_that_lets_many_in_is_heavy),
        TEST(test_semaphore__a_plain_lock_waits_for_the_permits_and_nobody_is_admitted),
        TEST(test_semaphore__shared_locks_wait_for_the_delay_of_a_dead_permit),
        TEST(test_semaphore__admissions_resume_when_a_plain_lock_gives_up),
        TEST(test_semaphore__other_locked_children_keep_no_plain_lock_waiting),
        TEST(test_semaphore__the_only_waiter_may_end_together_with_an_ephemeral_permit),
        TEST(test_semaphore__a_refusal_says_that_all_permits_are_held),
    };
    return run_suite("state_semaphore", cases, sizeof cases / sizeof cases[0], argc, argv);
}
