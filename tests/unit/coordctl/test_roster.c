/* test_roster.c - what coordctl concludes from a member list. */
#include <string.h>

#include "tests/support/runner.h"
#include "tools/common/roster.h"
#include "tools/coordctl/commands/member/member_wait.h"

enum { COUNT = 4 };

static coord_member_info members[COUNT], *pointers[COUNT];
static coord_member_list list;
static char none[] = "", rack[] = "rack";

/* Voters 1 to 3 and the spare 4, at level 1 with programs of level 2. */
static void begin(void)
{
    list = (coord_member_list){.members = pointers, .count = COUNT, .level = 1};
    for (uint32_t i = 0; i < COUNT; i++) {
        members[i] = (coord_member_info){
            .id = i + 1, .role = COORD_ROLE_VOTER, .zone = none, .program_level = 2, .ready = true};
        pointers[i] = &members[i];
    }
    members[3].role = COORD_ROLE_LEARNER;
}

static void test_roster__the_level_names_the_members_that_hold_it_back(void)
{
    char text[ROSTER_TEXT_BYTES];
    begin();
    list.level_rise_ms = 59 * 60 * 1000;
    roster_level(&list, text);
    CU_ASSERT_STRING_EQUAL(text, "1; all members support level 2; rises in 59 min");
    begin();
    members[0].program_level = 1;
    members[3].program_level = 0;
    roster_level(&list, text);
    CU_ASSERT_STRING_EQUAL(text, "1; level 2 is held back by 1 (older program), 4 (unreachable)");
    list.level = 2;
    roster_level(&list, text);
    CU_ASSERT_STRING_EQUAL(text, "2");
}

static void test_roster__a_zone_is_critical_from_half_of_the_voters(void)
{
    size_t count = 0;
    begin();
    members[0].zone = members[3].zone = rack;
    CU_ASSERT_PTR_NULL(roster_critical_zone(&list, &count));
    members[3].role = COORD_ROLE_VOTER;
    CU_ASSERT_PTR_EQUAL(roster_critical_zone(&list, &count), rack);
    CU_ASSERT_EQUAL(count, 2);
}

static void test_roster__a_replacement_is_done_only_when_the_old_member_has_left(void)
{
    const uint32_t old = 1;
    const struct change c = {.request = {.kind = COORD_MEMBER_REPLACE, .ids = &old, .ids_count = 1},
                             .newcomer = 4,
                             .list = &list};
    begin();
    members[3].replaces = old;
    CU_ASSERT_EQUAL(change_state(&c), CHANGE_PENDING);
    members[3].replaces = 0;
    CU_ASSERT_EQUAL(change_state(&c), CHANGE_WITHDRAWN);
    members[0].role = COORD_ROLE_LEAVING;
    members[3].role = COORD_ROLE_VOTER;
    CU_ASSERT_EQUAL(change_state(&c), CHANGE_PENDING);
    list.members++;
    list.count--;
    CU_ASSERT_EQUAL(change_state(&c), CHANGE_DONE);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_roster__the_level_names_the_members_that_hold_it_back),
        TEST(test_roster__a_zone_is_critical_from_half_of_the_voters),
        TEST(test_roster__a_replacement_is_done_only_when_the_old_member_has_left),
    };
    return run_suite("roster", cases, sizeof cases / sizeof cases[0], argc, argv);
}
