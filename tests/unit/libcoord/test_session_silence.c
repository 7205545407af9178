/* test_session_silence.c - how long a session waits for a silent server or jury, and what it sends
 * meanwhile. */
#include "libcoord/base/err.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum {
    BEAT_MS = BENCH_TTL_MS / 3,
    JURY_MS = BENCH_TTL_MS / CLIENT_SESSION_BEGIN_TIMEOUT_PART, /* for a jury's answer */
    PAUSE_MS = 2000,                                            /* longer than a server gets */
    STEP_MS = 10,
};

static struct bench bench;
static struct bench *const b = &bench;

static bool has_left(void)
{
    return b->connects_count + b->disconnects_count > 0;
}

/* Returns how long the session stays with a link on which nothing comes. */
static int patience_ms(void)
{
    int ms = 0;

    bench_clear(b);
    for (; !has_left(); ms += STEP_MS) {
        CU_ASSERT_FATAL(ms < BENCH_GRACE_MS);
        bench_wait_ms(b, STEP_MS);
    }
    return ms;
}

/* The link breaks, and the next one comes up. */
static void relink(void)
{
    uint64_t old = b->link;

    bench_down(b);
    while (b->link == old)
        bench_wait_ms(b, 1);
    bench_up(b);
    bench_clear(b);
}

static void attach_after(int64_t ms)
{
    bench_wait_ms(b, ms);
    CU_ASSERT_FALSE_FATAL(has_left());
    bench_begun(b, ERR_OK);
    bench_beat(b, ERR_OK);
}

static void await_keepalive(void)
{
    bench_clear(b);
    for (int ms = 0; b->beats_count == 0; ms++) {
        CU_ASSERT_FATAL(ms <= BEAT_MS);
        bench_wait_ms(b, 1);
    }
}

static void pause_for(int64_t ms)
{
    bench_pause_ms(b, ms);
    bench_resume(b);
}

/* ---- a server ---- */

static void test_session_silence__a_slow_attach_gives_the_next_server_no_more_time(void)
{
    bench_open(b);
    relink();
    attach_after(CLIENT_SESSION_BEGIN_TIMEOUT_MS - STEP_MS);
    relink();
    CU_ASSERT_EQUAL(patience_ms(), CLIENT_SESSION_BEGIN_TIMEOUT_MS);
    bench_release(b);
}

static void test_session_silence__each_keepalive_may_take_a_pause_of_the_client(void)
{
    bench_open(b);
    for (int i = 0; i < 3; i++) {
        await_keepalive();
        pause_for(PAUSE_MS);
        CU_ASSERT_FALSE(has_left());
        bench_beat(b, ERR_OK);
    }
    bench_release(b);
}

static void test_session_silence__each_link_may_take_pauses_of_the_client(void)
{
    bench_open(b);
    for (int links = 0; links < 2; links++) {
        relink();
        for (int i = 0; i < 3; i++)
            pause_for(PAUSE_MS);
        CU_ASSERT_FALSE(has_left());
    }
    bench_release(b);
}

static void test_session_silence__a_harmless_pause_leaves_the_allowance_for_a_long_one(void)
{
    bench_open(b);
    await_keepalive();
    pause_for(CLIENT_SESSION_BEAT_RETRY_MS + 2 * CLIENT_SESSION_LATE_MS);
    pause_for(PAUSE_MS);
    CU_ASSERT_FALSE(has_left());
    bench_release(b);
}

static void test_session_silence__a_timer_that_is_slightly_late_excuses_no_server(void)
{
    bench_open(b);
    await_keepalive();
    bench_wait_ms(b, CLIENT_SESSION_BEAT_TIMEOUT_MS - STEP_MS);
    pause_for(CLIENT_SESSION_LATE_MS / 2);
    CU_ASSERT_TRUE(has_left());
    bench_release(b);
}

static void test_session_silence__a_late_second_answer_causes_no_keepalive(void)
{
    bench_open(b);
    bench_wait_ms(b, BEAT_MS / 2);
    bench_beat(b, ERR_OK);
    bench_wait_ms(b, STEP_MS);
    CU_ASSERT_EQUAL(b->beats_count, 0);
    bench_release(b);
}

/* A proxy may pass the other stream to any server. */
static void test_session_silence__behind_a_proxy_keepalives_return_to_the_own_stream(void)
{
    bench_init(b);
    b->proxied = true;
    bench_attach(b);
    await_keepalive();
    await_keepalive();
    CU_ASSERT_FALSE(b->beat_inside);
    bench_beat(b, ERR_OK);
    bench_answer(b, b->requests[0].seq, ERR_INVALID); /* the echo */
    await_keepalive();
    CU_ASSERT_TRUE(b->beat_inside);
    bench_release(b);
}

static void test_session_silence__news_of_a_known_term_or_of_the_same_server_keep_the_link(void)
{
    enum { TERM = 5 };

    bench_init_with(b, (struct client_session_config){.term = TERM});
    bench_clear(b);
    bench_news(b, TERM, b->address[0] == 'a' ? "b:1" : "a:1");
    bench_news(b, TERM + 1, b->address);
    CU_ASSERT_FALSE(has_left());
    bench_release(b);
}

/* ---- a jury ---- */

static void open_with_jury(void)
{
    bench_init(b);
    b->of_jury = true;
    b->sessions_count = 10000; /* a jury's sessions do not queue at a new leader */
    bench_attach(b);
    bench_clear(b);
}

static void test_session_silence__a_jury_gets_a_keepalive_twice_before_it_is_left(void)
{
    open_with_jury();
    bench_wait_ms(b, BEAT_MS - STEP_MS);
    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_TIME});
    CU_ASSERT_EQUAL(b->beats_count, 0);
    bench_wait_ms(b, JURY_MS);
    CU_ASSERT_EQUAL(b->beats_count, 2);
    CU_ASSERT_FALSE(has_left());
    bench_wait_ms(b, STEP_MS);
    CU_ASSERT_TRUE(has_left());
    bench_release(b);
}

static void test_session_silence__a_quick_jury_gets_no_extra_time_for_an_attach(void)
{
    open_with_jury();
    relink();
    CU_ASSERT_EQUAL(patience_ms(), CLIENT_SESSION_BEGIN_TIMEOUT_MS + JURY_MS);
    bench_release(b);
}

static void test_session_silence__a_slow_jury_gets_more_time_for_an_attach_up_to_a_bound(void)
{
    open_with_jury();
    relink();
    attach_after(JURY_MS);
    relink();
    attach_after(CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS);
    relink();
    CU_ASSERT_EQUAL(patience_ms(), CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS + JURY_MS);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_silence__a_slow_attach_gives_the_next_server_no_more_time),
        TEST(test_session_silence__each_keepalive_may_take_a_pause_of_the_client),
        TEST(test_session_silence__each_link_may_take_pauses_of_the_client),
        TEST(test_session_silence__a_harmless_pause_leaves_the_allowance_for_a_long_one),
        TEST(test_session_silence__a_timer_that_is_slightly_late_excuses_no_server),
        TEST(test_session_silence__a_late_second_answer_causes_no_keepalive),
        TEST(test_session_silence__behind_a_proxy_keepalives_return_to_the_own_stream),
        TEST(test_session_silence__news_of_a_known_term_or_of_the_same_server_keep_the_link),
        TEST(test_session_silence__a_jury_gets_a_keepalive_twice_before_it_is_left),
        TEST(test_session_silence__a_quick_jury_gets_no_extra_time_for_an_attach),
        TEST(test_session_silence__a_slow_jury_gets_more_time_for_an_attach_up_to_a_bound),
    };

    return run_suite("session_silence", cases, sizeof cases / sizeof cases[0], argc, argv);
}
