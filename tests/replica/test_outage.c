/* test_outage.c - sessions at a leader whose majority is silent for longer than their lease. */
#include <CUnit/CUnit.h>

#include "coordd/state/state.h"
#include "libcoord/base/units.h"
#include "tests/replica/cell.h"
#include "tests/support/runner.h"

enum {
    TTL_MS = CELL_SESSION_TTL_MS,
    OUTAGE_MS = TTL_MS + 1000,
    LEASE_MS = OUTAGE_MS, /* so the leader does not step down */
    OFTEN_MS = 50,
    SETTLE_MS = 500,
    OK = COORD__V1__STATUS__OK,
};

static struct cell *c;
static int leader;
static struct cell_session living, dead;

static void start(uint32_t heartbeat_ms, bool distrusts_clocks)
{
    c = cell_new();
    c->config.lease_ms = LEASE_MS;
    c->config.heartbeat_ms = heartbeat_ms;
    c->config.distrusts_clocks = distrusts_clocks;
    cell_start_all(c);
    leader = cell_leader(c);
    living = cell_session(c, leader, 1);
    dead = cell_session(c, leader, 2);
}

static void pause_followers(bool paused)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].paused = paused && i != leader;
}

static bool exists(const struct cell_session *s)
{
    return state_session_exists(replica_state(c->members[leader].replica), s->session);
}

static void beat(void)
{
    int status;

    CU_ASSERT_EQUAL(cell_beat(c, leader, &living, 0, &status), 0);
}

static void attach(void)
{
    cell_send_attach(c, leader, &living);
}

/* The client asks once, so it is elsewhere when the majority returns. */
static void play(void (*ask)(void))
{
    pause_followers(true);
    cell_run(c, TTL_MS / 3);
    ask();
    cell_step(
        c, leader,
        &(struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = c->last_stream});
    cell_run(c, OUTAGE_MS);
    pause_followers(false);
    cell_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cell_leader(c), leader);
    CU_ASSERT_EQUAL(cell_attach(c, leader, &living), OK);
    cell_run(c, TTL_MS - SETTLE_MS);
    CU_ASSERT_TRUE(exists(&living));
    CU_ASSERT_FALSE(exists(&dead));
    cell_free(c);
}

static void test_outage__a_keepalive_that_waits_for_a_round_keeps_its_session(void)
{
    start(0, false);
    play(beat);
}

static void test_outage__so_does_one_that_waits_for_a_heartbeat(void)
{
    start(OFTEN_MS, false);
    play(beat);
}

static void test_outage__so_does_an_attach(void)
{
    start(0, false);
    play(attach);
}

static void test_outage__so_do_both_without_trust_in_clocks(void)
{
    start(0, true);
    play(beat);
    start(0, true);
    play(attach);
}

static void count_step(void *count, int i, const struct replica_event *e, const struct effects *out)
{
    (void)e, (void)out;
    *(int *)count += i == leader;
}

/* In one of the runs, the timers stop when a session has a millisecond left. */
static void test_outage__timers_that_stand_still_do_not_wake_the_leader(void)
{
    enum { SLACK_MS = 250, STALL_MS = 200, RUNS = 8 };

    for (int early_ms = 0; early_ms < RUNS; early_ms++) {
        int steps = 0;

        start(0, false);
        pause_followers(true);
        cell_run(c, TTL_MS + SLACK_MS - STALL_MS - early_ms);
        beat();
        c->listen = count_step;
        c->listener = &steps;
        cell_run(c, 2 * SETTLE_MS);
        CU_ASSERT(steps < SETTLE_MS / 2);
        cell_free(c);
    }
}

/* Without trust in clocks, a round is always under way. */
static void test_outage__short_waits_delay_no_expiry(void)
{
    enum { DELAY_MS = 15 };

    for (int distrusts = 0; distrusts < 2; distrusts++) {
        int status;

        start(OFTEN_MS, distrusts);
        c->delay_ms = DELAY_MS;
        for (int64_t end_ns = c->now_ns + ms_to_ns(TTL_MS + SETTLE_MS); c->now_ns < end_ns;) {
            (void)cell_beat(c, leader, &living, 0, &status);
            cell_run(c, DELAY_MS);
        }
        CU_ASSERT_TRUE(exists(&living));
        CU_ASSERT_FALSE(exists(&dead));
        cell_free(c);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_outage__a_keepalive_that_waits_for_a_round_keeps_its_session),
        TEST(test_outage__so_does_one_that_waits_for_a_heartbeat),
        TEST(test_outage__so_does_an_attach),
        TEST(test_outage__so_do_both_without_trust_in_clocks),
        TEST(test_outage__timers_that_stand_still_do_not_wake_the_leader),
        TEST(test_outage__short_waits_delay_no_expiry),
    };
    return run_suite("outage", cases, sizeof cases / sizeof cases[0], argc, argv);
}
