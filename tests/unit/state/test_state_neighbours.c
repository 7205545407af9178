/* test_state_neighbours.c - plain locks that are named or placed like parts of a semaphore. */
#include <stdio.h>

#include "coordd/state/semaphore.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

enum { SESSIONS = 8, LOCKS_PER_SESSION = 1000 };

static struct lab lab, *const l = &lab;

static void begin(void)
{
    lab_init(l);
    for (uint64_t i = 1; i <= SESSIONS; i++)
        CU_ASSERT_EQUAL(lab_open(l, i), i);
}

static void hold(uint64_t session, uint64_t handle, const char *path)
{
    CU_ASSERT_EQUAL_FATAL(lab_create_parents(l, 0, path), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(lab_acquire(l, session, handle, path), ERR_OK);
}

static void test_neighbours__a_lock_with_the_bare_prefix_of_permits_hides_no_permit(void)
{
    begin();
    hold(1, 1, "/s/permit-");
    CU_ASSERT_EQUAL(lab_permit(l, 2, 1, "/s", 1, false), ERR_OK);
    CU_ASSERT_EQUAL(lab_permit(l, 3, 1, "/s", 2, false), ERR_INVALID);
    CU_ASSERT_EQUAL(lab_permit(l, 3, 1, "/s", 1, false), ERR_LOCK_HELD);
    lab_release(l);
}

/* The address sanitizer sees a comparison that reads past the end of that path. */
static void test_neighbours__a_lock_with_a_short_path_behind_the_permits_is_none_of_them(void)
{
    begin();
    hold(1, 1, "/t");
    CU_ASSERT_EQUAL(lab_permit(l, 2, 1, "/semaphore-with-a-long-name", 1, false), ERR_OK);
    lab_release(l);
}

/* These names sort before the permit, so the search gives up before it finds that one held. */
static void test_neighbours__a_state_loads_when_too_many_locks_crowd_a_semaphore_with_a_waiter(void)
{
    char path[32];

    begin();
    CU_ASSERT_EQUAL(lab_permit(l, 1, 1, "/s", 1, true), ERR_OK);
    CU_ASSERT_EQUAL(lab_permit(l, 2, 1, "/s", 1, true), LAB_WAITS);
    l->unchecked = true;
    for (unsigned i = 0; i <= SEMAPHORE_LOOKS_MAX; i++) {
        (void)snprintf(path, sizeof path, "/s/permit-0%u", i);
        hold(3 + i / LOCKS_PER_SESSION, 1 + i, path);
    }
    CU_ASSERT_PTR_NULL_FATAL(state_check(l->state));
    struct state *loaded = lab_reload(l->state);

    CU_ASSERT_TRUE(lab_same_hash(l->state, loaded));
    state_free(loaded);
    lab_release(l);
}

static uint64_t weight_of_release(const char *path)
{
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;

    release.path = (char *)path;
    release.handle = 1;
    c.session = 1;
    c.op_case = COORD__V1__COMMAND__OP_RELEASE;
    c.release = &release;
    return state_command_weight(l->state, &c);
}

static void test_neighbours__a_plain_lock_on_the_parent_adds_no_work_to_a_release(void)
{
    static const char *const paths[][2] = {
        {"/p", "/p/a"}, {"/parent-with-a-long-name", "/parent-with-a-long-name/a"}};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        begin();
        CU_ASSERT_EQUAL(lab_permit(l, 3, 1, "/s", 1, true), ERR_OK);
        CU_ASSERT_EQUAL(lab_permit(l, 4, 1, "/s", 1, true), LAB_WAITS); /* so weights count */
        hold(1, 1, paths[i][1]);
        uint64_t alone = weight_of_release(paths[i][1]);

        CU_ASSERT_EQUAL(lab_acquire(l, 2, 1, paths[i][0]), ERR_OK);
        CU_ASSERT_EQUAL(weight_of_release(paths[i][1]), alone);
        lab_release(l);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_neighbours__a_lock_with_the_bare_prefix_of_permits_hides_no_permit),
        TEST(test_neighbours__a_lock_with_a_short_path_behind_the_permits_is_none_of_them),
        TEST(test_neighbours__a_state_loads_when_too_many_locks_crowd_a_semaphore_with_a_waiter),
        TEST(test_neighbours__a_plain_lock_on_the_parent_adds_no_work_to_a_release),
    };

    return run_suite("state_neighbours", cases, sizeof cases / sizeof cases[0], argc, argv);
}
