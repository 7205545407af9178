/* test_state_leader.c - a leader's value ends with its leadership. Session N uses the handle 1. */
#include <stdlib.h>

#include "coordd/state/epoch.h"
#include "coordd/state/quota.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

static struct lab lab, *const l = &lab;

#define OK(call) CU_ASSERT_EQUAL_FATAL(call, ERR_OK)

static void begin(uint32_t level)
{
    lab_init(l);
    for (uint64_t i = 1; i <= 3; i++)
        CU_ASSERT_EQUAL(lab_open(l, i), i);
    OK(lab_create(l, 0, "/e", ""));
    l->level = level;
}

/* `expected` NULL: the node is missing. */
static bool has(const char *path, const char *expected)
{
    char *content = lab_content(l, path);
    bool same = content == NULL || expected == NULL
                    ? content == expected
                    : slice_equal(slice_of_string(content), slice_of_string(expected));
    free(content);
    return same;
}

static void keep(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Keep m = COORD__V1__KEEP__INIT;
    Coord__V1__KeepClock clock = COORD__V1__KEEP_CLOCK__INIT;
    m.clock = &clock;
    m.path = (char *)"/e";
    m.keep_ms = 1000;
    m.handle = c.session = 1;
    c.seq = ++l->seq[1];
    c.op_case = COORD__V1__COMMAND__OP_KEEP;
    c.keep = &m;
    OK(lab_run(l, &c));
}

enum end { EXPIRY, CLOSE, RELEASE, CANCEL, FORCE, KILL, FORCE_OF_KEPT, EPOCH, ENDS_COUNT };

/* Ends the grant of session 1, which has asked for it first. */
static void end_grant(enum end how)
{
    if (how == FORCE_OF_KEPT)
        keep();
    if (how == FORCE || how == FORCE_OF_KEPT)
        OK(lab_force(l, 0, "/e"));
    if (how == KILL)
        OK(lab_kill(l, 0, 1));
    if (how == EXPIRY || how == KILL)
        OK(lab_expire(l, 1, 0));
    if (how == CLOSE)
        OK(lab_end(l, 1));
    if (how == RELEASE || how == FORCE)
        OK(lab_release_lock(l, 1, 1, "/e"));
    if (how == CANCEL)
        OK(lab_cancel(l, 1, 1));
    if (how == EPOCH)
        (void)state_begin_epoch(l->state, &(struct epoch_terms){.epoch = 2, .cell = lab_cell});
    CU_ASSERT_PTR_NULL(state_check(l->state));
}

static void test_leader__each_end_clears_the_value_whenever_it_was_elected(void)
{
    static const uint32_t levels[] = {0, STATE_OVERTAKES_LEVEL, STATE_VALUES_END_LEVEL};
    for (int i = 0; i < 3 * 2 * ENDS_COUNT; i++) {
        begin(levels[i % 3]);
        l->transient = i / 3 % 2 == 1;
        OK(lab_campaign(l, 1, 1, "/e", "one"));
        l->level = STATE_VALUES_END_LEVEL;
        end_grant((enum end)(i / 6));
        CU_ASSERT_TRUE(has("/e", l->transient ? NULL : ""));
        lab_release(l);
    }
}

static void test_leader__no_end_of_a_plain_lock_changes_a_setting(void)
{
    for (int i = 0; i < 2 * ENDS_COUNT; i++) {
        begin(STATE_VALUES_END_LEVEL);
        OK(lab_put(l, 0, "/e", "setting"));
        l->transient = true;
        OK(lab_acquire(l, 1, 1, "/e"));
        if (i % 2 == 1)
            OK(lab_put(l, 1, "/e", "setting"));
        end_grant((enum end)(i / 2));
        CU_ASSERT_TRUE(has("/e", "setting"));
        lab_release(l);
    }
}

static void test_leader__a_setting_that_is_written_as_a_lock_is_granted_stays(void)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    Coord__V1__Transaction t = COORD__V1__TRANSACTION__INIT;
    Coord__V1__Change write = COORD__V1__CHANGE__INIT, free_permit = COORD__V1__CHANGE__INIT;
    Coord__V1__Change *changes[] = {&write, &free_permit};
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    Coord__V1__Delete permit = COORD__V1__DELETE__INIT;
    begin(STATE_VALUES_END_LEVEL);
    OK(lab_permit(l, 1, 1, "/e", 1, true));
    l->awaits_permits = true;
    CU_ASSERT_EQUAL(lab_acquire(l, 2, 1, "/e"), LAB_WAITS);
    put.path = (char *)"/e";
    put.content = (ProtobufCBinaryData){7, (uint8_t *)"setting"};
    write.op_case = COORD__V1__CHANGE__OP_PUT;
    write.put = &put;
    permit.path = (char *)"/e/permit-1-of-1";
    permit.handle = c.session = 1;
    free_permit.op_case = COORD__V1__CHANGE__OP_DELETE;
    free_permit.delete_ = &permit;
    t.changes = changes;
    t.n_changes = 2;
    c.seq = ++l->seq[1];
    c.op_case = COORD__V1__COMMAND__OP_TRANSACTION;
    c.transaction = &t;
    OK(lab_run(l, &c));
    OK(lab_answered(l, 2, 1));
    OK(lab_expire(l, 2, 0));
    CU_ASSERT_TRUE(has("/e", "setting"));
    lab_release(l);
}

static void test_leader__a_candidate_that_only_waits_clears_nothing(void)
{
    begin(STATE_VALUES_END_LEVEL);
    OK(lab_campaign(l, 1, 1, "/e", "one"));
    CU_ASSERT_EQUAL(lab_campaign(l, 2, 1, "/e", "two"), LAB_WAITS);
    OK(lab_expire(l, 2, 0));
    CU_ASSERT_TRUE(has("/e", "one"));
    lab_release(l);
}

static void test_leader__a_value_that_was_written_again_ends_too_and_is_reported(void)
{
    char events[200];
    begin(STATE_VALUES_END_LEVEL);
    OK(lab_set_quota(l, "/e", QUOTA_BYTES, 5));
    OK(lab_campaign(l, 1, 1, "/e", "one"));
    OK(lab_put(l, 1, "/e", "moved"));
    CU_ASSERT_EQUAL(lab_acquire(l, 2, 1, "/e"), LAB_WAITS);
    OK(lab_expire(l, 1, 0));
    CU_ASSERT_STRING_EQUAL(lab_events(l, events, sizeof events), "content /e, held /e");
    CU_ASSERT_TRUE(l->out.events[1].not_elected);
    CU_ASSERT_TRUE(has("/e", ""));
    OK(lab_create(l, 0, "/e/room", "12345"));
    lab_release(l);
}

static void test_leader__the_next_candidate_keeps_its_own_value(void)
{
    begin(STATE_VALUES_END_LEVEL);
    OK(lab_campaign(l, 1, 1, "/e", "one"));
    CU_ASSERT_EQUAL(lab_campaign(l, 2, 1, "/e", "two"), LAB_WAITS);
    OK(lab_expire(l, 1, 0));
    CU_ASSERT_TRUE(has("/e", "two"));
    lab_release(l);
}

static void test_leader__a_kept_one_keeps_its_value_in_a_new_epoch(void)
{
    begin(STATE_VALUES_END_LEVEL);
    OK(lab_campaign(l, 1, 1, "/e", "one"));
    keep();
    end_grant(EPOCH);
    CU_ASSERT_TRUE(has("/e", "one"));
    OK(lab_force(l, 0, "/e"));
    CU_ASSERT_TRUE(has("/e", ""));
    lab_release(l);
}

static void test_leader__an_entry_of_level_6_leaves_the_value(void)
{
    begin(STATE_OVERTAKES_LEVEL);
    OK(lab_campaign(l, 1, 1, "/e", "one"));
    OK(lab_expire(l, 1, 0));
    CU_ASSERT_TRUE(has("/e", "one"));
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_leader__each_end_clears_the_value_whenever_it_was_elected),
        TEST(test_leader__no_end_of_a_plain_lock_changes_a_setting),
        TEST(test_leader__a_setting_that_is_written_as_a_lock_is_granted_stays),
        TEST(test_leader__a_candidate_that_only_waits_clears_nothing),
        TEST(test_leader__a_value_that_was_written_again_ends_too_and_is_reported),
        TEST(test_leader__the_next_candidate_keeps_its_own_value),
        TEST(test_leader__a_kept_one_keeps_its_value_in_a_new_epoch),
        TEST(test_leader__an_entry_of_level_6_leaves_the_value),
    };
    return run_suite("state_leader", cases, sizeof cases / sizeof cases[0], argc, argv);
}
