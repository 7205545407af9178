/* test_compared.c - members that compare their states, when a start brings another
 * program: what it replays is not what was noted of the same slots. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

enum { COMPARE_MS = 200, CHANGES = 20, SOON_MS = 1000, LONG_MS = 5000, OTHERS = 2 };

/* Some changes, and their states compared; all are down then. */
static struct cell *cell_that_compared(void)
{
    struct cell *c = cell_new();
    struct replica_view view;
    struct cell_session s;
    uint64_t seq = 0;

    c->config.compare_ms = COMPARE_MS;
    cell_start_all(c);
    s = cell_session(c, cell_leader(c), 1);
    cell_change(c, &s, &seq, CHANGES);
    cell_run(c, SOON_MS);
    for (int i = 0; i < CELL_MEMBERS; i++) {
        cell_view(c, i, &view);
        CU_ASSERT_NOT_EQUAL(view.compared, 0);
    }
    for (int i = 0; i < CELL_MEMBERS; i++)
        cell_crash(c, i);
    return c;
}

/* A program that makes another state of the same log is, to this member, the same program
 * with another log. */
static void replay_otherwise(struct cell *c, int i)
{
    for (uint64_t slot = 0; slot < c->members[i].durable.last_slot; slot++) {
        struct blob *value = c->members[i].rows[slot].value;

        for (uint32_t at = 0; value != NULL && at + 3 <= value->length; at++)
            if (memcmp(value->data + at, "/n7", 3) == 0) {
                struct blob *other = blob_copy(blob_slice(value));

                other->data[at + 2] = 'x';
                blob_unref(value);
                c->members[i].rows[slot].value = value = other;
            }
    }
}

static int in_order_count(const struct cell *c)
{
    int count = 0;

    for (int i = 0; i < CELL_MEMBERS; i++) {
        struct replica_view view;

        cell_view(c, i, &view);
        count += !view.quarantined && !view.lost && !c->members[i].halted;
    }
    return count;
}

static void test_compared__a_start_with_a_program_that_replays_otherwise_judges_nobody(void)
{
    struct cell *c = cell_that_compared();
    struct replica_view view;

    for (int i = 0; i < CELL_MEMBERS; i++)
        replay_otherwise(c, i);
    cell_start_all(c);
    cell_run(c, LONG_MS);
    CU_ASSERT_EQUAL(in_order_count(c), CELL_MEMBERS);
    cell_view(c, cell_leader(c), &view);
    CU_ASSERT_TRUE(view.applied - view.compared <= 2); /* what they have now was compared */
    cell_settle(c);
    cell_free(c);
}

/* Of five, two go on with a program of another encoding. */
static void start_two_others(struct cell *c, uint32_t encoding)
{
    for (int i = 0; i < OTHERS; i++)
        replay_otherwise(c, i);
    for (int i = 0; i < CELL_MEMBERS; i++) {
        c->config.state_encoding = i < OTHERS ? encoding : STATE_ENCODING;
        cell_start(c, i);
    }
    CU_ASSERT_EQUAL(cell_put_done(c, cell_leader(c), "/later", "x"), COORD__V1__STATUS__OK);
    cell_run(c, LONG_MS);
}

static void test_compared__states_of_different_encodings_are_not_compared(void)
{
    struct cell *c = cell_that_compared();

    start_two_others(c, STATE_ENCODING + 1);
    CU_ASSERT_EQUAL(in_order_count(c), CELL_MEMBERS);
    CU_ASSERT_FALSE(cell_same_state(c, 0, CELL_MEMBERS - 1));
    cell_free(c);
}

static void test_compared__states_of_the_same_encoding_are(void)
{
    struct cell *c = cell_that_compared();

    start_two_others(c, STATE_ENCODING);
    CU_ASSERT_TRUE(cell_same_state(c, 0, CELL_MEMBERS - 1)); /* quarantined, and healed */
    cell_free(c);
}

/* Of the states only that of one member arrives, which says nothing when they are compared. */
static int silent;

static bool only_its_state_arrives(struct cell *c, const struct cell_letter *l)
{
    Coord__V1__Message *m = cell_message(l);
    bool lost = m->body_case == (l->from == silent ? COORD__V1__MESSAGE__BODY_STATE_HASH
                                                   : COORD__V1__MESSAGE__BODY_TRANSFERRED);

    (void)c;
    coord__v1__message__free_unpacked(m, NULL);
    return lost;
}

static void change_and_compare(struct cell *c, uint8_t nonce)
{
    struct cell_session s = cell_session(c, cell_leader(c), nonce);
    uint64_t seq = 0;

    for (int k = 0; k < 5; k++) {
        cell_change(c, &s, &seq, CHANGES);
        cell_run(c, 2 * COMPARE_MS);
    }
}

/* *ret_wrong was away, and has got a state, which is still being saved. Then the log gets there by
 * another way, and shows that its own state was wrong before, and not whether that one is right. */
static struct cell *cell_with_a_doubtful_state(int *ret_wrong)
{
    struct cell *c = cell_new();
    struct replica_view view;
    int leader, wrong, keeper;

    c->config.compare_ms = COMPARE_MS;
    c->config.log_keep_entries = 4;
    c->config.checkpoint_slots = 60;
    c->config.log_keep_slots = 5;
    cell_start_all(c);
    leader = cell_leader(c);
    wrong = (leader + 1) % CELL_MEMBERS;
    keeper = (leader + 2) % CELL_MEMBERS;
    silent = (leader + 3) % CELL_MEMBERS;
    change_and_compare(c, 1);
    cell_crash(c, wrong);
    replay_otherwise(c, wrong);
    c->members[wrong].cut = c->members[wrong].save_stuck = true;
    c->members[keeper].save_stuck = true; /* so it keeps all of its log */
    c->intercept = only_its_state_arrives;
    cell_start(c, wrong);
    change_and_compare(c, 2);
    change_and_compare(c, 3);
    cell_view(c, wrong, &view);
    c->members[wrong].cut = false;
    for (int t = 0; t < 20000 && saver_slot(&c->members[wrong].saver) <= view.applied; t++)
        cell_run(c, 1);
    CU_ASSERT_TRUE_FATAL(saver_slot(&c->members[wrong].saver) > view.applied);
    cell_hand_over(c, leader, keeper);
    cell_run(c, SOON_MS);
    cell_view(c, wrong, &view);
    CU_ASSERT_TRUE(view.quarantined);
    CU_ASSERT_TRUE(saver_slot(&c->members[wrong].saver) > view.applied);
    c->members[keeper].save_stuck = false;
    *ret_wrong = wrong;
    return c;
}

static void test_compared__who_is_found_wrong_with_a_doubtful_state_at_hand_gets_another(void)
{
    int wrong;
    struct cell *c = cell_with_a_doubtful_state(&wrong);

    c->members[wrong].save_stuck = false;
    c->intercept = NULL;
    cell_run(c, LONG_MS);
    cell_settle(c);
    cell_free(c);
}

/* The entry that told of it lies before what it saved, and is not looked at again. */
static void test_compared__who_has_saved_a_doubtful_state_is_quarantined_after_a_start(void)
{
    struct replica_view view;
    int wrong;
    struct cell *c = cell_with_a_doubtful_state(&wrong);

    cell_crash(c, wrong);
    c->members[wrong].save_stuck = false;
    c->members[wrong].cut = true;
    cell_start(c, wrong);
    cell_run(c, SOON_MS);
    cell_view(c, wrong, &view);
    CU_ASSERT_TRUE(view.quarantined);
    c->members[wrong].cut = false;
    c->intercept = NULL;
    cell_run(c, LONG_MS);
    cell_settle(c);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_compared__a_start_with_a_program_that_replays_otherwise_judges_nobody),
        TEST(test_compared__states_of_different_encodings_are_not_compared),
        TEST(test_compared__states_of_the_same_encoding_are),
        TEST(test_compared__who_is_found_wrong_with_a_doubtful_state_at_hand_gets_another),
        TEST(test_compared__who_has_saved_a_doubtful_state_is_quarantined_after_a_start),
    };

    return run_suite("compared", cases, sizeof cases / sizeof cases[0], argc, argv);
}
