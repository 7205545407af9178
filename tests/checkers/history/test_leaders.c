/* test_leaders.c - histories of elections: who led, and whom observers were told of. */
#include "tests/checkers/history/lab.h"
#include "tests/support/runner.h"

#define MADE    "1 1-2 create /e value= -> OK revision=5 instance=5 content=5"
#define ELECTED "1 10-20 acquire /e exclusive=1 value=one -> OK revision=10 grant=10"
#define NEXT    "2 15-50 acquire /e exclusive=1 value=two -> OK revision=14 grant=14"

static void test_leaders__each_is_told_once_and_in_order(void)
{
    LAB_IS(0, MADE, ELECTED, "leader 12 9 1 /e 10 value=one", "belief 21 1 30 /e exclusive 10",
           "1 30-40 release /e generation=10 clears=1 -> OK revision=14", NEXT,
           "leader 51 9 1 /e 14 value=two", "leader 52 8 1 /e 10", "leader 53 8 1 /e 14 value=two",
           "leader 90 8 1 /e 0");
}

static void test_leaders__who_was_never_told_of_it_may_have_led(void)
{
    LAB_IS(0, MADE, "1 10-20 acquire /e exclusive=1 value=one -> TIMEOUT",
           "leader 12 9 1 /e 10 value=one");
    LAB_IS(0, MADE, "1 10 acquire /e exclusive=1 value=one", "leader 12 9 1 /e 10 value=one");
}

static void test_leaders__only_the_value_of_a_leader_may_vanish_unasked(void)
{
    const char *emptied = "3 60-70 get /e -> OK revision=12 instance=5 content=12 value=";
    LAB_IS(0, MADE, ELECTED, emptied);
    LAB_IS(LAB_REPLAY | LAB_SEARCH, MADE,
           "1 10-20 acquire /e exclusive=1 -> OK revision=10 grant=10",
           "1 30-40 put /e value=one -> OK revision=11 instance=5 content=11", emptied);
    /* A setting that was written after the resignation. */
    LAB_IS(LAB_REPLAY | LAB_SEARCH, MADE, ELECTED,
           "1 30-40 release /e generation=10 clears=1 -> OK revision=11",
           "1 45-50 put /e value=set -> OK revision=12 instance=5 content=12",
           "3 60-70 get /e -> OK revision=13 instance=5 content=13 value=");
}

static void test_leaders__finds_one_who_was_not_elected(void)
{
    LAB_IS(LAB_LEADERS, MADE, "leader 12 9 1 /e 10 value=one");
    LAB_IS(LAB_LEADERS, MADE, ELECTED, "leader 12 9 1 /e 11 value=one");
    /* It holds the lock, and wrote the node. */
    LAB_IS(LAB_LEADERS, MADE, "1 10-20 acquire /e exclusive=1 -> OK revision=10 grant=10",
           "1 30-40 put /e value=one -> OK revision=11 instance=5 content=11",
           "leader 45 9 1 /e 10 value=one");
    /* Nobody knew of it yet. */
    LAB_IS(LAB_LEADERS, MADE, ELECTED, "leader 9 9 1 /e 10 value=one");
}

static void test_leaders__finds_the_value_of_another(void)
{
    LAB_IS(LAB_LEADERS, MADE, ELECTED,
           "1 30-40 release /e generation=10 clears=1 -> OK revision=14", NEXT,
           "leader 51 9 1 /e 14 value=one");
}

static void test_leaders__finds_one_who_leads_and_is_called_superseded(void)
{
    LAB_IS(LAB_LEADERS, MADE, ELECTED, "belief 21 1 100 /e exclusive 10", "leader 60 9 1 /e 10");
    /* Not once it has begun to resign, nor where somebody used force. */
    LAB_IS(0, MADE, ELECTED, "belief 21 1 100 /e exclusive 10",
           "1 55-70 release /e generation=10 clears=1 -> OK revision=11", "leader 60 9 1 /e 10");
    LAB_IS(0, MADE, ELECTED, "belief 21 1 100 /e exclusive 10",
           "3 30-40 force /e -> OK revision=11", "leader 60 9 1 /e 10", "loss 65 1 /e 10");
}

static void test_leaders__finds_what_is_told_again_or_late(void)
{
    LAB_IS(LAB_LEADERS, MADE, ELECTED, "leader 22 9 1 /e 10 value=one",
           "leader 23 9 1 /e 10 value=one");
    LAB_IS(LAB_LEADERS, MADE, ELECTED,
           "1 30-40 release /e generation=10 clears=1 -> OK revision=14", NEXT,
           "leader 51 9 1 /e 14 value=two", "leader 52 9 1 /e 10");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_leaders__each_is_told_once_and_in_order),
        TEST(test_leaders__who_was_never_told_of_it_may_have_led),
        TEST(test_leaders__only_the_value_of_a_leader_may_vanish_unasked),
        TEST(test_leaders__finds_one_who_was_not_elected),
        TEST(test_leaders__finds_the_value_of_another),
        TEST(test_leaders__finds_one_who_leads_and_is_called_superseded),
        TEST(test_leaders__finds_what_is_told_again_or_late),
    };

    return run_suite("leaders", cases, sizeof cases / sizeof cases[0], argc, argv);
}
