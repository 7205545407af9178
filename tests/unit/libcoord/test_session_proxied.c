/* test_session_proxied.c - a session behind a load balancer, whose streams may end at different
 * servers. */
#include "libcoord/base/err.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { BEAT_MS = BENCH_TTL_MS / 3 };

static struct bench bench;
static struct bench *const b = &bench;

/* Until a KeepAlive that had no answer on the session's stream is sent on the other one. */
static void open_and_miss_a_beat(void)
{
    bench_init(b);
    b->proxied = true;
    bench_attach(b);
    CU_ASSERT(b->beat_inside);
    bench_clear(b);
    bench_wait_ms(b, BEAT_MS + CLIENT_SESSION_BEAT_RETRY_MS);
    CU_ASSERT_FALSE_FATAL(b->beat_inside);
}

static void test_session_proxied__a_deaf_stream_is_left_although_the_lease_is_renewed(void)
{
    open_and_miss_a_beat();
    bench_beat(b, ERR_OK);
    bench_wait_ms(b, CLIENT_SESSION_DEAF_MS);
    CU_ASSERT_EQUAL(b->connects_count, 1);
    CU_ASSERT_EQUAL(b->states_count, 0);
    bench_release(b);
}

static void test_session_proxied__a_stream_that_answers_echoes_is_kept(void)
{
    open_and_miss_a_beat();
    for (int ms = 0; ms < 5 * BENCH_TTL_MS; ms += 100) {
        if (b->beats_count > 0 && !b->beat_inside)
            bench_beat(b, ERR_OK);
        if (b->requests_count > 0)
            bench_answer(b, b->requests[0].seq, ERR_INVALID);
        CU_ASSERT_EQUAL_FATAL(b->connects_count + b->states_count + b->answers_count, 0);
        bench_clear(b);
        bench_wait_ms(b, 100);
    }
    bench_release(b);
}

static void test_session_proxied__a_redirect_on_the_other_stream_only_repeats_the_keepalive(void)
{
    open_and_miss_a_beat();
    bench_clear(b);
    bench_beat(b, ERR_NOT_LEADER);
    bench_wait_ms(b, CLIENT_SESSION_BACKOFF_MIN_MS);
    CU_ASSERT_EQUAL(b->connects_count + b->disconnects_count, 0);
    CU_ASSERT_EQUAL(b->beats_count, 1);
    bench_release(b);
}

static void test_session_proxied__a_stopped_server_costs_each_try_the_same_time(void)
{
    open_and_miss_a_beat();
    for (int tries = 0; tries < 5; tries++) {
        bench_clear(b);
        for (int ms = 0; b->connects_count == 0; ms += 50) {
            CU_ASSERT_FATAL(ms < 2 * CLIENT_SESSION_BEGIN_TIMEOUT_MS);
            bench_wait_ms(b, 50);
        }
        bench_up(b);
    }
    bench_release(b);
}

static void test_session_proxied__its_only_address_is_tried_again_after_silence(void)
{
    static const char *const balancer[] = {"a:1"};
    bench_init_with(b, (struct client_session_config){.ttl_ms = BENCH_TTL_MS,
                                                      .grace_ms = BENCH_GRACE_MS,
                                                      .seed = 1,
                                                      .endpoints = balancer,
                                                      .endpoints_count = 1});
    b->proxied = true;
    bench_attach(b);
    bench_clear(b);
    bench_wait_ms(b, BEAT_MS + CLIENT_SESSION_BEAT_TIMEOUT_MS + CLIENT_SESSION_BACKOFF_MAX_MS);
    CU_ASSERT_EQUAL_FATAL(b->connects_count, 1);
    bench_attach(b);
    bench_beating_ms(b, BENCH_TTL_MS);
    CU_ASSERT_EQUAL(b->states_count, 0);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_proxied__a_deaf_stream_is_left_although_the_lease_is_renewed),
        TEST(test_session_proxied__a_stream_that_answers_echoes_is_kept),
        TEST(test_session_proxied__a_redirect_on_the_other_stream_only_repeats_the_keepalive),
        TEST(test_session_proxied__a_stopped_server_costs_each_try_the_same_time),
        TEST(test_session_proxied__its_only_address_is_tried_again_after_silence),
    };
    return run_suite("session_proxied", cases, sizeof cases / sizeof cases[0], argc, argv);
}
