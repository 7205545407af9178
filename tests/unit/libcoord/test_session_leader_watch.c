/* test_session_leader_watch.c - when a session asks for the next leader, and when it follows. */
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { TERM = 7 };

static struct bench bench;
static struct bench *const b = &bench;

static void open_in(uint64_t term)
{
    bench_init(b);
    b->term = term;
    bench_attach(b);
    bench_clear(b);
}

static void expect_leader_watch_after_silence(void)
{
    bench_wait_ms(b, CLIENT_SESSION_LOOKOUT_MS - 1);
    CU_ASSERT_FALSE(b->out.looks_out);
    bench_wait_ms(b, 1);
    CU_ASSERT_TRUE(b->out.looks_out);
}

static void test_session_leader_watch__a_call_looks_out_until_it_is_answered(void)
{
    uint64_t (*const calls[])(struct bench *, int64_t) = {bench_put, bench_get, bench_acquire};
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        open_in(TERM);
        bench_beating_ms(b, BENCH_TTL_MS / 2);
        CU_ASSERT_FALSE(b->out.looks_out); /* idle */
        (void)calls[i](b, -1);
        expect_leader_watch_after_silence();
        CU_ASSERT_EQUAL(b->connects_count, 0);
        bench_answer(b, b->requests[0].seq, ERR_NO_NODE);
        CU_ASSERT_FALSE(b->out.looks_out);
        bench_release(b);
    }
}

static void test_session_leader_watch__a_watch_looks_out_and_wakes_only_for_keepalives(void)
{
    open_in(TERM);
    (void)bench_watch(b, 1, -1);
    bench_answer(b, b->requests[0].seq, ERR_OK);
    expect_leader_watch_after_silence();
    bench_event(b, 1, 1000);
    CU_ASSERT_TRUE(b->out.looks_out);
    CU_ASSERT(b->wake_at_ns - b->now_ns > ms_to_ns(BENCH_TTL_MS / 4));
    bench_unwatch(b, 1);
    CU_ASSERT_FALSE(b->out.looks_out);
    bench_release(b);
}

static void test_session_leader_watch__only_a_later_term_moves_it_and_renews_nothing(void)
{
    open_in(TERM);
    (void)bench_put(b, -1);
    uint64_t seq = b->requests[0].seq;
    expect_leader_watch_after_silence();
    int64_t safe_ms = bench_safe_ms(b);
    bench_news(b, TERM, "d:1");
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_news(b, ++b->term, "d:1");
    CU_ASSERT_STRING_EQUAL(b->address, "d:1");
    CU_ASSERT_EQUAL(bench_safe_ms(b), safe_ms);
    bench_clear(b);
    bench_attach(b);
    CU_ASSERT_PTR_NOT_NULL(bench_sent(b, seq));
    bench_release(b);
}

static void
test_session_leader_watch__an_open_stays_with_a_slow_leader_and_leaves_a_replaced_one(void)
{
    bench_init(b);
    bench_up(b);
    bench_clear(b);
    expect_leader_watch_after_silence();
    bench_news(b, TERM, b->address);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_news(b, TERM + 1, "d:1");
    CU_ASSERT_STRING_EQUAL(b->address, "d:1");
    bench_release(b);
}

static void test_session_leader_watch__a_leader_that_names_no_term_is_not_left(void)
{
    open_in(0);
    (void)bench_put(b, -1);
    bench_wait_ms(b, CLIENT_SESSION_LOOKOUT_MS);
    bench_news(b, TERM, "d:1");
    CU_ASSERT_FALSE(b->out.looks_out);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_leader_watch__a_call_looks_out_until_it_is_answered),
        TEST(test_session_leader_watch__a_watch_looks_out_and_wakes_only_for_keepalives),
        TEST(test_session_leader_watch__only_a_later_term_moves_it_and_renews_nothing),
        TEST(test_session_leader_watch__an_open_stays_with_a_slow_leader_and_leaves_a_replaced_one),
        TEST(test_session_leader_watch__a_leader_that_names_no_term_is_not_left),
    };
    return run_suite("session leader watch", cases, sizeof cases / sizeof cases[0], argc, argv);
}
