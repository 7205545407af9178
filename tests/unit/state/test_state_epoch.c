/* test_state_epoch.c - the first state of a new epoch. */
#include <stdlib.h>
#include <string.h>

#include "coordd/state/epoch.h"
#include "tests/support/runner.h"
#include "tests/unit/state/script.h"

enum { EPOCH = 1800000000 };
static const uint64_t FIRST = (uint64_t)EPOCH << EPOCH_COUNTER_BITS;

/* Continues with the state as a server loads it. */
static struct epoch_losses begin(struct lab *l, uint64_t epoch, uint32_t wait_ms)
{
    struct epoch_terms terms = {.epoch = epoch, .cell = lab_cell, .wait_ms = wait_ms};
    struct epoch_losses losses = state_begin_epoch(l->state, &terms);
    CU_ASSERT_PTR_NULL_FATAL(state_check(l->state));
    struct state *loaded = lab_reload(l->state);
    CU_ASSERT_TRUE(lab_same_hash(l->state, loaded));
    state_free(l->state);
    l->state = loaded;
    return losses;
}

/* Session 1 holds /l with a lock delay, and owns /e. */
static void set_up(struct lab *l)
{
    lab_init(l);
    CU_ASSERT_EQUAL(lab_open(l, 1), 1);
    CU_ASSERT_EQUAL(lab_create(l, 0, "/l", "kept"), ERR_OK);
    CU_ASSERT_EQUAL(lab_create_ephemeral(l, 1, "/e"), ERR_OK);
    CU_ASSERT_EQUAL(lab_acquire_as(l, 1, 1, "/l", COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE, true, 900),
                    ERR_OK);
}

static void test_epoch__sessions_end_and_no_waiter_is_granted(void)
{
    struct lab l;
    set_up(&l);
    char *sequencer = lab_sequencer(&l);
    CU_ASSERT_EQUAL(lab_campaign(&l, lab_open(&l, 2), 1, "/l", "never elected"), LAB_WAITS);
    struct epoch_losses losses = begin(&l, EPOCH, 0);
    CU_ASSERT(losses.sessions_count == 2 && losses.ephemerals_count == 1 &&
              losses.locks_count == 1);
    CU_ASSERT_EQUAL(lab_put(&l, 1, "/l", "late"), ERR_EXPIRED);
    CU_ASSERT_EQUAL(lab_put_if(&l, 0, "/l", "late", 0, 0, sequencer), ERR_STALE_SEQUENCER);
    CU_ASSERT_PTR_NOT_NULL(strstr(l.answer->message, "earlier epoch"));
    CU_ASSERT_PTR_NULL(lab_stat(&l, "/e"));
    char *content = lab_content(&l, "/l");
    CU_ASSERT_STRING_EQUAL(content, "kept");
    free(content);
    free(sequencer);
    lab_release(&l);
}

static void test_epoch__counters_start_at_the_epoch(void)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    char prefix[] = "/q-";
    struct lab l;
    set_up(&l);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/never-locked", ""), ERR_OK);
    begin(&l, EPOCH, 0);
    CU_ASSERT_EQUAL(state_revision(l.state), FIRST);
    CU_ASSERT_EQUAL(state_history_floor(l.state), FIRST);
    CU_ASSERT_EQUAL(state_next_epoch_min(l.state), EPOCH + 1);
    Coord__V1__Stat *stat = lab_stat(&l, "/never-locked");
    CU_ASSERT(stat->lock_generation == FIRST && stat->content_generation == stat->instance);
    coord__v1__stat__free_unpacked(stat, NULL);
    CU_ASSERT_EQUAL(lab_open(&l, 1), FIRST + 1);
    CU_ASSERT_FALSE(state_predates_epoch(l.state, FIRST + 1));
    create.path = prefix;
    create.sequential = true;
    command.op_case = COORD__V1__COMMAND__OP_CREATE;
    command.create = &create;
    CU_ASSERT_EQUAL_FATAL(lab_run(&l, &command), ERR_OK);
    CU_ASSERT_STRING_EQUAL(l.answer->stat->path, "/q-00001887436800000001");
    lab_release(&l);
}

static void test_epoch__the_wait_is_a_lease_and_keeps_lock_delays(void)
{
    struct state_delay delay;
    struct lab l;
    set_up(&l);
    CU_ASSERT_EQUAL(state_epoch_wait(l.state), 0);
    begin(&l, EPOCH, LIMIT_SESSION_TTL_MAX_MS);
    CU_ASSERT_EQUAL(state_epoch_wait(l.state), FIRST);
    CU_ASSERT_EQUAL(state_session_hold(l.state, FIRST), STATE_HOLD_KILLED);
    CU_ASSERT_EQUAL(lab_expire(&l, FIRST, 0), ERR_OK);
    CU_ASSERT_EQUAL(state_epoch_wait(l.state), 0);
    CU_ASSERT(state_delay_next(l.state, slice_of(NULL, 0), &delay) && delay.delay_ms == 900);
    begin(&l, EPOCH + 1, 0);
    CU_ASSERT_FALSE(state_delay_next(l.state, slice_of(NULL, 0), &delay));
    lab_release(&l);
}

static void test_epoch__a_leap_leaves_room_and_rises_with_the_clock(void)
{
    static const uint64_t behind_s[] = {0, 1, 9 * 3600, EPOCH_LEAP_S - 1, EPOCH_LEAP_S, EPOCH / 2};
    for (size_t i = 0; i < sizeof behind_s / sizeof behind_s[0]; i++) {
        uint64_t epoch = epoch_leap(EPOCH, EPOCH - behind_s[i]);
        CU_ASSERT(epoch > EPOCH + EPOCH_LEAP_S && epoch <= EPOCH + 2 * EPOCH_LEAP_S);
    }
    CU_ASSERT_EQUAL(epoch_leap(EPOCH, EPOCH - 99), epoch_leap(EPOCH, EPOCH - 100) + 1);
    CU_ASSERT_EQUAL(epoch_leap(1, EPOCH), EPOCH);
}

static void test_epoch__a_state_shows_that_its_epoch_was_ahead_of_the_clock(void)
{
    const uint64_t epoch_ms = (uint64_t)EPOCH * 1000;
    struct lab l;
    set_up(&l);
    (void)state_begin_epoch(
        l.state, &(struct epoch_terms){.epoch = EPOCH, .time_s = EPOCH, .cell = lab_cell});
    CU_ASSERT_FALSE(state_is_ahead_of(l.state, epoch_ms));
    CU_ASSERT_TRUE(state_is_ahead_of(l.state, epoch_ms - 1));
    CU_ASSERT_EQUAL(lab_put(&l, 0, "/l", "written by a leader whose clock is behind"), ERR_OK);
    CU_ASSERT_TRUE(state_is_ahead_of(l.state, state_time_ms(l.state)));
    CU_ASSERT_FALSE(state_is_ahead_of(l.state, epoch_ms + 1));
    lab_release(&l);
}

static void test_epoch__random_states_keep_their_invariants(void)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct script script;
        struct lab l;
        lab_init(&l);
        script_init(&script, seed);
        for (int i = 0; i < 200; i++) {
            struct buffer batch = script_next(&script, l.state);
            state_apply(l.state, buffer_slice(&batch), &l.out);
            script_learn(&script, &l.out);
            buffer_release(&batch);
        }
        uint64_t nodes_count = state_nodes_count(l.state);
        struct epoch_losses losses = begin(&l, EPOCH, seed % 2 == 0 ? 0 : 5000);
        CU_ASSERT_EQUAL(state_nodes_count(l.state), nodes_count - losses.ephemerals_count);
        CU_ASSERT_EQUAL(begin(&l, EPOCH_MAX, 0).sessions_count, 0);
        CU_ASSERT_EQUAL(state_sessions_count(l.state), 0);
        script_release(&script);
        lab_release(&l);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_epoch__sessions_end_and_no_waiter_is_granted),
        TEST(test_epoch__counters_start_at_the_epoch),
        TEST(test_epoch__the_wait_is_a_lease_and_keeps_lock_delays),
        TEST(test_epoch__a_leap_leaves_room_and_rises_with_the_clock),
        TEST(test_epoch__a_state_shows_that_its_epoch_was_ahead_of_the_clock),
        TEST(test_epoch__random_states_keep_their_invariants),
    };
    return run_suite("state epoch", cases, sizeof cases / sizeof cases[0], argc, argv);
}
