/* test_store_length.c - how far the log reaches is known to the disk at any time, also if
 * there was no space to note it when the rows left the -wal: else nobody would miss rows that
 * are lost at the end, and a vote with them. */
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/support/fault_vfs.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"

enum { SLOTS = 30 };

static struct fault_plan *plan;

static struct store *start(struct fixture *f)
{
    plan = fixture_make_faulty(f);
    f->options.checkpoint_frames = 1;
    return fixture_start(f);
}

/* Moves the -wal, and finds no space at this write: false if there are fewer. */
static bool maintain(struct store *s, uint64_t write)
{
    enum store_result r;

    fixture_fill(s, 1, SLOTS);
    plan->full_in = write;
    r = store_maintain(s);
    CU_ASSERT_EQUAL(r, plan->hits > 0 ? STORE_FULL : STORE_OK);
    plan->full_in = 0;
    return plan->hits > 0;
}

static uint64_t last_write(void)
{
    struct fixture f;
    uint64_t write = 0;

    for (bool hit = true; hit; write++) {
        struct store *s = start(&f);

        hit = maintain(s, write + 1);
        store_close(s);
        fixture_remove(&f);
    }
    return write - 1;
}

static void test_store_length__is_noted_with_the_next_commit_if_there_was_no_space(void)
{
    struct effect promise = {.kind = EFFECT_PERSIST_PROMISE, .ballot = 65537};
    uint64_t last = last_write();
    enum store_result r;
    struct fixture f;
    struct store *s = start(&f);

    CU_ASSERT_TRUE(last > 1);
    CU_ASSERT_TRUE(maintain(s, last)); /* all is moved, and its length is not noted */
    CU_ASSERT_EQUAL(store_commit(s, &promise, 1), STORE_OK); /* the -wal begins anew */
    store_close(s);
    f.options.vfs = NULL;
    CU_ASSERT_EQUAL(fixture_ask(&f, "log.db", "SELECT max(slot) FROM log"), SLOTS);
    CU_ASSERT_EQUAL(fixture_ask(&f, "log.db", "SELECT value FROM number WHERE name = 4"), SLOTS);
    fixture_execute(&f, "log.db", "DELETE FROM log WHERE slot > 20");
    s = fixture_open(&f, &r);
    CU_ASSERT_EQUAL(r, STORE_CORRUPT);
    store_close(s);
    fixture_remove(&f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_store_length__is_noted_with_the_next_commit_if_there_was_no_space),
    };

    return run_suite("store length", cases, sizeof cases / sizeof cases[0], argc, argv);
}
