/* test_timers.c - the leader's timers for sessions, lock delays and kept locks, when they overlap
 * or their commands have to wait. */
#include <CUnit/CUnit.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "coordd/state/keep.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/keeper.h"

enum {
    TTL_MS = 2000,
    EXPIRED_MS = TTL_MS + LEASE_SLACK_MS + 20,
    LEADER_LEASE_MS = 4000,
    SOON_MS = 50
};

static struct bench *b;

static void acquire(const struct bench_session *s, uint64_t seq, const char *path,
                    uint32_t delay_ms)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

    op.path = (char *)path;
    op.handle = seq;
    op.mode = COORD__V1__LOCK_MODE__LOCK_SHARED;
    op.lock_delay_ms = delay_ms;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &op;
    bench_write(b, s->stream, seq, &write);
}

/* A new session that shares this lock, as handle 2. */
static struct bench_session holder(uint8_t nonce, const char *path, uint32_t delay_ms)
{
    struct bench_session s = bench_session(b, nonce);

    CU_ASSERT_EQUAL(bench_put(b, &s, 1, path, ""), ERR_OK);
    acquire(&s, 2, path, delay_ms);
    CU_ASSERT_EQUAL(keeper_hear(b, &s).status, ERR_OK);
    return s;
}

static bool is_delayed(const char *path)
{
    struct state_delay delay;

    return state_delay_at(replica_state(b->replica), slice_of_string(path), &delay);
}

static bool exists(const struct bench_session *s)
{
    return state_session_exists(replica_state(b->replica), s->session);
}

/* Sticks the disk, and fills the queue until it refuses even the commands of timers. */
static void fill_queue(const struct bench_session *s)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Cancel cancel = COORD__V1__CANCEL__INIT;

    cancel.acquire_seq = 1;
    write.op_case = COORD__V1__WRITE__OP_CANCEL;
    write.cancel = &cancel;
    b->disk_stuck = true;
    for (uint64_t seq = 2; b->streams[s->stream].out.length == 0; seq++)
        bench_write(b, s->stream, seq, &write);
}

/* ---- lock delays ---- */

static void test_timers__a_second_lock_delay_gets_a_timer_of_its_own(void)
{
    enum { DELAY_MS = 1000, LATER_MS = 600 };

    b = bench_new(1);
    (void)holder(1, "/a", DELAY_MS);
    bench_run(b, LATER_MS);
    struct bench_session second = holder(2, "/a", DELAY_MS);

    bench_run(b, EXPIRED_MS);
    CU_ASSERT_FALSE(exists(&second));
    CU_ASSERT_TRUE(delays_left_ms(&b->replica->service, slice_of_string("/a")) >
                   DELAY_MS - SOON_MS);
    bench_run(b, DELAY_MS - SOON_MS);
    CU_ASSERT_TRUE(is_delayed("/a"));
    bench_run(b, 2 * SOON_MS);
    CU_ASSERT_FALSE(is_delayed("/a"));
    bench_free(b);
}

static void test_timers__a_short_lock_delay_does_not_wait_for_a_long_one(void)
{
    b = bench_new(1);
    (void)holder(1, "/a", 10000);
    (void)holder(2, "/b", SOON_MS);
    bench_run(b, EXPIRED_MS + SOON_MS);
    CU_ASSERT_TRUE(is_delayed("/a") && !is_delayed("/b"));
    bench_free(b);
}

static void campaign(const struct bench_session *s, const char *path)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

    op.path = (char *)path;
    op.handle = 1;
    op.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    op.wait = true;
    op.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &op;
    bench_write(b, s->stream, 1, &write);
}

/* The end of the first delay waits for the second holder's cached copy, until that one expires. */
static void test_timers__the_late_end_of_a_lock_delay_does_not_stop_the_timer_of_the_next(void)
{
    enum { DELAY_MS = 400, LATER_MS = 800 };

    b = bench_new(1);
    (void)holder(1, "/a", DELAY_MS);
    bench_run(b, LATER_MS);
    struct bench_session second = holder(2, "/a", DELAY_MS);

    bench_run(b, EXPIRED_MS - LATER_MS);
    struct bench_session waiter = bench_session(b, 3);

    campaign(&waiter, "/a");
    keeper_say(b, &second, 0, true, false);
    bench_run(b, SOON_MS);
    CU_ASSERT_EQUAL(keeper_get(b, &second, "/a").cached, 1);
    bench_run(b, LATER_MS);
    CU_ASSERT_TRUE(!exists(&second) && is_delayed("/a"));
    bench_run(b, DELAY_MS);
    CU_ASSERT_FALSE(is_delayed("/a"));
    bench_free(b);
}

static void test_timers__a_lock_delay_whose_end_found_no_room_can_be_replaced_by_the_next(void)
{
    enum { DELAY_MS = 1000, LATER_MS = 300 };

    b = bench_new_with(1, LEADER_LEASE_MS);
    (void)holder(1, "/a", DELAY_MS);
    (void)holder(2, "/b", 2 * DELAY_MS);
    bench_run(b, LATER_MS);
    (void)holder(3, "/a", DELAY_MS);
    bench_run(b, EXPIRED_MS - LATER_MS);
    struct bench_session flooder = bench_session(b, 4);

    b->disk_stuck = true;
    bench_run(b, LATER_MS); /* the second holder's expiry is proposed */
    fill_queue(&flooder);
    bench_run(b, DELAY_MS);
    bench_unstick(b);
    CU_ASSERT_TRUE(is_delayed("/a"));
    CU_ASSERT_EQUAL_FATAL(b->replica->service.delay_deadlines.count, 2); /* none that is freed */
    bench_run(b, DELAY_MS + LEASE_SLACK_MS);
    CU_ASSERT_FALSE(is_delayed("/a") || is_delayed("/b"));
    bench_free(b);
}

/* ---- sessions ---- */

static void test_timers__a_session_whose_expiry_found_no_room_can_still_be_renewed(void)
{
    b = bench_new_with(1, LEADER_LEASE_MS);
    struct bench_session s = bench_session(b, 1);

    fill_queue(&s);
    bench_run(b, EXPIRED_MS);
    CU_ASSERT_EQUAL(bench_beat(b, &s), ERR_OK);
    bench_free(b);
}

static void test_timers__a_keepalive_with_a_wrong_secret_renews_nothing_while_it_waits(void)
{
    b = bench_new(1);
    b->distrusts_clocks = true;
    bench_restart(b);
    struct bench_session s = bench_session(b, 1);

    s.secret[0] ^= 1;
    bench_run(b, TTL_MS / 2);
    CU_ASSERT_NOT_EQUAL(bench_beat(b, &s), ERR_OK);
    bench_run(b, EXPIRED_MS - TTL_MS / 2);
    CU_ASSERT_FALSE(exists(&s));
    bench_free(b);
}

static void force(const struct bench_session *admin, uint64_t seq, const char *path)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock op = COORD__V1__FORCE_UNLOCK__INIT;

    op.path = (char *)path;
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &op;
    bench_write(b, admin->stream, seq, &write);
}

static void release(const struct bench_session *s, uint64_t seq, const char *path)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release op = COORD__V1__RELEASE__INIT;

    op.path = (char *)path;
    op.handle = 2;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &op;
    bench_write(b, s->stream, seq, &write);
}

static void test_timers__a_release_that_comes_behind_the_expiry_disturbs_no_other_timer(void)
{
    b = bench_new_with(1, LEADER_LEASE_MS);
    struct bench_session late = holder(1, "/a", 0);

    bench_run(b, TTL_MS / 2);
    struct bench_session admin = bench_session(b, 2);

    force(&admin, 1, "/a");
    b->disk_stuck = true;
    bench_run(b, EXPIRED_MS - TTL_MS / 2);
    release(&late, 3, "/a");
    bench_unstick(b);
    CU_ASSERT_TRUE(!exists(&late) && exists(&admin));
    bench_run(b, TTL_MS / 2);
    CU_ASSERT_FALSE(exists(&admin));
    bench_free(b);
}

/* ---- kept locks ---- */

static void keep(const struct bench_session *s, const char *path, uint64_t keep_ms)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Keep op = COORD__V1__KEEP__INIT;

    op.path = (char *)path;
    op.handle = 2;
    op.keep_ms = keep_ms;
    write.op_case = COORD__V1__WRITE__OP_KEEP;
    write.keep = &op;
    bench_write(b, s->stream, 3, &write);
}

static size_t kept(void)
{
    return state_keeps_count(replica_state(b->replica));
}

static void test_timers__a_short_keep_that_is_applied_behind_a_later_end_ends_too(void)
{
    enum { KEEP_MS = 1000 };

    b = bench_new(1);
    struct bench_session first = holder(1, "/a", 0), second = holder(2, "/b", 0);

    keep(&first, "/a", KEEP_MS);
    bench_run(b, KEEP_MS - SOON_MS);
    b->disk_stuck = true;
    keep(&second, "/b", 1);
    bench_run(b, 2 * SOON_MS);
    bench_unstick(b);
    bench_run(b, SOON_MS);
    CU_ASSERT_EQUAL(keeper_hear(b, &second).status, ERR_OK);
    CU_ASSERT_EQUAL(kept(), 0);
    bench_free(b);
}

static void test_timers__rounding_to_milliseconds_does_not_end_a_kept_lock_early(void)
{
    enum { KEEP_MS = 1000, ALMOST_NS = 900 * 1000 };

    b = bench_new(1);
    struct bench_session first = holder(1, "/a", 0), second = holder(2, "/b", 0);

    b->now_ns += ALMOST_NS;
    keep(&first, "/a", KEEP_MS);
    bench_run(b, KEEP_MS - 1);
    b->now_ns += NS_PER_MS - ALMOST_NS;
    keep(&second, "/b", KEEP_MS); /* so the leader looks at its timers now */
    b->wake_at_ns = b->now_ns;
    bench_wake(b);
    CU_ASSERT_EQUAL(kept(), 2);
    bench_free(b);
}

static void test_timers__a_kept_lock_whose_end_found_no_room_ends_soon_after(void)
{
    enum { KEEP_MS = 200 };

    b = bench_new(1);
    struct bench_session s = holder(1, "/a", 0), flooder = bench_session(b, 2);

    keep(&s, "/a", KEEP_MS);
    fill_queue(&flooder);
    bench_run(b, KEEP_MS + SOON_MS);
    bench_unstick(b);
    bench_run(b, LEASE_SLACK_MS + SOON_MS);
    CU_ASSERT_EQUAL(kept(), 0);
    bench_free(b);
}

static void test_timers__the_leader_sleeps_again_after_the_last_kept_lock(void)
{
    b = bench_new(1);
    struct bench_session s = holder(1, "/a", 0);

    keep(&s, "/a", SOON_MS);
    bench_run(b, KEEP_READING_EVERY_MS + SOON_MS);
    CU_ASSERT_TRUE(b->wake_at_ns > b->now_ns);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_timers__a_second_lock_delay_gets_a_timer_of_its_own),
        TEST(test_timers__a_short_lock_delay_does_not_wait_for_a_long_one),
        TEST(test_timers__the_late_end_of_a_lock_delay_does_not_stop_the_timer_of_the_next),
        TEST(test_timers__a_lock_delay_whose_end_found_no_room_can_be_replaced_by_the_next),
        TEST(test_timers__a_session_whose_expiry_found_no_room_can_still_be_renewed),
        TEST(test_timers__a_keepalive_with_a_wrong_secret_renews_nothing_while_it_waits),
        TEST(test_timers__a_release_that_comes_behind_the_expiry_disturbs_no_other_timer),
        TEST(test_timers__a_short_keep_that_is_applied_behind_a_later_end_ends_too),
        TEST(test_timers__rounding_to_milliseconds_does_not_end_a_kept_lock_early),
        TEST(test_timers__a_kept_lock_whose_end_found_no_room_ends_soon_after),
        TEST(test_timers__the_leader_sleeps_again_after_the_last_kept_lock),
    };

    return run_suite("timers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
