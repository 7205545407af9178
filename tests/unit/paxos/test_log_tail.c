/* test_log_tail.c - the count of bytes by which the log in memory is trimmed. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/log_tail.h"
#include "tests/support/runner.h"

static void put(struct log *log, uint64_t slot, const char *text)
{
    struct log_entry entry = {
        .slot = slot, .kind = ENTRY_BATCH, .value = blob_copy(slice_of_string(text))};

    log_put(log, &entry);
    blob_unref(entry.value);
}

static void test_log_tail__a_replaced_or_dropped_value_takes_no_room(void)
{
    struct log log;

    log_init(&log);
    put(&log, 1, "of an earlier leader");
    put(&log, 2, "ab");
    put(&log, 1, "c");
    CU_ASSERT_EQUAL(log.bytes, 3);
    log_drop_before(&log, 3);
    CU_ASSERT_EQUAL(log.bytes, 0);
    log_release(&log);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_log_tail__a_replaced_or_dropped_value_takes_no_room),
    };

    return run_suite("log_tail", cases, sizeof cases / sizeof cases[0], argc, argv);
}
