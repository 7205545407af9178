/* test_caches_denied.c - copies that a new access list or the leader's settings forbid. */
#include <CUnit/CUnit.h>

#include "coordd/service/inner.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/keeper.h"

static void set_list(struct bench *b, const char *path)
{
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries[] = {&entry};
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    b->principal = "member:1";
    entry.who = (char *)"somebody";
    entry.right = 1;
    list.path = (char *)path;
    list.entries = entries;
    list.n_entries = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &list;
    bench_write(b, bench_session(b, 2).stream, 1, &write);
}

/* The name that follows the subtree is shorter than the list's path. The address sanitizer sees a
 * comparison that reads past its end. */
static void test_caches_denied__a_list_invalidates_its_subtree_and_not_the_name_behind_it(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a-folder-with-a-long-name/x").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/b").cached, 1);
    set_list(b, "/a-folder-with-a-long-name");
    struct keeper_said said = keeper_hear(b, &reader);

    CU_ASSERT_EQUAL(said.invalidated, 1);
    CU_ASSERT_STRING_EQUAL(said.path, "/a-folder-with-a-long-name/x");
    bench_free(b);
}

static void test_caches_denied__a_list_on_the_root_invalidates_the_root_and_all_below_it(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    set_list(b, "/");
    CU_ASSERT_EQUAL(keeper_hear(b, &reader).invalidated, 2);
    bench_free(b);
}

static void test_caches_denied__a_leader_that_trusts_no_clock_lets_no_earlier_cacher_go_on(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);

    b->distrusts_clocks = true;
    bench_restart(b);
    keeper_attach(b, &reader);
    keeper_say(b, &reader, 0, true, true);
    CU_ASSERT_EQUAL(keeper_hear(b, &reader).leases, 0);
    struct keeper_said said = keeper_get(b, &reader, "/a");

    CU_ASSERT_TRUE(said.status == ERR_NO_NODE && said.cached == 0);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_caches_denied__a_list_invalidates_its_subtree_and_not_the_name_behind_it),
        TEST(test_caches_denied__a_list_on_the_root_invalidates_the_root_and_all_below_it),
        TEST(test_caches_denied__a_leader_that_trusts_no_clock_lets_no_earlier_cacher_go_on),
    };

    return run_suite("caches_denied", cases, sizeof cases / sizeof cases[0], argc, argv);
}
