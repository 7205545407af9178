/* test_silent_cell.c - lock, when the cell falls silent after the session has opened. The cell is a
 * stand-in. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tools/coordctl/cli/command.h"

enum { DEADLINE_MS = 2000 };

int __wrap_cell_need_holding_session(struct cell *cell, bool witnessed);
int __wrap_cell_refused_with(const struct cell *cell, const char *subject, coord_error error,
                             const char *detail);
coord_error __wrap_coord_stat_get_async(coord_session *session, const char *path,
                                        int64_t deadline_ms, coord_done_callback *done,
                                        void *context);

int __wrap_cell_need_holding_session(struct cell *cell, bool witnessed)
{
    (void)cell, (void)witnessed;
    return EXIT_DONE;
}

int __wrap_cell_refused_with(const struct cell *cell, const char *subject, coord_error error,
                             const char *detail)
{
    (void)cell, (void)subject, (void)detail;
    return cell_exit_code(error);
}

coord_error __wrap_coord_stat_get_async(coord_session *session, const char *path,
                                        int64_t deadline_ms, coord_done_callback *done,
                                        void *context)
{
    (void)session, (void)path, (void)done, (void)context;
    CU_ASSERT_EQUAL(deadline_ms, DEADLINE_MS);
    return COORD_ERR_TIMEOUT;
}

static void test_silent_cell__lock_reports_an_unreachable_cell_at_its_deadline(void)
{
    char name[] = "lock", path[] = "/a", why[ARGUMENTS_WHY_BYTES], *argv[] = {name, path, NULL};
    const struct command *c = command_find(1, argv, &(int){0});
    struct arguments a;
    struct cell cell = {.deadline_ms = DEADLINE_MS};

    arguments_init(&a);
    a.deadline_ms = DEADLINE_MS;
    CU_ASSERT_TRUE(arguments_parse(&a, &c->form, 2, argv, why));
    CU_ASSERT_EQUAL(c->run(&cell, &a), EXIT_UNREACHABLE);
}

static const struct test_case cases[] = {
    TEST(test_silent_cell__lock_reports_an_unreachable_cell_at_its_deadline),
};

int main(int argc, char **argv)
{
    return run_suite("silent_cell", cases, sizeof cases / sizeof *cases, argc, argv);
}
