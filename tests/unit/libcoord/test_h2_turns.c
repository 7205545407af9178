/* test_h2_turns.c - large messages take turns, so that no server closes the connection for them. */
#include "libcoord/src/io/h2.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>

enum { MIB = 1024 * 1024, AT_ONCE = H2_BEGUN_BYTES_MAX / MIB, CALLS = AT_ONCE + 8 };

static struct h2 h;
static struct h2_call calls[CALLS + 1], beats = {.method = "/beats", .is_urgent = true};

static void on_end(struct h2_call *call, enum h2_outcome outcome, const char *why)
{
    (void)call, (void)outcome, (void)why;
}

/* Sends all that the windows allow, and returns the number of partly sent messages. */
static int flush(void)
{
    struct buffer out = BUFFER_INIT;
    int partly_sent = 0;
    do {
        buffer_clear(&out);
        h2_output(&h, &out, MIB);
    } while (out.length > 0);
    buffer_release(&out);
    for (int i = 0; i < CALLS; i++)
        partly_sent += calls[i].sent_bytes > 0 && !list_empty(&calls[i].queue);
    return partly_sent;
}

static void test_h2__large_messages_wait_for_their_turn_and_keepalives_pass(void)
{
    static const struct h2_events events = {.end = on_end};
    static const uint8_t settings[] = {0, 0, 0, 4, 0, 0, 0, 0, 0};
    static const uint8_t wide_connection[] = {0, 0, 4, 8, 0, 0, 0, 0, 0, 0x40, 0, 0, 0};
    static const uint8_t wide_streams[] = {0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0x40, 0, 0, 0};
    static uint8_t content[MIB];

    h2_init(&h, "test", &events);
    h2_input(&h, slice_of(settings, sizeof settings));
    h2_input(&h, slice_of(wide_connection, sizeof wide_connection));
    for (int i = 0; i <= CALLS; i++) {
        calls[i].method = "/test";
        h2_begin(&h, &calls[i]);
        h2_send(&h, &calls[i], slice_of(content, i < CALLS ? MIB : 100));
    }
    CU_ASSERT_EQUAL(flush(), AT_ONCE);
    CU_ASSERT_TRUE(list_empty(&calls[CALLS].queue));
    h2_begin(&h, &beats);
    h2_send(&h, &beats, slice_of(content, 30000));
    CU_ASSERT_EQUAL(flush(), AT_ONCE);
    CU_ASSERT_TRUE(list_empty(&beats.queue));

    h2_cancel(&h, &calls[0]);
    h2_cancel(&h, &calls[AT_ONCE]);
    CU_ASSERT_EQUAL(flush(), AT_ONCE);

    h2_input(&h, slice_of(wide_streams, sizeof wide_streams));
    CU_ASSERT_EQUAL(flush(), 0);
    for (int i = 0; i < CALLS; i++)
        CU_ASSERT_TRUE(list_empty(&calls[i].queue));
    CU_ASSERT_EQUAL(h.begun_bytes, 0);
    h2_release(&h, "done");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_h2__large_messages_wait_for_their_turn_and_keepalives_pass),
    };
    return run_suite("h2_turns", cases, sizeof cases / sizeof cases[0], argc, argv);
}
