/* test_session_alone.c - a session that is alone on its connection: its KeepAlives go on
 * its own stream, as long as they are answered there. */
#include "libcoord/base/err.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

enum { BEAT_MS = BENCH_TTL_MS / 3, BELIEF_MS = 11880, SHORT_TTL_MS = 2000 };

static struct bench bench;
static struct bench *const b = &bench;

static void open_alone(uint32_t ttl_ms)
{
    bench_init_with(
        b, (struct client_session_config){.ttl_ms = ttl_ms, .grace_ms = BENCH_GRACE_MS, .seed = 1});
    b->ttl_ms = ttl_ms;
    b->alone = true;
    bench_attach(b);
    CU_ASSERT_EQUAL_FATAL(client_session_state(b->session), CLIENT_SESSION_SAFE);
    CU_ASSERT_EQUAL_FATAL(b->beats_inside_count, 1);
    bench_clear(b);
}

static void test_session_alone__its_beats_go_on_its_stream_and_renew_its_lease(void)
{
    open_alone(BENCH_TTL_MS);
    bench_wait_ms(b, BEAT_MS);
    CU_ASSERT_EQUAL(b->beats_inside_count, 1);
    bench_wait_ms(b, 100);
    bench_beat(b, ERR_OK); /* was sent 100 ms ago */
    CU_ASSERT_EQUAL(bench_safe_ms(b), BELIEF_MS - 100);
    bench_beating_ms(b, 10 * BENCH_TTL_MS);
    CU_ASSERT(b->beats_count > 29);
    CU_ASSERT_EQUAL(b->beats_inside_count, b->beats_count);
    CU_ASSERT_EQUAL(b->states_count, 0);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_release(b);
}

static void test_session_alone__a_beat_and_calls_are_one_message(void)
{
    open_alone(BENCH_TTL_MS);
    uint64_t call = bench_put(b, -1);
    bench_down(b);
    bench_wait_ms(b, CLIENT_SESSION_BACKOFF_MAX_MS);
    bench_up(b);
    bench_clear(b);
    bench_begun(b, ERR_OK);
    CU_ASSERT_EQUAL(b->sends_count, 1);
    CU_ASSERT_EQUAL(b->beats_inside_count, 1);
    CU_ASSERT_EQUAL(b->requests_count, 1);
    bench_answer(b, b->requests[0].seq, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, call), ERR_OK);
    bench_release(b);
}

static void test_session_alone__a_beat_sent_again_and_all_later_ones_have_a_stream_of_theirs(void)
{
    open_alone(BENCH_TTL_MS);
    bench_wait_ms(b, BEAT_MS + CLIENT_SESSION_BEAT_RETRY_MS);
    CU_ASSERT_EQUAL(b->beats_count, 2);
    CU_ASSERT_EQUAL(b->beats_inside_count, 1);
    bench_beat(b, ERR_OK);
    bench_beating_ms(b, 2 * BENCH_TTL_MS);
    CU_ASSERT(b->beats_count > 6);
    CU_ASSERT_EQUAL(b->beats_inside_count, 1);
    CU_ASSERT_EQUAL(b->connects_count, 0);

    bench_down(b); /* the next stream is another chance */
    bench_attach(b);
    CU_ASSERT_EQUAL(b->beats_inside_count, 2);
    bench_release(b);
}

/* An old one, or one that trusts no clock: each try costs a moment of the lease. */
static void test_session_alone__servers_that_answer_none_there_are_asked_there_twice(void)
{
    open_alone(BENCH_TTL_MS);
    for (int i = 0; i < 5; i++) {
        bench_down(b);
        bench_up(b);
        bench_begun(b, ERR_OK);
        if (b->beat_inside)
            bench_wait_ms(b, CLIENT_SESSION_BEAT_RETRY_MS);
        CU_ASSERT_FALSE(b->beat_inside);
        bench_beat(b, ERR_OK);
        bench_beating_ms(b, BENCH_TTL_MS);
    }
    CU_ASSERT_EQUAL(b->beats_inside_count, 2);
    CU_ASSERT_EQUAL(b->states_count, 0);
    bench_release(b);
}

static void test_session_alone__with_a_short_lease_the_other_stream_is_tried_in_time(void)
{
    open_alone(SHORT_TTL_MS);
    bench_wait_ms(b, SHORT_TTL_MS / 3 + SHORT_TTL_MS / 6 - 1);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    CU_ASSERT_EQUAL(b->beats_count, 2);
    CU_ASSERT_FALSE(b->beat_inside);
    bench_beat(b, ERR_OK);
    bench_beating_ms(b, 10 * SHORT_TTL_MS);
    CU_ASSERT_EQUAL(b->connects_count, 0);
    CU_ASSERT_EQUAL(b->states_count, 0);
    bench_release(b);
}

static void answer(uint64_t session, uint64_t stamp, enum err status)
{
    Coord__V1__BeatAnswer a = COORD__V1__BEAT_ANSWER__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *items[] = {&item};
    a.session = session;
    a.stamp = stamp;
    a.status = (Coord__V1__Status)status;
    item.kind_case = COORD__V1__ITEM__KIND_BEAT;
    item.beat = &a;
    bench_reply(b, items, 1);
}

static void test_session_alone__answers_to_nothing_that_it_sent_are_nothing(void)
{
    open_alone(BENCH_TTL_MS);
    bench_wait_ms(b, BEAT_MS);
    int64_t safe_ms = bench_safe_ms(b);
    answer(BENCH_SESSION, b->stamp + 1, ERR_OK);
    answer(BENCH_SESSION + 1, b->stamp, ERR_OK);
    answer(BENCH_SESSION + 1, b->stamp, ERR_EXPIRED);
    CU_ASSERT_EQUAL(bench_safe_ms(b), safe_ms);
    CU_ASSERT_EQUAL(b->states_count, 0);
    bench_beat(b, ERR_EXPIRED);
    CU_ASSERT_EQUAL(b->states_count, 1);
    CU_ASSERT_EQUAL(b->states[0], CLIENT_SESSION_EXPIRED);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_alone__its_beats_go_on_its_stream_and_renew_its_lease),
        TEST(test_session_alone__a_beat_and_calls_are_one_message),
        TEST(test_session_alone__a_beat_sent_again_and_all_later_ones_have_a_stream_of_theirs),
        TEST(test_session_alone__servers_that_answer_none_there_are_asked_there_twice),
        TEST(test_session_alone__with_a_short_lease_the_other_stream_is_tried_in_time),
        TEST(test_session_alone__answers_to_nothing_that_it_sent_are_nothing),
    };
    return run_suite("session_alone", cases, sizeof cases / sizeof cases[0], argc, argv);
}
