/* test_session_hold.c - what a session does when the cell refuses for overload. */
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

static struct bench bench, *const b = &bench;

enum { FOREVER = -1, WINDOW_FIRST = 256, MANY = 1000 };

static void test_session_hold__a_refused_write_goes_out_again_a_moment_later(void)
{
    bench_open(b);
    uint64_t put = bench_put(b, FOREVER);
    bench_answer(b, 1, ERR_THROTTLED);
    CU_ASSERT_EQUAL(bench_status(b, put), -1);
    CU_ASSERT_EQUAL(b->requests_count, 1); /* not at once */
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 2);
    CU_ASSERT_EQUAL(b->requests[1].seq, 2); /* another may have been applied since */
    CU_ASSERT_EQUAL(b->requests[1].lowest, 2);
    bench_answer(b, 2, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, put), ERR_OK);
    bench_release(b);
}

static void test_session_hold__a_refused_read_goes_out_again_a_moment_later(void)
{
    bench_open(b);
    uint64_t get = bench_get(b, FOREVER);
    bench_answer(b, b->requests[0].seq, ERR_THROTTLED);
    CU_ASSERT_EQUAL(b->requests_count, 1);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 2);
    bench_answer(b, b->requests[1].seq, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, get), ERR_OK);
    bench_release(b);
}

/* Refused again and again, or not sent any more: certainly nothing came of it. */
static void test_session_hold__at_the_deadline_the_caller_hears_of_the_overload(void)
{
    bench_open(b);
    uint64_t put = bench_put(b, 1000), get = bench_get(b, 1000);
    int answered = 0;
    for (int ms = 0; ms < 1000; ms += 10) {
        for (; answered < b->requests_count; answered++)
            bench_answer(b, b->requests[answered].seq, ERR_THROTTLED);
        bench_beating_ms(b, 10);
    }
    CU_ASSERT_EQUAL(bench_status(b, put), ERR_THROTTLED);
    CU_ASSERT_EQUAL(bench_status(b, get), ERR_THROTTLED);
    CU_ASSERT(b->requests_count > 4);
    CU_ASSERT(b->requests_count <= 2 + 2 * 1000 / (CLIENT_SESSION_THROTTLED_MS / 2));
    bench_release(b);
}

/* An earlier sending may have been ordered, through a leader that knew more than the
 * one that refuses: it keeps its number. */
static void test_session_hold__a_resent_write_keeps_its_number(void)
{
    bench_open(b);
    uint64_t put = bench_put(b, FOREVER);
    bench_down(b);
    bench_attach(b);
    bench_clear(b);
    bench_answer(b, 1, ERR_THROTTLED);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 1);
    CU_ASSERT_EQUAL(b->requests[0].seq, 1);
    bench_answer(b, 1, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, put), ERR_OK);
    bench_release(b);
}

static void test_session_hold__what_lets_go_is_not_held_back(void)
{
    bench_open(b);
    bench_put(b, FOREVER);
    bench_answer(b, 1, ERR_THROTTLED);
    bench_put(b, FOREVER);
    CU_ASSERT_EQUAL(b->requests_count, 1);
    bench_release_lock(b, FOREVER);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 2);
    CU_ASSERT_EQUAL(b->requests[1].write, COORD__V1__WRITE__OP_RELEASE);
    bench_close(b, FOREVER);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 3);
    CU_ASSERT_EQUAL(b->requests[2].write, COORD__V1__WRITE__OP_END_SESSION);
    bench_release(b);
}

static uint64_t put_in_order(int64_t deadline_ms)
{
    b->in_order = true;
    uint64_t token = bench_put(b, deadline_ms);
    b->in_order = false;
    return token;
}

/* What its caller did after it may have been applied by then. */
static void test_session_hold__a_write_whose_caller_went_on_is_not_sent_again(void)
{
    bench_open(b);
    uint64_t first = put_in_order(FOREVER), second = put_in_order(FOREVER);
    bench_answer(b, 1, ERR_THROTTLED);
    CU_ASSERT_EQUAL(bench_status(b, first), ERR_THROTTLED);
    uint64_t third = put_in_order(1000); /* held back, and the Release behind it */
    bench_release_lock(b, FOREVER);
    CU_ASSERT_EQUAL(b->requests_count, 2);
    bench_answer(b, 2, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, second), ERR_OK);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    CU_ASSERT_EQUAL_FATAL(b->requests_count, 4);
    CU_ASSERT_EQUAL(b->requests[2].write, COORD__V1__WRITE__OP_PUT);
    CU_ASSERT_EQUAL(b->requests[3].write, COORD__V1__WRITE__OP_RELEASE);
    bench_answer(b, 3, ERR_OK);
    CU_ASSERT_EQUAL(bench_status(b, third), ERR_OK);
    bench_release(b);
}

/* How many go out when all that was sent so far is answered. */
static int next_wave(int *answered, enum err status)
{
    int sent = b->requests_count;
    while (*answered < sent)
        bench_answer(b, b->requests[(*answered)++].seq, status);
    bench_beating_ms(b, CLIENT_SESSION_THROTTLED_MS);
    return b->requests_count - sent;
}

static void test_session_hold__refusals_halve_what_is_under_way_and_answers_let_it_grow(void)
{
    int answered = 0;
    bench_open(b);
    for (int i = 0; i < MANY; i++)
        bench_put(b, FOREVER);
    CU_ASSERT_EQUAL(b->requests_count, WINDOW_FIRST);
    CU_ASSERT_EQUAL(next_wave(&answered, ERR_THROTTLED), WINDOW_FIRST / 2);
    CU_ASSERT_EQUAL(next_wave(&answered, ERR_THROTTLED), WINDOW_FIRST / 4);
    int sent = b->requests_count;
    CU_ASSERT(next_wave(&answered, ERR_OK) > WINDOW_FIRST / 4);
    CU_ASSERT(b->requests_count - answered > WINDOW_FIRST / 4);
    CU_ASSERT(b->requests_count - answered < WINDOW_FIRST / 2);
    CU_ASSERT(b->requests_count > sent);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_hold__a_refused_write_goes_out_again_a_moment_later),
        TEST(test_session_hold__a_refused_read_goes_out_again_a_moment_later),
        TEST(test_session_hold__at_the_deadline_the_caller_hears_of_the_overload),
        TEST(test_session_hold__a_resent_write_keeps_its_number),
        TEST(test_session_hold__what_lets_go_is_not_held_back),
        TEST(test_session_hold__a_write_whose_caller_went_on_is_not_sent_again),
        TEST(test_session_hold__refusals_halve_what_is_under_way_and_answers_let_it_grow),
    };
    return run_suite("session_hold", cases, sizeof cases / sizeof cases[0], argc, argv);
}
