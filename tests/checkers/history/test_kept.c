/* test_kept.c - histories with kept locks. KEPT promises the lock until 1000030. */
#include "tests/checkers/history/lab.h"
#include "tests/support/runner.h"

#define MADE       "1 1-2 put /l value=one makes=1 -> OK revision=5 instance=5 content=5"
#define GRANTED    "1 10-20 acquire /l exclusive=1 session=7 -> OK revision=10 grant=10"
#define GRANT      " /l generation=10 exclusive=1"
#define KEPT       MADE, GRANTED, "1 30-40 keep" GRANT " keep-ms=1 session=7 -> OK revision=10 kept=10"
#define NEXT(span) "2 " span " acquire /l exclusive=1 -> OK revision=14 grant=14"

static void test_kept__the_lock_outlives_its_session_and_ends_in_time(void)
{
    LAB_IS(0, KEPT, "1 50-60 close - session=7 -> OK", "3 70-80 check" GRANT " -> OK revision=11",
           NEXT("90-1000030"));
}

static void test_kept__finds_a_lock_that_ends_early(void)
{
    LAB_IS(LAB_KEPT, KEPT, NEXT("90-1000029"));
    LAB_IS(LAB_KEPT, KEPT, "3 50-60 kill - session=7 -> OK", NEXT("90-100"));
    LAB_IS(LAB_KEPT, KEPT, "3 70-80 check" GRANT " -> STALE_SEQUENCER revision=11");
    LAB_IS(LAB_KEPT, KEPT, "3 70-80 release-kept" GRANT " -> STALE_SEQUENCER revision=11");
}

static void test_kept__a_release_a_force_or_a_kill_ends_it(void)
{
    LAB_IS(0, KEPT, "3 50-60 release-kept" GRANT " -> OK revision=11", NEXT("90-100"));
    LAB_IS(0, KEPT, "3 5 force /l", NEXT("90-100"));
    LAB_IS(0, KEPT, "3 50-60 kill - session=8 -> OK", NEXT("90-100"));
    LAB_IS(LAB_KEPT, KEPT, "3 5-6 force /l -> OK revision=5", NEXT("90-100"));
    LAB_IS(LAB_KEPT, KEPT, "3 50-60 release-kept" GRANT " -> PERMISSION", NEXT("90-100"));
}

static void test_kept__a_renewal_moves_the_end_either_way(void)
{
#define RENEWED(span, ms) \
    "3 " span " keep" GRANT " renews=1 keep-ms=" #ms " -> OK revision=10 kept=10"
    LAB_IS(LAB_KEPT, KEPT, RENEWED("50-60", 5), NEXT("90-3000000"));
    LAB_IS(0, KEPT, RENEWED("50-60", 5), RENEWED("70-80", 2), NEXT("90-3000000"));
}

static void test_kept__finds_a_lock_that_counts_after_its_end(void)
{
    LAB_IS(LAB_KEPT, KEPT, "3 50-60 release-kept" GRANT " -> OK revision=11",
           "3 70-80 check" GRANT " -> OK revision=11");
    LAB_IS(LAB_LOCKS | LAB_KEPT, KEPT, NEXT("90-2000000"),
           "3 3000000-3000010 keep" GRANT " renews=1 -> OK revision=14 kept=10");
}

static void test_kept__a_shared_lock_gets_a_generation_of_its_own(void)
{
#define SHARED                                             \
    MADE, "1 10-20 acquire /l -> OK revision=10 grant=10", \
        "1 30-40 keep /l generation=10 keep-ms=1 -> OK revision=11 kept=11"
    LAB_IS(0, SHARED, "3 50-60 check /l generation=10 -> STALE_SEQUENCER revision=11",
           "3 50-60 check /l generation=11 -> OK revision=11",
           "2 70-80 acquire /l -> OK revision=12 grant=12");
    LAB_IS(LAB_KEPT, SHARED, NEXT("90-100"));
}

static void test_kept__a_force_gives_one_event_for_each_kept_holder(void)
{
#define TWO_KEPT                                                   \
    SHARED, "2 50-60 acquire /l -> OK revision=12 grant=12",       \
        "2 70-80 keep /l generation=12 -> OK revision=13 kept=13", \
        "3 82-83 watch /l watch=1 watches=18 -> OK revision=13"
#define FORCED "3 90-99 force /l -> OK revision=14"
#define HELD   "event 95 3 1 lock-held /l 14"
    LAB_IS(0, TWO_KEPT, FORCED, HELD, HELD);
    LAB_IS(LAB_WATCHES, TWO_KEPT, FORCED, HELD, HELD, HELD);
    LAB_IS(LAB_WATCHES, TWO_KEPT, HELD, HELD);
}

static const struct test_case cases[] = {
    TEST(test_kept__the_lock_outlives_its_session_and_ends_in_time),
    TEST(test_kept__finds_a_lock_that_ends_early),
    TEST(test_kept__a_release_a_force_or_a_kill_ends_it),
    TEST(test_kept__a_renewal_moves_the_end_either_way),
    TEST(test_kept__finds_a_lock_that_counts_after_its_end),
    TEST(test_kept__a_shared_lock_gets_a_generation_of_its_own),
    TEST(test_kept__a_force_gives_one_event_for_each_kept_holder),
};

int main(int argc, char **argv)
{
    return run_suite("kept", cases, sizeof cases / sizeof *cases, argc, argv);
}
