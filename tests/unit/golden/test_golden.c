/* test_golden.c - replays each scenario and holds its trace against the file that is kept.
 * With COORD_GOLDEN_WRITE=1 it writes the files instead. README.md says when that is right. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/golden/scenarios.h"

enum { PATH_BYTES = 4096 };

static FILE *open_kept(const char *name, const char *mode)
{
    char path[PATH_BYTES];
    int length = snprintf(path, sizeof path, "%s/%s.trace", GOLDEN_FOLDER, name);

    CHECK(length > 0 && length < PATH_BYTES);
    return fopen(path, mode);
}

static void write_kept(const char *name, struct slice text)
{
    FILE *f = open_kept(name, "w");

    CU_ASSERT_PTR_NOT_NULL_FATAL(f);
    CU_ASSERT_EQUAL(fwrite(text.data, 1, text.length, f), text.length);
    CU_ASSERT_EQUAL(fclose(f), 0);
}

static void read_kept(const char *name, struct buffer *ret)
{
    char part[PATH_BYTES];
    FILE *f = open_kept(name, "r");
    size_t length;

    if (f == NULL)
        return; /* as if it were empty */
    while ((length = fread(part, 1, sizeof part, f)) > 0)
        buffer_put(ret, part, length);
    (void)fclose(f);
}

/* Without its end of line; what is left begins behind it. */
static struct slice next_line(struct slice *left)
{
    const uint8_t *end = left->length > 0 ? memchr(left->data, '\n', left->length) : NULL;
    struct slice line = *left;

    if (end == NULL) {
        *left = slice_of(NULL, 0);
        return line;
    }
    line.length = (size_t)(end - left->data);
    *left = slice_of(end + 1, left->length - line.length - 1);
    return line;
}

static void say_difference(const char *name, struct slice kept, struct slice now)
{
    for (int number = 1;; number++) {
        struct slice a = next_line(&kept), b = next_line(&now);

        if (slice_equal(a, b) && (kept.length > 0 || now.length > 0))
            continue;
        (void)printf("\n  tests/unit/golden/%s.trace:%d: the protocol's course has changed.\n"
                     "    kept: %.*s\n"
                     "    now:  %.*s\n"
                     "  If that is meant, this writes all traces anew, and the diff is to be "
                     "explained:\n"
                     "    COORD_GOLDEN_WRITE=1 build/test/tests/golden/test_golden\n",
                     name, number, (int)a.length, (const char *)a.data, (int)b.length,
                     (const char *)b.data);
        return;
    }
}

static void replay(const char *name, void (*scenario)(struct cell *c, struct trace *t))
{
    struct cell *c = cell_new();
    struct trace *t = check_calloc(1, sizeof *t);
    struct buffer kept = BUFFER_INIT;
    bool same = true;

    trace_init(t, c);
    scenario(c, t);
    if (getenv("COORD_GOLDEN_WRITE") != NULL) {
        write_kept(name, trace_text(t));
    } else {
        read_kept(name, &kept);
        same = slice_equal(buffer_slice(&kept), trace_text(t));
        if (!same)
            say_difference(name, buffer_slice(&kept), trace_text(t));
    }
    CU_ASSERT_TRUE(same);
    buffer_release(&kept);
    c->listen = NULL;
    cell_free(c);
    trace_release(t);
    free(t);
}

static void test_golden__the_first_leader(void)
{
    replay("first-leader", scenario_first_leader);
}

static void test_golden__a_write(void)
{
    replay("write", scenario_write);
}

static void test_golden__a_write_and_slow_disks(void)
{
    replay("slow-disks", scenario_slow_disks);
}

static void test_golden__reads(void)
{
    replay("reads", scenario_reads);
}

static void test_golden__a_lock_is_passed_on(void)
{
    replay("lock-passed-on", scenario_lock_passed_on);
}

static void test_golden__a_leader_dies_with_a_write_that_most_hold(void)
{
    replay("write-of-most", scenario_write_of_most);
}

static void test_golden__a_leader_dies_with_a_write_that_few_hold(void)
{
    replay("write-of-few", scenario_write_of_few);
}

static void test_golden__a_leader_dies_with_a_write_that_none_hold(void)
{
    replay("write-of-one", scenario_write_of_one);
}

static void test_golden__who_was_bound_for_longest_deposes_nobody(void)
{
    replay("straggler", scenario_straggler);
}

static void test_golden__a_leader_hands_over(void)
{
    replay("hand-over", scenario_hand_over);
}

static void test_golden__one_that_was_away_gets_the_log(void)
{
    replay("log-for-one-away", scenario_log_for_one_away);
}

static void test_golden__one_that_was_away_for_long_gets_the_state(void)
{
    replay("state-for-one-away", scenario_state_for_one_away);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_golden__the_first_leader),
        TEST(test_golden__a_write),
        TEST(test_golden__a_write_and_slow_disks),
        TEST(test_golden__reads),
        TEST(test_golden__a_lock_is_passed_on),
        TEST(test_golden__a_leader_dies_with_a_write_that_most_hold),
        TEST(test_golden__a_leader_dies_with_a_write_that_few_hold),
        TEST(test_golden__a_leader_dies_with_a_write_that_none_hold),
        TEST(test_golden__who_was_bound_for_longest_deposes_nobody),
        TEST(test_golden__a_leader_hands_over),
        TEST(test_golden__one_that_was_away_gets_the_log),
        TEST(test_golden__one_that_was_away_for_long_gets_the_state),
    };

    return run_suite("golden", cases, sizeof cases / sizeof cases[0], argc, argv);
}
