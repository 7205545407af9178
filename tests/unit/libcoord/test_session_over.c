/* test_session_over.c - what a session says at its end, and that it does nothing afterwards. */
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

static struct bench bench, *const b = &bench;

static void test_session_over__a_refused_open_passes_on_the_answer_that_names_the_limit(void)
{
    int told_count = 0;

    bench_init(b);
    bench_wait_ms(b, 0);
    bench_up(b);
    bench_begun(b, ERR_QUOTA);
    for (uint32_t i = 0; i < b->out.count; i++) {
        const struct client_effect *e = &b->out.list[i];

        told_count += e->kind == CLIENT_EFFECT_STATE && e->state == CLIENT_SESSION_FAILED &&
                      e->answer != NULL && e->answer->status == COORD__V1__STATUS__QUOTA;
    }
    CU_ASSERT_EQUAL(told_count, 1);
    bench_release(b);
}

static void test_session_over__an_expired_session_takes_no_better_way_to_its_server(void)
{
    bench_open(b);
    bench_beat(b, ERR_EXPIRED);
    bench_again(b, "a:1");
    CU_ASSERT_EQUAL(b->connects_count, 0);
    bench_release(b);
}

static void test_session_over__an_expired_session_of_a_jury_asks_for_no_wake_up(void)
{
    bench_init(b);
    b->of_jury = true;
    bench_wait_ms(b, 0);
    bench_up(b);
    bench_begun(b, ERR_OK);
    bench_beat(b, ERR_EXPIRED);
    CU_ASSERT_EQUAL(client_session_state(b->session), CLIENT_SESSION_EXPIRED);
    CU_ASSERT_EQUAL(b->wake_at_ns, NEVER_NS);
    bench_release(b);
}

/* Its stream stays open until its EndSession is answered. */
static void test_session_over__a_killed_session_reports_no_revocation_after_its_expiry(void)
{
    bench_open(b);
    bench_beat(b, ERR_CANCELLED);
    bench_revoke(b, 7);
    CU_ASSERT_EQUAL(b->revoked_count, 0);
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_over__a_refused_open_passes_on_the_answer_that_names_the_limit),
        TEST(test_session_over__an_expired_session_takes_no_better_way_to_its_server),
        TEST(test_session_over__an_expired_session_of_a_jury_asks_for_no_wake_up),
        TEST(test_session_over__a_killed_session_reports_no_revocation_after_its_expiry),
    };

    return run_suite("session_over", cases, sizeof cases / sizeof cases[0], argc, argv);
}
