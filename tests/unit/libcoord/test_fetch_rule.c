/* test_fetch_rule.c - which answers a client takes for a large value. */
#include "libcoord/base/units.h"
#include "libcoord/src/session/fetch_rule.h"
#include "tests/support/runner.h"

static const struct fetch_value wanted = {.generation = 20, .length = 100000};

static enum fetch_verdict judge(uint64_t generation, size_t length, uint64_t revision,
                                int64_t waited_ms)
{
    return fetch_judge(wanted, (struct fetch_value){generation, length}, revision,
                       ms_to_ns(waited_ms));
}

static void test_fetch_rule__only_the_named_generation_is_taken(void)
{
    CU_ASSERT_EQUAL(judge(20, wanted.length, 20, 0), FETCH_TAKE);
    CU_ASSERT_EQUAL(judge(20, wanted.length, 99, 10 * FETCH_BEHIND_MS), FETCH_TAKE);
    CU_ASSERT_EQUAL(judge(20, 0, 20, 0), FETCH_FROM_LEADER);
    CU_ASSERT_EQUAL(judge(21, wanted.length, 21, 0), FETCH_FROM_LEADER);
    CU_ASSERT_EQUAL(judge(0, 0, 21, 0), FETCH_FROM_LEADER);
    CU_ASSERT_NOT_EQUAL(judge(19, wanted.length, 19, 0), FETCH_TAKE);
}

static void test_fetch_rule__a_server_that_stays_behind_is_left_after_a_few_questions(void)
{
    int64_t waited_ms = 0;
    int questions_count = 1;
    for (; judge(19, 0, 19, waited_ms) == FETCH_AGAIN && questions_count < 100; questions_count++)
        waited_ms += fetch_pause_ms(ms_to_ns(waited_ms));
    CU_ASSERT(waited_ms >= FETCH_BEHIND_MS && waited_ms <= FETCH_BEHIND_MS * 3 / 2);
    CU_ASSERT(questions_count < 20);
}

static void test_fetch_rule__a_distant_client_fetches_only_a_single_value(void)
{
    CU_ASSERT_TRUE(fetch_is_worthwhile(8, ms_to_ns(1)));
    CU_ASSERT_FALSE(fetch_is_worthwhile(9, ms_to_ns(1)));
    CU_ASSERT_TRUE(fetch_is_worthwhile(1, ms_to_ns(100)));
    CU_ASSERT_FALSE(fetch_is_worthwhile(2, ms_to_ns(100)));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_fetch_rule__a_distant_client_fetches_only_a_single_value),
        TEST(test_fetch_rule__only_the_named_generation_is_taken),
        TEST(test_fetch_rule__a_server_that_stays_behind_is_left_after_a_few_questions),
    };
    return run_suite("fetch_rule", cases, sizeof cases / sizeof cases[0], argc, argv);
}
