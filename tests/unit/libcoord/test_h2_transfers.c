/* test_h2_transfers.c - which input shows that a large message advances. A server that renews no
 * lease may still send the other kinds. */
#include "libcoord/src/io/h2.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>

static struct h2 h;

static void on_message(struct h2_call *call, struct buffer bytes)
{
    (void)call;
    buffer_release(&bytes);
}

static void on_end(struct h2_call *call, enum h2_outcome outcome, const char *why)
{
    (void)call, (void)outcome, (void)why;
}

#define IS_TRANSFER(frame) is_transfer(slice_of(frame, sizeof(frame) - 1))

static bool is_transfer(struct slice frame)
{
    struct buffer out = BUFFER_INIT;

    h.input_ns++;
    h2_input(&h, frame);
    h2_output(&h, &out, SIZE_MAX);
    buffer_release(&out);
    CU_ASSERT_PTR_NULL(h2_failure(&h));
    return h.transfer_ns == h.input_ns;
}

static void test_h2_transfers__only_parts_of_messages_and_large_window_updates_count(void)
{
    static const struct h2_events events = {.message = on_message, .end = on_end};
    static struct h2_call call = {.method = "/test", .joined_bytes_max = 1};

    h2_init(&h, "test", &events);
    h2_begin(&h, &call);
    CU_ASSERT_FALSE(IS_TRANSFER("\0\0\0\4\0\0\0\0\0")); /* SETTINGS */
    CU_ASSERT_FALSE(IS_TRANSFER("\0\0\24\1\4\0\0\0\1\210\17\20\20application/grpc"));
    CU_ASSERT_FALSE(IS_TRANSFER("\0\0\10\6\0\0\0\0\0a ping.."));
    CU_ASSERT_FALSE(IS_TRANSFER("\0\0\4\10\0\0\0\0\0\0\0\0\60"));   /* a KeepAlive's window */
    CU_ASSERT_FALSE(IS_TRANSFER("\0\0\7\0\0\0\0\0\1\0\0\0\0\2ab")); /* a whole message */
    CU_ASSERT_TRUE(IS_TRANSFER("\0\0\4\10\0\0\0\0\0\0\0\200\0"));   /* a window of 32 KiB */
    CU_ASSERT_EQUAL(call.transfer_ns, 0);
    CU_ASSERT_TRUE(IS_TRANSFER("\0\0\6\0\0\0\0\0\1\0\0\0\0\2a")); /* the first half of one */
    CU_ASSERT_TRUE(IS_TRANSFER("\0\0\1\0\0\0\0\0\1b"));
    CU_ASSERT_EQUAL(call.transfer_ns, h.input_ns);
    h2_release(&h, "done");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_h2_transfers__only_parts_of_messages_and_large_window_updates_count),
    };

    return run_suite("h2_transfers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
