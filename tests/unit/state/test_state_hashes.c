/* test_state_hashes.c - at each released feature level, this tree applies a log as the releases do.
 * Otherwise members of different releases get different states, and one side is quarantined. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/state/command_table.h"
#include "tests/support/runner.h"
#include "tests/unit/state/hashes/log.h"

enum { LEVELS_MAX = 32 };

static const char advice[] =
    "A cell with old and new servers would split. Stored answers and their texts are hashed too.\n"
    "Make the change depend on a new feature level: see \"a feature level\" in CONTRIBUTING.md, "
    "and\n"
    "docs/reference/compatibility.md#feature-levels. If only the test's scripts have changed, run\n"
    "tests/e2e/release/hashes.py, which takes the values from the released code.\n";

static void check_all_succeeded(const struct log_run *run)
{
#define ROW(op, field, sender)                                                                     \
    if (command_kind_##field.traits.level <= run->level &&                                         \
        run->succeeded[COORD__V1__COMMAND__OP_##op] == 0) {                                        \
        printf("\nno " #op " has succeeded at feature level %u. A new command needs a new level, " \
               "and a line in tests/unit/state/hashes/commands.c.\n",                              \
               run->level);                                                                        \
        CU_FAIL("the logs of a level have each of its commands");                                  \
    }
    COMMAND_TABLE(ROW)
#undef ROW
}

static void test_hashes__each_released_feature_level_gives_the_states_of_its_releases(void)
{
    static struct log_run runs[LEVELS_MAX];
    FILE *recorded = fopen(RECORDED_FILE, "r");
    uint32_t highest = 0, differing_count = 0;
    char line[200], *rest;

    CU_ASSERT_PTR_NOT_NULL_FATAL(recorded);
    while (fgets(line, sizeof line, recorded) != NULL) {
        if (line[0] == '#')
            continue;
        highest = (uint32_t)strtoul(line, &rest, 10);
        CU_ASSERT_FATAL(highest < LEVELS_MAX);
        struct log_run *run = &runs[highest];
        run->level = highest;
        run->seed = strtoull(rest, &rest, 10);
        log_play(run);
        if (run->digest != strtoull(rest, NULL, 16) && differing_count++ == 0)
            printf("\nAt the released feature level %u, seed %" PRIu64
                   " gives other state hashes than in the releases.\n%s",
                   run->level, run->seed, advice);
    }
    fclose(recorded);
    if (differing_count > 0)
        CU_FAIL(
            "the state differs from that of the releases: the change needs a new feature level");
    CU_ASSERT(highest > 0);
    for (uint32_t level = 1; level <= highest; level++) {
        CU_ASSERT_EQUAL(runs[level].level, level);
        check_all_succeeded(&runs[level]);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_hashes__each_released_feature_level_gives_the_states_of_its_releases),
    };
    return run_suite("state hashes", cases, sizeof cases / sizeof cases[0], argc, argv);
}
