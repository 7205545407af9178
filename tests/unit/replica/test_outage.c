/* test_outage.c - sessions at a leader whose majority is silent for longer than their lease. */
#include <CUnit/CUnit.h>

#include "coordd/service/inner.h"
#include "coordd/state/state.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/cell.h"

enum {
    TTL_MS = CELL_SESSION_TTL_MS,
    OUTAGE_MS = TTL_MS + 1000,
    LEASE_MS = OUTAGE_MS, /* so the leader does not step down */
    OFTEN_MS = 50,
    SELDOM_MS = LEASE_MS / 2,
    NEAR_MS = 15,
    FAR_MS = 160,
    SETTLE_MS = 500,
    OK = COORD__V1__STATUS__OK,
};

static bool is_default; /* else a cell that does not distrust the clocks trusts them */
static struct cell *c;
static int leader;
static struct cell_session living, dead;

static void start_at(int delay_ms, uint32_t heartbeat_ms, bool distrusts_clocks)
{
    c = cell_new();
    c->config.lease_ms = LEASE_MS;
    c->config.heartbeat_ms = heartbeat_ms;
    c->config.trusts_clocks = !distrusts_clocks && !is_default;
    c->config.distrusts_clocks = distrusts_clocks;
    cell_start_all(c);
    leader = cell_leader(c);
    c->delay_ms = delay_ms;
    cell_run(c, 6 * delay_ms); /* the leader learns how long a round takes */
    living = cell_session(c, leader, 1);
    dead = cell_session(c, leader, 2);
}

static void start(uint32_t heartbeat_ms, bool distrusts_clocks)
{
    start_at(0, heartbeat_ms, distrusts_clocks);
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

static void hang_up(void)
{
    cell_step(
        c, leader,
        &(struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = c->last_stream});
}

/* The client asks once, so it is elsewhere when the majority returns. */
static void play(void (*ask)(void))
{
    pause_followers(true);
    cell_run(c, TTL_MS / 3);
    ask();
    hang_up();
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

/* With a write in flight the leader leaves out no heartbeat, so the KeepAlive asks for no round. */
static void test_outage__so_does_one_that_waits_while_a_write_is_in_flight(void)
{
    start(OFTEN_MS, false);
    pause_followers(true);
    (void)cell_put(c, leader, "/a", "");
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

/* The first silence is a very long round trip. */
static void test_outage__so_does_one_in_a_second_silence(void)
{
    start(SELDOM_MS, true);
    c->delay_ms = (SELDOM_MS - OFTEN_MS) / 2;
    beat();
    cell_run(c, SELDOM_MS - OFTEN_MS + NEAR_MS);
    c->delay_ms = 0;
    play(beat);
}

/* The client has hung up whenever the majority answers. */
static void test_outage__so_do_those_between_short_returns_of_the_majority(void)
{
    start(0, false);
    for (int t = 0; t < TTL_MS + SETTLE_MS; t += LEASE_STALL_MS) {
        c->members[leader].cut = true;
        cell_run(c, OFTEN_MS);
        beat();
        hang_up();
        cell_run(c, 2 * LEASE_STALL_MS);
        c->members[leader].cut = false;
        cell_run(c, OFTEN_MS);
    }
    CU_ASSERT_TRUE(exists(&living));
    CU_ASSERT_FALSE(exists(&dead));
    cell_free(c);
}

/* Its round takes longer than the slack, and stops no timer. */
static void test_outage__so_does_a_last_minute_one_with_distant_members(void)
{
    start_at(FAR_MS, OFTEN_MS, true);
    living = cell_session(c, leader, 3);
    cell_run(c, TTL_MS - OFTEN_MS);
    beat();
    cell_run(c, TTL_MS / 2);
    CU_ASSERT_TRUE(exists(&living));
    cell_free(c);
}

static void test_outage__timers_stand_still_also_if_the_leader_wakes_late(void)
{
    struct cell_server *m;

    start(0, true);
    m = &c->members[leader];
    cell_run(c, TTL_MS / 2); /* the leader's sleeps below add up to more than the rest */
    pause_followers(true);
    beat();
    hang_up();
    for (int t = 0; t < 2 * TTL_MS; t++) {
        m->paused = c->now_ns <= m->wake_at_ns + ms_to_ns(LEASE_STALL_MS);
        cell_run(c, 1);
    }
    pause_followers(false);
    cell_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cell_leader(c), leader);
    CU_ASSERT_TRUE(exists(&living));
    CU_ASSERT_TRUE(exists(&dead));
    cell_free(c);
}

/* The grants of the awaited heartbeat have lapsed when they arrive, and the next one is far off. */
static void test_outage__one_late_heartbeat_delays_no_expiry(void)
{
    start(SELDOM_MS, false);
    cell_run(c, SELDOM_MS - RENEWAL_WAIT_MS / 2);
    pause_followers(true);
    beat();
    cell_run(c, 2 * RENEWAL_WAIT_MS);
    pause_followers(false);
    cell_run(c, TTL_MS - SELDOM_MS + SETTLE_MS);
    CU_ASSERT(c->streams[c->last_stream].out.length > 0);
    CU_ASSERT_FALSE(exists(&dead));
    cell_free(c);
}

static void count_step(void *count, int i, const struct replica_event *e, const struct effects *out)
{
    (void)e, (void)out;
    *(int *)count += i == leader;
}

/* In one of the runs, the timers stop when a session has a millisecond left. */
static void test_outage__timers_that_stand_still_do_not_wake_the_leader(void)
{
    enum { RUNS = 8 };

    for (int early_ms = 0; early_ms < RUNS; early_ms++) {
        int steps = 0;

        start(0, false);
        pause_followers(true);
        cell_run(c, TTL_MS + LEASE_SLACK_MS - LEASE_STALL_MS - early_ms);
        beat();
        c->listen = count_step;
        c->listener = &steps;
        cell_run(c, 2 * SETTLE_MS);
        CU_ASSERT(steps < SETTLE_MS / 2);
        cell_free(c);
    }
}

static const ProtobufCMessage *quorum_read(void)
{
    static Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    static Coord__V1__Read read = COORD__V1__READ__INIT;
    static Coord__V1__Get get = COORD__V1__GET__INIT;
    static char root[] = "/";

    get.path = root;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    read.freshness = COORD__V1__FRESHNESS__QUORUM;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    m.read = &read;
    return &m.base;
}

static void test_outage__a_quorum_read_waits_although_the_lease_holds(void)
{
    uint64_t stream;

    start(0, false);
    CU_ASSERT_EQUAL(cell_put_done(c, leader, "/a", "1"), OK);
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", SETTLE_MS), "1");
    pause_followers(true);
    stream = cell_open(c, leader, REPLICA_STREAM_EXECUTE);
    cell_send(c, stream, quorum_read());
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", OFTEN_MS), "1");
    cell_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), -1);
    pause_followers(false);
    cell_run(c, SELDOM_MS);
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), OK);
    cell_free(c);
}

static bool has_entries(struct cell *cell, const struct cell_letter *l)
{
    Coord__V1__Message *m = cell_message(l);
    bool has = m->body_case == COORD__V1__MESSAGE__BODY_ACCEPT && m->accept->n_entries > 0;

    (void)cell;
    coord__v1__message__free_unpacked(m, NULL);
    return has;
}

/* Followers answer a leader that gets nothing chosen, but after two leases they grant nothing. */
static void test_outage__answers_without_grants_do_not_end_the_wait(void)
{
    int status;

    start(0, false);
    c->intercept = has_entries;
    (void)cell_put(c, leader, "/a", "1");
    while (cell_beat(c, leader, &living, CELL_LEASE_BEAT_MS, &status) == 1)
        cell_run(c, TTL_MS / 3);
    hang_up();
    for (int t = 0; t < TTL_MS; t += 2 * OFTEN_MS) {
        cell_send(c, cell_open(c, leader, REPLICA_STREAM_EXECUTE), quorum_read());
        cell_run(c, 2 * OFTEN_MS);
    }
    c->intercept = NULL;
    cell_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(cell_attach(c, cell_leader(c), &living), OK);
    cell_free(c);
}

/* The client may be sent away before the answer, as by a hand-over. */
static void test_outage__an_attach_that_waits_renews_at_once(void)
{
    start(0, false);
    cell_run(c, TTL_MS - OFTEN_MS);
    attach();
    hang_up();
    cell_run(c, TTL_MS / 2);
    CU_ASSERT_TRUE(exists(&living));
    CU_ASSERT_FALSE(exists(&dead));
    cell_free(c);
}

/* Without trust in clocks, a round is always under way. */
static void play_healthy(bool distrusts_clocks, int delay_ms)
{
    int status;

    start_at(delay_ms, OFTEN_MS, distrusts_clocks);
    for (int t = 0; t < TTL_MS + SETTLE_MS + 2 * delay_ms; t += OFTEN_MS / 2) {
        (void)cell_beat(c, leader, &living, 0, &status);
        cell_run(c, OFTEN_MS / 2);
    }
    CU_ASSERT_TRUE(exists(&living));
    CU_ASSERT_FALSE(exists(&dead));
    cell_free(c);
}

static void test_outage__rounds_that_are_answered_delay_no_expiry(void)
{
    for (int distrusts = 0; distrusts < 2; distrusts++) {
        play_healthy(distrusts, NEAR_MS);
        play_healthy(distrusts, FAR_MS);
    }
}

/* The lease lapses between the heartbeats, and the KeepAlive waits for a whole round trip. */
static void test_outage__nor_does_a_slow_round_for_the_lease(void)
{
    start_at(FAR_MS, SELDOM_MS, false);
    cell_run(c, TTL_MS / 2);
    beat();
    cell_run(c, TTL_MS / 2 + LEASE_SLACK_MS + 2 * FAR_MS + OFTEN_MS);
    CU_ASSERT_TRUE(exists(&living));
    CU_ASSERT_FALSE(exists(&dead));
    cell_free(c);
}

/* It answers its own round at once, and then sleeps until its next heartbeat. */
static void test_outage__a_cell_of_one_never_waits(void)
{
    struct bench *b = bench_new_with(1, 10 * LEASE_MS);
    struct state_session first = {0};

    b->distrusts_clocks = true;
    bench_crash_and_restart(b);
    bench_run(b, 11 * LEASE_MS);
    (void)bench_session(b, 1);
    CU_ASSERT_TRUE_FATAL(state_session_next(replica_state(b->replica), 0, &first));
    for (int64_t end_ns = b->now_ns + ms_to_ns(first.ttl_ms + SETTLE_MS); b->now_ns < end_ns;) {
        bench_send(b, bench_open(b, REPLICA_STREAM_EXECUTE), quorum_read());
        bench_wake(b);
    }
    bench_run(b, OFTEN_MS);
    CU_ASSERT_FALSE(state_session_exists(replica_state(b->replica), first.session));
    bench_free(b);
}

static void test_outage__renewals_that_wait_for_a_heartbeats_round_fare_the_same(void)
{
    is_default = true;
    test_outage__a_keepalive_that_waits_for_a_round_keeps_its_session();
    test_outage__so_does_one_that_waits_for_a_heartbeat();
    test_outage__so_does_one_that_waits_while_a_write_is_in_flight();
    test_outage__so_does_an_attach();
    test_outage__an_attach_that_waits_renews_at_once();
    play_healthy(false, NEAR_MS);
    play_healthy(false, FAR_MS);
    is_default = false;
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_outage__renewals_that_wait_for_a_heartbeats_round_fare_the_same),
        TEST(test_outage__a_keepalive_that_waits_for_a_round_keeps_its_session),
        TEST(test_outage__so_does_one_that_waits_for_a_heartbeat),
        TEST(test_outage__so_does_one_that_waits_while_a_write_is_in_flight),
        TEST(test_outage__so_does_an_attach),
        TEST(test_outage__so_do_both_without_trust_in_clocks),
        TEST(test_outage__so_does_one_in_a_second_silence),
        TEST(test_outage__so_do_those_between_short_returns_of_the_majority),
        TEST(test_outage__so_does_a_last_minute_one_with_distant_members),
        TEST(test_outage__timers_stand_still_also_if_the_leader_wakes_late),
        TEST(test_outage__one_late_heartbeat_delays_no_expiry),
        TEST(test_outage__timers_that_stand_still_do_not_wake_the_leader),
        TEST(test_outage__a_quorum_read_waits_although_the_lease_holds),
        TEST(test_outage__answers_without_grants_do_not_end_the_wait),
        TEST(test_outage__an_attach_that_waits_renews_at_once),
        TEST(test_outage__rounds_that_are_answered_delay_no_expiry),
        TEST(test_outage__nor_does_a_slow_round_for_the_lease),
        TEST(test_outage__a_cell_of_one_never_waits),
    };
    return run_suite("outage", cases, sizeof cases / sizeof cases[0], argc, argv);
}
