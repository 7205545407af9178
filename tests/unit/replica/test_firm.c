/* test_firm.c - the firm part of a grant: fast fail-over, and a lease that lapses after a write. */
#include <CUnit/CUnit.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

/* A message takes 1 ms here. */
enum { LEASE_MS = 350, HEARTBEAT_MS = 51, FAIL_OVER_MS = 50, ROUND_MS = 3, SETTLE_MS = 500 };
enum { OK = COORD__V1__STATUS__OK };

static struct cell *started(uint32_t lease_ms, uint32_t firm_ms)
{
    struct cell *c = cell_new();

    c->config.lease_ms = lease_ms;
    c->config.firm_ms = firm_ms;
    c->config.trusts_clocks = true;
    cell_start_all(c);
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, cell_leader(c), "/a", "old"), OK);
    cell_run(c, SETTLE_MS);
    return c;
}

static struct replica_view view_of(const struct cell *c, int i)
{
    struct replica_view view;

    cell_view(c, i, &view);
    return view;
}

static bool has_lease(const struct cell *c, int i)
{
    return view_of(c, i).lease_until_ns > c->now_ns;
}

/* Writes for so long that only rounds with entries are firm. */
static void keep_busy(struct cell *c, int leader)
{
    for (int64_t end_ns = c->now_ns + ms_to_ns(3 * HEARTBEAT_MS); c->now_ns < end_ns;
         cell_run(c, 20))
        (void)cell_put(c, leader, "/busy", "");
    CU_ASSERT_EQUAL(cell_put_done(c, leader, "/busy", ""), OK);
}

static void await_lease(struct cell *c, int i, bool valid)
{
    if (!valid)
        keep_busy(c, i);
    for (int t = 0; t < SETTLE_MS && has_lease(c, i) != valid; t++)
        cell_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(has_lease(c, i), valid);
}

/* Runs until a member other than `old` serves, and returns how long that took. */
static int64_t until_successor(struct cell *c, int old, int *ret_next)
{
    int64_t began_ns = c->now_ns;

    for (*ret_next = -1; *ret_next < 0 && c->now_ns - began_ns < ms_to_ns(3 * LEASE_MS);) {
        cell_run(c, 1);
        for (int i = 0; i < CELL_MEMBERS; i++)
            if (i != old && c->members[i].replica != NULL && view_of(c, i).serving)
                *ret_next = i;
    }
    CU_ASSERT_FATAL(*ret_next >= 0);
    return (c->now_ns - began_ns) / NS_PER_MS;
}

/* ---- fail-over ---- */

static void test_firm__a_dead_leader_is_replaced_at_once(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int old = cell_leader(c), next;

    keep_busy(c, old);
    cell_crash(c, old);
    CU_ASSERT(until_successor(c, old, &next) < FAIL_OVER_MS);
    cell_free(c);
}

static void test_firm__a_long_lease_does_not_delay_an_idle_leaders_successor(void)
{
    struct cell *c = started(10 * LEASE_MS, 0);
    int old = cell_leader(c), next;

    await_lease(c, old, true);
    cell_crash(c, old);
    CU_ASSERT(until_successor(c, old, &next) < FAIL_OVER_MS);
    cell_free(c);
}

static void test_firm__without_trust_in_clocks_an_idle_leader_is_replaced_at_once(void)
{
    struct cell *c = cell_new();
    int old, next;

    c->config.lease_ms = LEASE_MS;
    cell_start_all(c);
    old = cell_leader(c);
    CU_ASSERT_EQUAL(cell_put_done(c, old, "/a", "old"), OK);
    cell_run(c, 3 * SETTLE_MS);
    CU_ASSERT_STRING_EQUAL(cell_get(c, old, "/a", HEARTBEAT_MS), "old");
    cell_crash(c, old);
    CU_ASSERT(until_successor(c, old, &next) < FAIL_OVER_MS);
    cell_free(c);
}

static void test_firm__a_write_that_ends_after_the_break_binds_no_longer(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int old = cell_leader(c), next;

    keep_busy(c, old);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = true;
    (void)cell_put(c, old, "/a", "new");
    cell_run(c, ROUND_MS);
    cell_crash(c, old);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = false;
    CU_ASSERT(until_successor(c, old, &next) < FAIL_OVER_MS);
    cell_free(c);
}

static void test_firm__a_silent_leader_keeps_its_whole_grant(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int old = cell_leader(c), next;

    c->members[old].cut = true;
    CU_ASSERT(until_successor(c, old, &next) >= LEASE_MS - HEARTBEAT_MS);
    cell_free(c);
}

static void test_firm__the_setting_makes_the_whole_grant_firm(void)
{
    struct cell *c = started(LEASE_MS, LEASE_MS);
    int old = cell_leader(c), next;

    for (int t = 0; t < 2 * HEARTBEAT_MS; t++, cell_run(c, 1))
        CU_ASSERT_TRUE(has_lease(c, old));
    cell_crash(c, old);
    CU_ASSERT(until_successor(c, old, &next) >= LEASE_MS - HEARTBEAT_MS);
    cell_free(c);
}

/* As behind a firewall that rejects: only the followers see their links break. */
static void test_firm__a_living_leader_answers_nothing_once_another_can_lead(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int old = cell_leader(c), next, status;
    struct cell_session s = cell_session(c, old, 1);

    await_lease(c, old, false);
    await_lease(c, old, true);
    c->members[old].cut = true;
    for (int i = 0; i < CELL_MEMBERS; i++)
        if (i != old)
            cell_step(c, i,
                      &(struct replica_event){.kind = REPLICA_EVENT_PEER_LINK,
                                              .peer = (uint32_t)old + 1,
                                              .link = REPLICA_LINK_DOWN});
    CU_ASSERT(until_successor(c, old, &next) < HEARTBEAT_MS + FAIL_OVER_MS);
    CU_ASSERT_FALSE(has_lease(c, old));
    CU_ASSERT_EQUAL(cell_put_done(c, next, "/a", "new"), OK);
    CU_ASSERT_STRING_EQUAL(cell_get(c, old, "/a", HEARTBEAT_MS), "");
    CU_ASSERT_EQUAL(cell_beat(c, old, &s, HEARTBEAT_MS, &status), 0);
    CU_ASSERT_TRUE(view_of(c, old).serving); /* so contact would not have protected these */
    CU_ASSERT_NOT_EQUAL(cell_attach(c, old, &s), OK);
    cell_free(c);
}

/* ---- between heartbeats ---- */

/* How often the lease is renewed in the time of ten heartbeats. It must not lapse. */
static int count_renewals(struct cell *c, int leader)
{
    int count = 0;

    for (int t = 0; t < 10 * HEARTBEAT_MS; t++) {
        int64_t before_ns = view_of(c, leader).lease_until_ns;

        cell_run(c, 1);
        CU_ASSERT_TRUE_FATAL(has_lease(c, leader));
        count += view_of(c, leader).lease_until_ns > before_ns;
    }
    return count;
}

static void test_firm__a_quiet_leader_keeps_its_lease_with_half_the_heartbeats(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int leader = cell_leader(c), next;

    cell_run(c, 2 * SETTLE_MS);
    CU_ASSERT_EQUAL(count_renewals(c, leader), 5);
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", 0), "old");
    cell_run(c, 2 * HEARTBEAT_MS);
    CU_ASSERT_EQUAL(count_renewals(c, leader), 10);
    (void)count_renewals(c, leader); /* it falls quiet again */
    cell_crash(c, leader);
    CU_ASSERT(until_successor(c, leader, &next) < 2 * HEARTBEAT_MS + FAIL_OVER_MS);
    cell_free(c);
}

static void test_firm__distant_followers_get_every_heartbeat(void)
{
    struct cell *c = started(LEASE_MS, 0);

    c->delay_ms = 20;
    cell_run(c, 3 * SETTLE_MS);
    CU_ASSERT_EQUAL(count_renewals(c, cell_leader(c)), 10);
    cell_free(c);
}

static void test_firm__a_read_or_attach_after_a_pause_takes_one_round(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1);
    int64_t began_ns;

    await_lease(c, leader, false);
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", ROUND_MS), "old");
    await_lease(c, leader, false);
    began_ns = c->now_ns;
    CU_ASSERT_EQUAL(cell_attach(c, leader, &s), OK);
    CU_ASSERT(c->now_ns - began_ns <= ms_to_ns(ROUND_MS));
    cell_free(c);
}

static void test_firm__a_read_does_not_wait_for_the_followers_disks(void)
{
    struct cell *c = started(10 * LEASE_MS, 0);
    int leader = cell_leader(c);

    await_lease(c, leader, false);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = true;
    (void)cell_put(c, leader, "/a", "new");
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", FAIL_OVER_MS), "old");
    cell_free(c);
}

static void test_firm__reads_in_a_series_never_wait(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int leader = cell_leader(c);

    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", ROUND_MS), "old");
    for (int t = 0; t < 3 * HEARTBEAT_MS; t++, cell_run(c, 1))
        CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", 0), "old");
    cell_free(c);
}

/* Sends a KeepAlive and asks for a cache lease; returns the items that have come after `ms`. */
static size_t renew(struct cell *c, struct cell_session *s, int ms)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(s), *beats[1] = {&beat};
    Coord__V1__SessionReply *reply;
    size_t count;

    beat.stamp = cache.stamp = 1;
    m.beats = beats;
    m.n_beats = 1;
    m.cache = &cache;
    cell_send(c, s->stream, &m.base);
    CU_ASSERT_EQUAL(c->streams[s->stream].out.length, 0);
    cell_run(c, ms);
    reply = cell_replies(c, s->stream);
    count = reply->n_items;
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return count;
}

static void test_firm__renewals_wait_for_the_next_heartbeat(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1);

    await_lease(c, leader, false);
    CU_ASSERT_EQUAL(renew(c, &s, 2 * ROUND_MS), 0);
    CU_ASSERT_FALSE(has_lease(c, leader));
    CU_ASSERT_EQUAL(renew(c, &s, HEARTBEAT_MS), 2);
    cell_free(c);
}

static void test_firm__renewals_do_not_wait_for_a_distant_heartbeat(void)
{
    struct cell *c = started(10 * LEASE_MS, 0);
    int leader = cell_leader(c), status;
    struct cell_session s = cell_session(c, leader, 1);

    await_lease(c, leader, false);
    CU_ASSERT_EQUAL(renew(c, &s, ROUND_MS), 2);
    await_lease(c, leader, false);
    CU_ASSERT_EQUAL(cell_beat(c, leader, &s, ROUND_MS, &status), 1);
    cell_free(c);
}

/* ---- slow rounds ---- */

/* The followers run only at the end of the time, so a round takes about that long. */
static void run_slowly(struct cell *c, int leader, int ms)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].paused = i != leader;
    cell_run(c, ms);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].paused = false;
    cell_run(c, ROUND_MS);
}

static void test_firm__it_grows_with_slow_rounds_and_shrinks_again(void)
{
    struct cell *c = started(LEASE_MS, 0);
    int leader = cell_leader(c), next;

    for (int i = 0; i < 4; i++)
        run_slowly(c, leader, 2 * HEARTBEAT_MS);
    CU_ASSERT(view_of(c, leader).lease_until_ns - c->now_ns >
              ms_to_ns(HEARTBEAT_MS + FAIL_OVER_MS));
    cell_run(c, 4 * SETTLE_MS);
    keep_busy(c, leader);
    cell_crash(c, leader);
    CU_ASSERT(until_successor(c, leader, &next) < FAIL_OVER_MS);
    cell_free(c);
}

/* The link slows down at once, so the first grants arrive after their firm part. */
static void test_firm__reads_and_keepalives_are_served_over_slow_links(void)
{
    enum { DELAY_MS = 50, TRIP_MS = 2 * DELAY_MS + ROUND_MS };
    struct cell *c = started(LEASE_MS, 0);
    int leader = cell_leader(c), status;
    struct cell_session s = cell_session(c, leader, 1);

    await_lease(c, leader, false);
    c->delay_ms = DELAY_MS;
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", 3 * TRIP_MS), "old");
    for (int pause_ms = 0; pause_ms < LEASE_MS; pause_ms += 17) {
        cell_run(c, pause_ms);
        CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", TRIP_MS), "old");
        cell_run(c, pause_ms);
        CU_ASSERT_EQUAL(cell_beat(c, leader, &s, TRIP_MS, &status), 1);
        CU_ASSERT_EQUAL(status, OK);
    }
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_firm__a_dead_leader_is_replaced_at_once),
        TEST(test_firm__a_long_lease_does_not_delay_an_idle_leaders_successor),
        TEST(test_firm__without_trust_in_clocks_an_idle_leader_is_replaced_at_once),
        TEST(test_firm__a_write_that_ends_after_the_break_binds_no_longer),
        TEST(test_firm__a_silent_leader_keeps_its_whole_grant),
        TEST(test_firm__the_setting_makes_the_whole_grant_firm),
        TEST(test_firm__a_living_leader_answers_nothing_once_another_can_lead),
        TEST(test_firm__a_quiet_leader_keeps_its_lease_with_half_the_heartbeats),
        TEST(test_firm__distant_followers_get_every_heartbeat),
        TEST(test_firm__a_read_or_attach_after_a_pause_takes_one_round),
        TEST(test_firm__a_read_does_not_wait_for_the_followers_disks),
        TEST(test_firm__reads_in_a_series_never_wait),
        TEST(test_firm__renewals_wait_for_the_next_heartbeat),
        TEST(test_firm__renewals_do_not_wait_for_a_distant_heartbeat),
        TEST(test_firm__it_grows_with_slow_rounds_and_shrinks_again),
        TEST(test_firm__reads_and_keepalives_are_served_over_slow_links),
    };
    return run_suite("firm", cases, sizeof cases / sizeof cases[0], argc, argv);
}
