/* test_step_down.c - when step-down asks again. The cell and the clock are stand-ins. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tools/coordctl/cli/command.h"

enum { OLD = 1, NEW = 2, LOOK_MS = 400, DEADLINE_MS = 8000 };

static struct story {
    int needed;            /* requests until NEW is elected */
    int64_t election_ms;   /* nobody leads for so long after each */
    int64_t silent_ms;     /* no server answers for so long at the start, and after each */
    int64_t first_look_ms; /* added to the first status request */
    int asked;
    int64_t now_ms, asked_ms, elected_ms;
    int64_t given_ms; /* to the last request */
} story;

int64_t __wrap_signals_now_ms(void);
int __wrap_cell_need_client(struct cell *cell);
coord_error __wrap_coord_step_down(coord_client *client, uint32_t to, int64_t deadline_ms);
coord_error __wrap_coord_status_get(coord_client *client, int64_t deadline_ms, coord_status **ret);
void __wrap_coord_status_free(coord_status *status);

int64_t __wrap_signals_now_ms(void)
{
    return story.now_ms;
}

int __wrap_cell_need_client(struct cell *cell)
{
    (void)cell;
    return EXIT_DONE;
}

coord_error __wrap_coord_step_down(coord_client *client, uint32_t to, int64_t deadline_ms)
{
    (void)client, (void)to;
    CU_ASSERT(story.asked == 0 || story.now_ms + deadline_ms <= DEADLINE_MS);
    story.given_ms = deadline_ms;
    if (story.now_ms + deadline_ms < story.elected_ms) {
        story.now_ms += deadline_ms;
        return COORD_ERR_TIMEOUT;
    }
    story.asked++;
    story.asked_ms = story.now_ms;
    story.elected_ms = story.now_ms + story.election_ms;
    return COORD_OK;
}

coord_error __wrap_coord_status_get(coord_client *client, int64_t deadline_ms, coord_status **ret)
{
    static coord_status status;

    (void)client, (void)deadline_ms;
    story.now_ms += LOOK_MS + (story.now_ms == 0 ? story.first_look_ms : 0);
    if (story.now_ms < story.asked_ms + story.silent_ms)
        return COORD_ERR_UNAVAILABLE;
    status.leader = story.asked < story.needed ? OLD : NEW;
    if (story.now_ms < story.elected_ms)
        status.leader = 0;
    *ret = &status;
    return COORD_OK;
}

void __wrap_coord_status_free(coord_status *status)
{
    (void)status;
}

static int step_down(uint32_t to, struct story told)
{
    char name[] = "step-down", option[32], why[ARGUMENTS_WHY_BYTES], *argv[] = {name, option, NULL};
    const struct command *c = command_find(1, argv, &(int){0});
    struct arguments a;
    struct cell cell = {.deadline_ms = DEADLINE_MS};

    snprintf(option, sizeof(option), "--to=%u", to);
    arguments_init(&a);
    a.deadline_ms = DEADLINE_MS;
    CU_ASSERT_TRUE(arguments_parse(&a, &c->form, to != 0 ? 2 : 1, argv, why));
    story = told;
    return c->run(&cell, &a);
}

static void test_step_down__asks_up_to_three_times(void)
{
    for (int needed = 1; needed <= 3; needed++) {
        CU_ASSERT_EQUAL(step_down(0, (struct story){.needed = needed}), EXIT_DONE);
        CU_ASSERT_EQUAL(story.asked, needed);
    }
    CU_ASSERT_EQUAL(step_down(0, (struct story){.needed = 4}), EXIT_REFUSED);
    CU_ASSERT_EQUAL(story.asked, 3);
    CU_ASSERT_EQUAL(story.now_ms, DEADLINE_MS);
}

static void test_step_down__waits_out_a_long_election(void)
{
    CU_ASSERT_EQUAL(step_down(0, (struct story){.needed = 1, .election_ms = 3000}), EXIT_DONE);
    CU_ASSERT_EQUAL(story.asked, 1);
}

static void test_step_down__waits_for_silent_servers_until_the_deadline(void)
{
    CU_ASSERT_EQUAL(step_down(0, (struct story){.needed = 1, .silent_ms = 1000}), EXIT_DONE);
    CU_ASSERT_EQUAL(story.asked, 1);
    CU_ASSERT_EQUAL(step_down(0, (struct story){.silent_ms = 2 * DEADLINE_MS}), EXIT_UNREACHABLE);
    CU_ASSERT_EQUAL(story.now_ms, DEADLINE_MS);
}

static void test_step_down__the_wait_for_a_leader_counts_against_the_deadline(void)
{
    CU_ASSERT_EQUAL(step_down(0, (struct story){.elected_ms = 3 * DEADLINE_MS}), EXIT_UNREACHABLE);
    CU_ASSERT_EQUAL(story.now_ms, DEADLINE_MS);
    CU_ASSERT_EQUAL(step_down(0, (struct story){.needed = 1, .elected_ms = 2000}), EXIT_DONE);
    CU_ASSERT_EQUAL(story.given_ms, DEADLINE_MS - 2000);
}

static void test_step_down__a_leader_that_is_found_late_is_still_asked(void)
{
    CU_ASSERT_EQUAL(step_down(0, (struct story){.needed = 1, .first_look_ms = DEADLINE_MS}),
                    EXIT_DONE);
    CU_ASSERT_EQUAL(story.given_ms, 2000);
}

static void test_step_down__asks_once_for_a_named_successor(void)
{
    CU_ASSERT_EQUAL(step_down(NEW, (struct story){.needed = 2}), EXIT_REFUSED);
    CU_ASSERT_EQUAL(story.asked, 1);
}

static const struct test_case cases[] = {
    TEST(test_step_down__asks_up_to_three_times),
    TEST(test_step_down__waits_out_a_long_election),
    TEST(test_step_down__waits_for_silent_servers_until_the_deadline),
    TEST(test_step_down__the_wait_for_a_leader_counts_against_the_deadline),
    TEST(test_step_down__a_leader_that_is_found_late_is_still_asked),
    TEST(test_step_down__asks_once_for_a_named_successor),
};

int main(int argc, char **argv)
{
    return run_suite("step_down", cases, sizeof cases / sizeof *cases, argc, argv);
}
