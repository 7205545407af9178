/* test_audit.c - the audit log's coalescing, bounds and rotation. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/host/audit_file.h"
#include "coordd/host/audit_queue.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

static struct audit_queue q;

static struct audit_time at(int64_t ms)
{
    return (struct audit_time){.now_ns = ms_to_ns(ms), .wall_ms = ms};
}

static const char *finish(int64_t ms)
{
    audit_queue_finish(&q, at(ms));
    buffer_put_u8(&q.lines, 0);
    return (const char *)q.lines.data;
}

static void test_audit__a_thousand_equal_denials_are_one_line_a_minute(void)
{
    audit_queue_init(&q);
    for (int64_t ms = 0; ms <= 120000; ms += 60) {
        audit_queue_add(&q, AUDIT_CLASS_REFUSAL, "denied", at(ms));
        (void)audit_queue_tick(&q, at(ms));
    }
    CU_ASSERT_EQUAL(audit_queue_tick(&q, at(120001)), ms_to_ns(180000));
    CU_ASSERT_EQUAL(audit_queue_tick(&q, at(180000)), NEVER_NS);
    CU_ASSERT_STRING_EQUAL(finish(180000), "1970-01-01T00:00:00.000Z denied times=1\n"
                                           "1970-01-01T00:01:00.000Z denied times=1000\n"
                                           "1970-01-01T00:02:00.000Z denied times=1000\n");
    buffer_release(&q.lines);
}

static void test_audit__a_flood_of_denials_is_bounded_and_counted(void)
{
    enum { SECONDS = 20 };
    char text[32];
    long sum = 0, lines = 0;
    audit_queue_init(&q);
    for (int ms = 0; ms < SECONDS * 1000; ms++) {
        snprintf(text, sizeof text, "denied n=%d", ms / 2);
        audit_queue_add(&q, AUDIT_CLASS_REFUSAL, text, at(ms));
        (void)audit_queue_tick(&q, at(ms));
    }
    CU_ASSERT_EQUAL(q.repeats.count, AUDIT_REPEATS_MAX);
    for (const char *c = finish(SECONDS * 1000); (c = strstr(c, "times=")) != NULL; c++, lines++)
        sum += strtol(c + strlen("times="), NULL, 10);
    CU_ASSERT_EQUAL(sum, SECONDS * 1000);
    CU_ASSERT(lines <= SECONDS * (AUDIT_REFUSALS_PER_SECOND + 1) + AUDIT_REPEATS_MAX);
    buffer_release(&q.lines);
}

static void test_audit__a_full_queue_still_takes_administrative_entries(void)
{
    audit_queue_init(&q);
    while (q.lines.length < AUDIT_QUEUE_BYTES_MAX)
        audit_queue_add(&q, AUDIT_CLASS_WRITE, "write", at(0));
    size_t full = q.lines.length;
    audit_queue_add(&q, AUDIT_CLASS_WRITE, "write", at(0));
    audit_queue_add(&q, AUDIT_CLASS_REFUSAL, "denied", at(0));
    audit_queue_add(&q, AUDIT_CLASS_ADMIN, "step-down", at(0));
    CU_ASSERT_STRING_EQUAL(finish(0) + full, "1970-01-01T00:00:00.000Z step-down\n"
                                             "1970-01-01T00:00:00.000Z dropped times=2\n");
    CU_ASSERT_TRUE(slice_equal(buffer_slice(&q.admin_lines),
                               slice_of_string("1970-01-01T00:00:00.000Z step-down\n")));
    buffer_release(&q.admin_lines);
    buffer_release(&q.lines);
}

static void test_audit__four_files_keep_the_newest_whole_lines(void)
{
    static const char all[] = "0\n1\n2\n3\n4\n5\n6\n7\n8\n";
    static const char *const files[][2] = {
        {"", "8\n"}, {".1", "6\n7\n"}, {".2", "4\n5\n"}, {".3", "2\n3\n"}};
    char dir[] = "/tmp/coord-audit-XXXXXX", current[48], path[64];
    struct buffer lines = BUFFER_INIT;
    buffer_put(&lines, all, strlen(all));
    snprintf(current, sizeof current, "%s/audit.log", dir);
    CU_ASSERT_EQUAL(audit_file_append(current, 5, &lines), ENOENT);
    CU_ASSERT_EQUAL(lines.length, strlen(all));
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(dir));
    snprintf(current, sizeof current, "%s/audit.log", dir);
    CU_ASSERT_EQUAL(audit_file_append(current, 5, &lines), 0);
    for (int i = 0; i < AUDIT_FILES; i++) {
        char text[16] = "";
        snprintf(path, sizeof path, "%s%s", current, files[i][0]);
        FILE *file = fopen(path, "r");
        CU_ASSERT_PTR_NOT_NULL_FATAL(file);
        CU_ASSERT(fread(text, 1, sizeof text - 1, file) > 0);
        CU_ASSERT_STRING_EQUAL(text, files[i][1]);
        fclose(file);
        unlink(path);
    }
    CU_ASSERT_EQUAL(rmdir(dir), 0);
    buffer_release(&lines);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_audit__a_thousand_equal_denials_are_one_line_a_minute),
        TEST(test_audit__a_flood_of_denials_is_bounded_and_counted),
        TEST(test_audit__a_full_queue_still_takes_administrative_entries),
        TEST(test_audit__four_files_keep_the_newest_whole_lines),
    };
    return run_suite("audit", cases, sizeof cases / sizeof cases[0], argc, argv);
}
