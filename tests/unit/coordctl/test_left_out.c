/* test_left_out.c - a copy takes a large value only in the generation that its event has named. The
 * leader is a stand-in, and no other server may be asked. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tools/common/left_out.h"
#include "tools/common/walk.h"

enum { NAMED_GENERATION = 10 };

static uint64_t leaders_generation;

bool __wrap_fetch_may_serve(coord_session *session, size_t values_count);
__typeof__(walk_run) __wrap_walk_run;

bool __wrap_fetch_may_serve(coord_session *session, size_t values_count)
{
    (void)session, (void)values_count;
    return false;
}

coord_error __wrap_walk_run(struct walk *w, const struct source *sources, size_t count,
                            struct problem *why)
{
    (void)count, (void)why;
    const coord_stat stat = {.content_generation = leaders_generation};
    w->visit(w->context, &(struct walk_node){0, sources->path, "v", 1, &stat});
    return COORD_OK;
}

static void test_left_out__a_later_value_of_the_same_length_is_not_taken(void)
{
    for (int is_later = 0; is_later < 2; is_later++) {
        struct tree nodes = {0}, *node = tree_set(&nodes, "/large", NULL, 1);
        struct problem why;
        bool is_outrun = false;

        node->left_out = NAMED_GENERATION;
        leaders_generation = NAMED_GENERATION + (uint64_t)is_later;
        CU_ASSERT_EQUAL(left_out_fetch(&nodes, NULL, 0, &is_outrun, &why), COORD_OK);
        CU_ASSERT_EQUAL(is_outrun, is_later);
        CU_ASSERT_STRING_EQUAL(node->value != NULL ? node->value : "", is_later ? "" : "v");
        tree_release(&nodes);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_left_out__a_later_value_of_the_same_length_is_not_taken),
    };
    return run_suite("left_out", cases, sizeof cases / sizeof *cases, argc, argv);
}
