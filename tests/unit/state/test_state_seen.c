/* test_state_seen.c - what was found lately is found again, as long as it is there. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/seen.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

/* Of so many some share a place: by chance a dozen. */
enum { NODES = 320, PATH_BYTES = 32 };
_Static_assert(NODES *NODES / NODES_SEEN > 20, "some of them meet");

static char *path_of(uint32_t i, char path[PATH_BYTES])
{
    (void)snprintf(path, PATH_BYTES, "/%u/%u", i % 2, i / 2);
    return path;
}

static bool is_found(const struct lab *l, const char *path, const char *wanted)
{
    struct slice content;
    uint64_t generation;
    return state_content(l->state, slice_of_string(path), &content, &generation) &&
           slice_equal(content, slice_of_string(wanted));
}

/* Each has its own path as content. */
static void make_all(struct lab *l)
{
    char path[PATH_BYTES];
    lab_init(l);
    CU_ASSERT_EQUAL(lab_create(l, 0, "/0", ""), ERR_OK);
    CU_ASSERT_EQUAL(lab_create(l, 0, "/1", ""), ERR_OK);
    for (uint32_t i = 0; i < NODES; i++) {
        (void)path_of(i, path);
        CHECK(lab_create(l, 0, path, path) == ERR_OK);
    }
}

static void test_seen__what_shares_a_place_is_told_apart(void)
{
    char path[PATH_BYTES];
    struct lab l;
    make_all(&l);
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < NODES; i++) {
            (void)path_of(i, path);
            CU_ASSERT_TRUE(is_found(&l, path, path));
            CU_ASSERT_PTR_NOT_NULL(seen_find(l.state, slice_of_string(path)));
            CU_ASSERT_TRUE(is_found(&l, path, path)); /* now from its place */
        }
    }
    CU_ASSERT_FALSE(is_found(&l, "/1/x", ""));
    CU_ASSERT_PTR_NULL(state_check(l.state));
    lab_release(&l);
}

static void test_seen__what_is_gone_is_not_found(void)
{
    char path[PATH_BYTES];
    struct lab l;
    make_all(&l);
    for (uint32_t i = 0; i < NODES; i += 3) {
        (void)path_of(i, path);
        CU_ASSERT_TRUE(is_found(&l, path, path));
        CU_ASSERT_EQUAL(lab_delete(&l, 0, path), ERR_OK);
        CU_ASSERT_FALSE(is_found(&l, path, path));
    }
    CU_ASSERT_PTR_NULL(state_check(l.state));
    for (uint32_t i = 0; i < NODES; i += 3) {
        (void)path_of(i, path);
        CU_ASSERT_EQUAL(lab_create(&l, 0, path, "anew"), ERR_OK);
        CU_ASSERT_TRUE(is_found(&l, path, "anew"));
    }
    CU_ASSERT_PTR_NULL(state_check(l.state));
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_seen__what_shares_a_place_is_told_apart),
        TEST(test_seen__what_is_gone_is_not_found),
    };
    return run_suite("state_seen", cases, sizeof cases / sizeof cases[0], argc, argv);
}
