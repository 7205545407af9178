/* test_epochs.c - checks the invariants of coordd/seats/rule/epoch.h along seeded paths through the
 * model of epoch_model.h, and each row of its table. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/support/runner.h"
#include "tests/unit/seats/epoch_model.h"

enum { RUNS = 3000 };

static void check_paths(struct epoch_faults faults)
{
    uint64_t runs = getenv("COORD_TEST_FULL") != NULL ? 20 * RUNS : RUNS / RUNNER_FEWER;
    struct epoch_tally tally = {0};

    for (uint64_t seed = 1; seed <= runs; seed++) {
        if (epoch_model_run(faults, seed, false, &tally) != NULL) {
            printf("seed %llu: %s\n", (unsigned long long)seed,
                   epoch_model_run(faults, seed, true, &tally));
            CU_FAIL_FATAL("an invariant is broken");
        }
    }
    CU_ASSERT(tally.exits > runs / 20 && tally.joins > runs / 20 && tally.yields > runs / 20);
}

static void test_epochs__servers_that_reach_each_other_lead_one_epoch(void)
{
    check_paths((struct epoch_faults){.crashes = true});
}

static void test_epochs__a_serving_cell_outlives_what_starts_beside_it(void)
{
    check_paths((struct epoch_faults){.serving = true});
}

static void test_epochs__one_is_left_when_a_partition_heals(void)
{
    check_paths((struct epoch_faults){.crashes = true, .partitions = true});
}

static void test_epochs__it_suffices_that_one_side_knows_the_address(void)
{
    check_paths((struct epoch_faults){.crashes = true, .one_sided = true});
}

enum fate { VOTES, WAITS, EXITS };

static enum fate fate_of(const struct epoch_report reports[], uint32_t count)
{
    struct epoch_decision d = epoch_decide(&(struct epoch_view){reports, count, true, false});

    return d.move == EPOCH_EXIT ? EXITS : d.stance == STANCE_VOTES ? VOTES : WAITS;
}

static void test_epochs__both_sides_follow_the_table(void)
{
    static const struct {
        bool served, founded, has_majority, was_led;
        enum fate later, earlier;
    } rows[] = {
        {false, false, true, false, WAITS, VOTES}, {false, false, false, false, VOTES, WAITS},
        {true, false, true, true, VOTES, EXITS},   {true, true, true, true, EXITS, VOTES},
        {true, true, true, false, VOTES, EXITS},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct epoch_report old = {1,
                                         0,
                                         STANCE_VOTES,
                                         .voters_count = 3,
                                         .is_voter = true,
                                         .served = true,
                                         .was_led = rows[i].was_led};
        const struct epoch_report late = {2,
                                          7,
                                          STANCE_VOTES,
                                          .voters_count = 1,
                                          .is_voter = true,
                                          .served = rows[i].served,
                                          .founded = rows[i].founded};
        const struct epoch_report of_late[] = {late, old, old}, of_old[] = {old, late, old};

        CU_ASSERT_EQUAL(fate_of(of_late, 2 + rows[i].has_majority), rows[i].later);
        CU_ASSERT_EQUAL(fate_of(of_old, 2 + rows[i].has_majority), rows[i].earlier);
        CU_ASSERT_EQUAL(epoch_decide(&(struct epoch_view){of_late, 2, true, false}).waits_anew,
                        !rows[i].served);
    }
}

static void test_epochs__a_removed_machine_ends_no_cell_that_has_a_leader(void)
{
    const struct epoch_report cell = {1,
                                      0,
                                      STANCE_VOTES,
                                      .voters_count = 1,
                                      .is_voter = true,
                                      .served = true,
                                      .led = true,
                                      .was_led = true};
    struct epoch_report rehearsal = {
        5, 7, STANCE_CLAIMS, .voters_count = 1, .is_voter = true, .served = true};

    for (int is_removed = 0; is_removed <= 1; is_removed++) {
        rehearsal.is_removed = is_removed;
        const struct epoch_report all[] = {cell, rehearsal, cell};
        CU_ASSERT_EQUAL(epoch_decide(&(struct epoch_view){all, 2, true, true}).move == EPOCH_EXIT,
                        !is_removed);
        CU_ASSERT_EQUAL(epoch_decide(&(struct epoch_view){all + 1, 2, true, true}).move ==
                            EPOCH_EXIT,
                        is_removed);
    }
}

static void test_epochs__copies_need_an_original(void)
{
    struct epoch_report r = {1, .voters_count = 3, .is_voter = true, .is_copy = true};
    struct epoch_report all[] = {r, r, r};
    const struct epoch_view v = {all, 3, true, false};

    CU_ASSERT(epoch_may_be_rolled_back(&v));
    all[2].is_copy = false;
    CU_ASSERT_FALSE(epoch_may_be_rolled_back(&v));
    all[2].number++;
    CU_ASSERT(epoch_may_be_rolled_back(&v));
    all[0].voters_count = 1;
    CU_ASSERT(epoch_may_be_rolled_back(&(struct epoch_view){all, 1, true, false}));
    all[0].is_copy = false;
    CU_ASSERT_FALSE(epoch_may_be_rolled_back(&v));
}

static void test_epochs__an_unused_epoch_is_overtaken_by_one_that_it_does_not_replace(void)
{
    struct epoch_report all[] = {{5, 7, STANCE_CLAIMS, .voters_count = 1, .is_voter = true},
                                 {3, 1, STANCE_VOTES, .voters_count = 1, .is_voter = true}};
    const struct epoch_view v = {all, 2, true, false};

    CU_ASSERT_FALSE(epoch_is_overtaken(&v, 1));
    all[1].served = true;
    CU_ASSERT(epoch_is_overtaken(&v, 1));
    CU_ASSERT_FALSE(epoch_is_overtaken(&v, 3) || epoch_is_overtaken(&v, 0));
    all[1].voters_count = 3;
    CU_ASSERT_FALSE(epoch_is_overtaken(&v, 1));
    for (all[1].number = 5; all[1].number <= 6; all[1].number++)
        CU_ASSERT(epoch_is_overtaken(&v, 0));
    all[0].served = true;
    CU_ASSERT_FALSE(epoch_is_overtaken(&v, 1));
}

static void test_epochs__backups_of_a_later_epoch_hold_up_only_a_cell_without_a_leader(void)
{
    struct epoch_report r = {5, 7, STANCE_CLAIMS, .voters_count = 3, .is_voter = true};
    struct epoch_report all[] = {r, r, r};
    const struct epoch_view v = {all, 3, true, false};
    uint32_t holder = 9;

    CU_ASSERT_FALSE(epoch_is_superseded(&v, &holder));
    all[2].later = 8;
    CU_ASSERT(epoch_is_superseded(&v, &holder) && holder == 2);
    all[2].number = 4; /* this epoch may be the later one that it means */
    CU_ASSERT_FALSE(epoch_is_superseded(&v, &holder));
    all[0].later = 8;
    all[2].was_led = true;
    CU_ASSERT(epoch_is_superseded(&v, &holder) && holder == 0);
    all[1].was_led = true;
    CU_ASSERT_FALSE(epoch_is_superseded(&v, &holder));
    all[1].was_led = false;
    all[0].stance = STANCE_VOTES;
    CU_ASSERT_FALSE(epoch_is_superseded(&v, &holder));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_epochs__servers_that_reach_each_other_lead_one_epoch),
        TEST(test_epochs__a_serving_cell_outlives_what_starts_beside_it),
        TEST(test_epochs__one_is_left_when_a_partition_heals),
        TEST(test_epochs__it_suffices_that_one_side_knows_the_address),
        TEST(test_epochs__both_sides_follow_the_table),
        TEST(test_epochs__a_removed_machine_ends_no_cell_that_has_a_leader),
        TEST(test_epochs__copies_need_an_original),
        TEST(test_epochs__an_unused_epoch_is_overtaken_by_one_that_it_does_not_replace),
        TEST(test_epochs__backups_of_a_later_epoch_hold_up_only_a_cell_without_a_leader),
    };
    return run_suite("epochs", cases, sizeof cases / sizeof cases[0], argc, argv);
}
