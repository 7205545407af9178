/* test_session_paused.c - a session whose application does not run for a while. What servers sent
 * meanwhile is read afterwards, and new calls may come before that. */
#include "libcoord/base/err.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { BEAT_MS = BENCH_TTL_MS / 3, LONGEST_MS = 5900 };

static struct bench bench;
static struct bench *const b = &bench;

/* Each round: a pause, perhaps a write, the answers to the round before, and the timer. */
static void live_with_pauses(int64_t pause_ms, bool writes)
{
    uint64_t unanswered = 0;
    bool owes_beat = false;
    bench_open(b);
    for (int round = 0; round < 30; round++) {
        uint64_t stamp = b->stamp, seq = unanswered;
        bench_pause_ms(b, pause_ms);
        CU_ASSERT_FATAL(bench_safe_ms(b) > 0);
        if (writes) {
            (void)bench_put(b, -1);
            CU_ASSERT_FATAL(b->requests_count > 0);
            unanswered = b->requests[b->requests_count - 1].seq;
        }
        if (owes_beat)
            bench_beat(b, ERR_OK);
        if (seq != 0)
            bench_answer(b, seq, ERR_OK);
        bench_resume(b);
        owes_beat = b->stamp != stamp;
    }
    CU_ASSERT_EQUAL(b->connects_count, 0);
    CU_ASSERT_EQUAL(b->states_count, 0);
    bench_release(b);
}

static void test_session_paused__pauses_below_half_of_the_lease_cost_nothing(void)
{
    for (int64_t ms = 100; ms <= LONGEST_MS; ms += 100) {
        live_with_pauses(ms, false);
        live_with_pauses(ms, true);
    }
}

static void test_session_paused__each_round_trip_of_an_attach_may_take_a_pause(void)
{
    bench_open(b);
    bench_redirect(b, b->address[0] == 'a' ? "b:1" : "a:1");
    bench_up(b);
    for (int i = 0; i < 3; i++) {
        bench_pause_ms(b, 2000);
        bench_resume(b);
    }
    CU_ASSERT_EQUAL(b->connects_count, 1);
    bench_release(b);
}

static void test_session_paused__a_silent_server_is_still_left(void)
{
    bench_open(b);
    bench_wait_ms(b, BEAT_MS);
    for (int i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL(b->connects_count, 0);
        bench_pause_ms(b, 2000);
        (void)bench_put(b, -1);
        bench_resume(b);
    }
    CU_ASSERT_EQUAL(b->connects_count, 1);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_paused__pauses_below_half_of_the_lease_cost_nothing),
        TEST(test_session_paused__each_round_trip_of_an_attach_may_take_a_pause),
        TEST(test_session_paused__a_silent_server_is_still_left),
    };
    return run_suite("session_paused", cases, sizeof cases / sizeof cases[0], argc, argv);
}
