/* test_mirror.c - a snapshot without a session. The cell is a stand-in whose history is empty, as
 * it is for a caller who has lost the right to read the changed nodes. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tools/common/mirror.h"

enum { REVISION = 10 };

static uint64_t modified; /* of the node that the walk finds */

__typeof__(coord_stat_get_async) __wrap_coord_stat_get_async;
__typeof__(walk_run) __wrap_walk_run;
__typeof__(coord_history) __wrap_coord_history;
__typeof__(coord_history_page_free) __wrap_coord_history_page_free;

coord_error __wrap_coord_stat_get_async(coord_session *session, const char *path,
                                        int64_t deadline_ms, coord_done_callback *done,
                                        void *context)
{
    (void)session, (void)path, (void)deadline_ms;
    done(context, &(coord_result){.revision = REVISION});
    return COORD_OK;
}

coord_error __wrap_walk_run(struct walk *w, const struct source *sources, size_t count,
                            struct problem *why)
{
    (void)count, (void)why;
    const coord_stat stat = {.content_generation = modified, .modified_revision = modified};
    w->visit(w->context, &(struct walk_node){0, sources->path, "v", 1, &stat});
    return COORD_OK;
}

coord_error __wrap_coord_history(coord_session *session, const char *path, bool subtree,
                                 const coord_history_page *after, int64_t deadline_ms,
                                 coord_history_page **ret_page)
{
    static coord_history_page empty;
    (void)session, (void)path, (void)subtree, (void)after, (void)deadline_ms;
    *ret_page = &empty;
    return COORD_OK;
}

void __wrap_coord_history_page_free(coord_history_page *page)
{
    (void)page;
}

static bool is_exact_with(uint64_t revision)
{
    const struct source source = {"/t", true};
    struct mirror m;
    struct problem why;
    bool is_exact;

    modified = revision;
    mirror_init(&m, &source, 1, COORD_FOREVER, NULL);
    CU_ASSERT_EQUAL(mirror_read_once(&m, NULL, NULL, &is_exact, &why), COORD_OK);
    CU_ASSERT_EQUAL(tree_find(&m.nodes, "/t") != NULL, is_exact);
    mirror_release(&m);
    return is_exact;
}

static void test_mirror__no_snapshot_has_a_value_newer_than_its_revision(void)
{
    CU_ASSERT_TRUE(is_exact_with(REVISION));
    CU_ASSERT_FALSE(is_exact_with(REVISION + 1));
}

static const struct test_case cases[] = {
    TEST(test_mirror__no_snapshot_has_a_value_newer_than_its_revision),
};

int main(int argc, char **argv)
{
    return run_suite("mirror", cases, sizeof cases / sizeof *cases, argc, argv);
}
