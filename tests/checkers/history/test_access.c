/* test_access.c - histories with access lists. In a list, %3d is = and %20 is a space. */
#include "tests/checkers/history/lab.h"
#include "tests/support/runner.h"

#define MADE "1 1-2 put /d/a value=one makes=1 -> OK revision=5 instance=5 content=5"
#define LIST(path, list, revision) \
    "9 10-11 set-list " path " principal=member:1 list=" list " -> OK revision=" #revision
#define READS     LIST("/d", "ann%3dread", 6)
#define GET(who)  "2 20-21 get /d/a principal=" who
#define SHOWN     " -> OK revision=8 value=one instance=5 content=5"
#define DENIED    " -> PERMISSION revision=8"
#define ANN_WATCH "2 3-4 watch /d/a principal=ann watch=1 watches=17 -> OK revision=5"

static void test_access__answers_that_follow_the_list_are_fine(void)
{
    LAB_IS(0, MADE, READS, GET("ann") SHOWN, GET("bob") DENIED, GET("member:2") SHOWN,
           "2 30-31 put /d/a value=two principal=ann" DENIED,
           "2 30-31 check /d/a generation=3 principal=bob -> STALE_SEQUENCER revision=8",
           "2 30-31 get /dd principal=bob -> NO_NODE revision=8");
}

static void test_access__finds_an_answer_without_the_right(void)
{
    LAB_IS(LAB_ACCESS, MADE, READS, GET("bob") SHOWN);
    LAB_IS(LAB_ACCESS, MADE, READS, "2 20-21 get /d/none principal=bob -> NO_NODE revision=8");
    LAB_IS(LAB_ACCESS, MADE, READS, "2 20-21 put /d/a value=two principal=ann -> OK revision=8");
    LAB_IS(LAB_ACCESS, MADE, READS, "2 20-21 acquire /d/a principal=ann -> OK revision=8 grant=8");
    LAB_IS(
        LAB_ACCESS, MADE, READS,
        "2 20-21 transaction - principal=ann part=exists,/d/a part=delete,/d/a -> OK revision=8");
}

static void test_access__finds_a_denial_without_a_cause(void)
{
    LAB_IS(LAB_ACCESS, MADE, GET("ann") DENIED);
    LAB_IS(LAB_ACCESS, MADE, READS, GET("ann") DENIED);
    LAB_IS(LAB_ACCESS, MADE, READS, "9 12-13 set-list /d principal=member:1 -> OK revision=7",
           GET("bob") DENIED);
}

static void test_access__the_nearest_list_and_the_most_exact_entry_decide(void)
{
    LAB_IS(0, MADE, READS, LIST("/d/a", "a*%3dread%20an*%3dnone%20anna%3dread%20known%3dread", 7),
           GET("al") SHOWN, GET("ann") DENIED, GET("anna") SHOWN, GET("bob") SHOWN,
           GET("anonymous") DENIED);
    LAB_IS(0, MADE, LIST("/d", "a*%3dread", 6), GET("anonymous") DENIED);
    LAB_IS(LAB_ACCESS, MADE, READS, LIST("/d/a", "bob%3dread", 7), GET("ann") SHOWN);
    LAB_IS(LAB_ACCESS, MADE, LIST("/", "ann%3dadmin", 6), LIST("/d", "bob%3dread", 7),
           GET("ann") DENIED);
}

static void test_access__a_new_list_does_not_allow_itself(void)
{
    LAB_IS(LAB_ACCESS, "2 1-2 set-list /d principal=ann list=ann%3dadmin -> OK revision=6");
    LAB_IS(0, LIST("/d", "ann%3dadmin", 6),
           "2 20-21 set-list /d principal=ann list=bob%3dadmin -> OK revision=7");
}

static void test_access__a_list_of_unknown_outcome_counts_both_ways_once_it_is_invoked(void)
{
    LAB_IS(0, MADE, "9 10 set-list /d list=ann%3dread", GET("bob") SHOWN, GET("bob") DENIED);
    LAB_IS(LAB_ACCESS, MADE, "9 50 set-list /d list=ann%3dread", GET("bob") DENIED);
}

static void test_access__a_waiter_keeps_its_place_without_the_right(void)
{
    LAB_IS(0, MADE, READS, "2 5-21 acquire /d/a principal=bob -> OK revision=8 grant=8");
}

static void test_access__events_go_to_readers_and_to_nobody_else(void)
{
#define CHANGED "1 20-21 put /d/a value=two -> OK revision=8 instance=5 content=8"
    LAB_IS(LAB_ACCESS, MADE, ANN_WATCH, LIST("/d", "bob%3dread", 6), CHANGED,
           "event 22 2 1 content /d/a 8");
    LAB_IS(0, MADE, ANN_WATCH, LIST("/d", "bob%3dread", 6), CHANGED, "event 22 2 1 told - 8");
    LAB_IS(LAB_WATCHES, MADE, ANN_WATCH, READS, CHANGED, "event 22 2 1 told - 8");
}

static void test_access__a_resignation_without_write_leaves_the_value(void)
{
#define ELECTED "2 3-4 acquire /d/a exclusive=1 value=me -> OK revision=6 grant=6"
#define RESIGNS "2 20-21 release /d/a generation=6 clears=1 principal=ann -> OK revision=8"
#define STAYS   "3 30-31 get /d/a -> OK revision=8 value=me instance=5 content=6"
#define CLEARED "3 30-31 get /d/a -> OK revision=8 value=% instance=5 content=8"
    LAB_IS(0, MADE, ELECTED, LIST("/d", "ann%3dlock", 7), RESIGNS, STAYS);
    LAB_IS(LAB_REPLAY | LAB_SEARCH, MADE, ELECTED, LIST("/d", "ann%3dwrite", 7), RESIGNS, STAYS);
    LAB_IS(0, MADE, ELECTED, "9 10 set-list /d list=ann%3dlock", RESIGNS, STAYS);
    LAB_IS(0, MADE, ELECTED, "9 10 set-list /d list=ann%3dlock", RESIGNS, CLEARED);
}

static const struct test_case cases[] = {
    TEST(test_access__answers_that_follow_the_list_are_fine),
    TEST(test_access__finds_an_answer_without_the_right),
    TEST(test_access__finds_a_denial_without_a_cause),
    TEST(test_access__the_nearest_list_and_the_most_exact_entry_decide),
    TEST(test_access__a_new_list_does_not_allow_itself),
    TEST(test_access__a_list_of_unknown_outcome_counts_both_ways_once_it_is_invoked),
    TEST(test_access__a_waiter_keeps_its_place_without_the_right),
    TEST(test_access__events_go_to_readers_and_to_nobody_else),
    TEST(test_access__a_resignation_without_write_leaves_the_value),
};

int main(int argc, char **argv)
{
    return run_suite("access", cases, sizeof cases / sizeof *cases, argc, argv);
}
