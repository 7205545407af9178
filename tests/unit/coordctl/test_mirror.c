/* test_mirror.c - a snapshot without a session. The cell is a stand-in whose history is empty, as
 * it is for a caller who has lost the right to read the changed nodes. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tools/common/mirror.h"

enum { REVISION = 10 };

/* The walk finds /t/d with one child. */
static struct found {
    uint64_t modified;
    uint32_t others, hidden; /* further children in its stat, and those that a list hides */
} found;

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
    const coord_stat top = {.children_count = 1}, leaf = {.modified_revision = found.modified};
    const coord_stat parent = {.children_count = 1 + found.others};
    w->visit(w->context, &(struct walk_node){0, sources->path, "v", 1, &top});
    w->visit(w->context, &(struct walk_node){0, "/t/d", "v", 1, &parent});
    w->visit(w->context, &(struct walk_node){0, "/t/d/y", "v", 1, &leaf});
    tree_set_hidden(w->unreadable, "/t/d", found.hidden);
    if (found.hidden > 0)
        w->visit(w->context, &(struct walk_node){0, "/t/d/hidden/readable", "v", 1, &leaf});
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

static bool is_exact_with(struct found walked)
{
    const struct source source = {"/t", true};
    struct mirror m;
    struct problem why;
    bool is_exact;

    found = walked;
    mirror_init(&m, &source, 1, COORD_FOREVER, NULL);
    CU_ASSERT_EQUAL(mirror_read_once(&m, NULL, NULL, &is_exact, &why), COORD_OK);
    CU_ASSERT_EQUAL(tree_find(&m.nodes, "/t") != NULL, is_exact);
    mirror_release(&m);
    return is_exact;
}

static void test_mirror__no_snapshot_has_a_value_newer_than_its_revision(void)
{
    CU_ASSERT_TRUE(is_exact_with((struct found){.modified = REVISION}));
    CU_ASSERT_FALSE(is_exact_with((struct found){.modified = REVISION + 1}));
}

static void test_mirror__no_snapshot_lacks_a_node_deleted_during_the_walk(void)
{
    CU_ASSERT_TRUE(is_exact_with((struct found){.others = 1, .hidden = 1}));
    CU_ASSERT_FALSE(is_exact_with((struct found){.others = 1}));
    CU_ASSERT_FALSE(is_exact_with((struct found){.others = 2, .hidden = 1}));
}

static const struct test_case cases[] = {
    TEST(test_mirror__no_snapshot_has_a_value_newer_than_its_revision),
    TEST(test_mirror__no_snapshot_lacks_a_node_deleted_during_the_walk),
};

int main(int argc, char **argv)
{
    return run_suite("mirror", cases, sizeof cases / sizeof *cases, argc, argv);
}
