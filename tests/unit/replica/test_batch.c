/* test_batch.c - commands gather into values that decode to the same commands. */
#include "coordd/service/batch.h"
#include "coordd/service/wire.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>

static Coord__V1__Put put = COORD__V1__PUT__INIT;

static Coord__V1__Command command(uint64_t seq)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;

    put.path = (char *)(uintptr_t) "/a";
    c.session = 4;
    c.seq = seq;
    c.op_case = COORD__V1__COMMAND__OP_PUT;
    c.put = &put;
    return c;
}

static void test_batch__a_value_decodes_to_what_was_gathered(void)
{
    struct batch_queue q;
    struct batch *b;
    struct blob *value;
    Coord__V1__Batch *got;
    uint32_t ahead;

    batch_queue_init(&q);
    for (uint64_t seq = 1; seq <= 3; seq++) {
        Coord__V1__Command c = command(seq);

        CU_ASSERT_TRUE(batch_queue_add(&q, &c, seq * 10, &ahead));
        CU_ASSERT_EQUAL(ahead, 0);
    }
    b = batch_queue_take(&q);
    CU_ASSERT_PTR_NOT_NULL_FATAL(b);
    CU_ASSERT_EQUAL(b->origins[2], 30);
    value = batch_value(b, 123456, 0, false);
    got = coord__v1__batch__unpack(NULL, value->length, value->data);
    CU_ASSERT_PTR_NOT_NULL_FATAL(got);
    CU_ASSERT_EQUAL(got->time_ms, 123456);
    CU_ASSERT_EQUAL_FATAL(got->n_commands, 3);
    CU_ASSERT_EQUAL(got->commands[2]->seq, 3);
    CU_ASSERT_STRING_EQUAL(got->commands[0]->put->path, "/a");
    coord__v1__batch__free_unpacked(got, NULL);
    blob_unref(value);
    batch_free(b);
    CU_ASSERT_PTR_NULL(batch_queue_take(&q));
}

static void test_batch__a_full_one_is_closed_and_a_full_queue_refuses(void)
{
    struct batch_queue q;
    uint32_t ahead = 0, taken = 0;

    batch_queue_init(&q);
    for (;;) {
        Coord__V1__Command c = command(taken + 1);

        if (!batch_queue_add(&q, &c, 0, &ahead))
            break;
        CU_ASSERT_EQUAL(ahead, taken / BATCH_COMMANDS_MAX);
        taken++;
    }
    CU_ASSERT_EQUAL(taken, BATCH_COMMANDS_MAX * BATCH_QUEUE_MAX);
    CU_ASSERT_EQUAL(batch_queue_first(&q)->commands_count, BATCH_COMMANDS_MAX);
    batch_queue_clear(&q);
    CU_ASSERT_PTR_NULL(batch_queue_first(&q));
}

static void test_batch__sizes_are_what_is_written(void)
{
    const uint64_t values[] = {0, 1, 127, 128, 16383, 16384, UINT64_MAX};

    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        struct buffer b = BUFFER_INIT;

        wire_put_varint(&b, 20, values[i]);
        CU_ASSERT_EQUAL(b.length, wire_varint_size(20, values[i]));
        buffer_clear(&b);
        wire_put_bytes(&b, 3, slice_of("0123456789", i));
        CU_ASSERT_EQUAL(b.length, wire_bytes_size(3, i));
        buffer_release(&b);
    }
}

enum { LEASE_NS = 1000, VALUE_BYTES = 10000 };

/* Fills the queue, and has all of it chosen. Returns the size of the largest batch. */
static size_t burst(struct batch_queue *q, int64_t each_ns)
{
    static uint8_t value[VALUE_BYTES];
    Coord__V1__Command c = command(1);
    Coord__V1__Put large = put;
    size_t largest = 0, all = 0;
    struct batch *b;
    uint32_t ahead;

    large.content = (ProtobufCBinaryData){sizeof value, value};
    c.put = &large;
    while (batch_queue_add(q, &c, 0, &ahead))
        all++;
    CU_ASSERT_EQUAL(all, (size_t)BATCH_QUEUE_MAX * (BATCH_BYTES_MAX / VALUE_BYTES));
    while ((b = batch_queue_take(q)) != NULL) {
        largest = b->bytes.length > largest ? b->bytes.length : largest;
        q->now_ns += each_ns;
        batch_queue_chosen(q, b, LEASE_NS, 0);
        batch_free(b);
    }
    return largest;
}

static void test_batch__size_follows_the_speed_of_the_links(void)
{
    struct batch_queue q;

    batch_queue_init(&q);
    CU_ASSERT_TRUE(burst(&q, LEASE_NS / 3) <= BATCH_BYTES_FIRST);
    for (size_t size = BATCH_BYTES_FIRST; size <= BATCH_BYTES_MAX; size *= 2) {
        size_t largest = burst(&q, 1);

        CU_ASSERT_TRUE(largest > size / 2 && largest <= size);
    }
    (void)burst(&q, LEASE_NS);
    CU_ASSERT_TRUE(burst(&q, 1) <= BATCH_BYTES_FIRST);
    batch_queue_clear(&q);
    CU_ASSERT_TRUE(burst(&q, 1) <= BATCH_BYTES_FIRST);
}

static void test_batch__it_finds_the_command_that_reached_the_leader_first(void)
{
    static const int64_t held_ns[] = {0, 5, 700, 600, 0};
    static uint8_t content[300]; /* so that a length takes two bytes */
    struct batch_queue q;
    uint32_t ahead;

    batch_queue_init(&q);
    put.content = (ProtobufCBinaryData){sizeof content, content};
    for (uint32_t i = 0; i < sizeof held_ns / sizeof *held_ns; i++) {
        Coord__V1__Command c = command(i + 1);

        q.now_ns = 1000 + 10 * (int64_t)i;
        q.held_ns = held_ns[i];
        CU_ASSERT_TRUE(batch_queue_add(&q, &c, 0, &ahead));
    }
    put.content = (ProtobufCBinaryData){0};
    const struct batch *b = batch_queue_first(&q);
    Coord__V1__Command *oldest = batch_command(b, b->oldest);

    CU_ASSERT_EQUAL(oldest->seq, 3);
    CU_ASSERT_TRUE(b->oldest_entered_ns == 1020 && b->oldest_held_ns == 700);
    coord__v1__command__free_unpacked(oldest, NULL);
    batch_queue_clear(&q);
}

static const struct test_case cases[] = {
    TEST(test_batch__it_finds_the_command_that_reached_the_leader_first),
    TEST(test_batch__a_value_decodes_to_what_was_gathered),
    TEST(test_batch__a_full_one_is_closed_and_a_full_queue_refuses),
    TEST(test_batch__sizes_are_what_is_written),
    TEST(test_batch__size_follows_the_speed_of_the_links),
};

int main(int argc, char **argv)
{
    return run_suite("batch", cases, sizeof cases / sizeof *cases, argc, argv);
}
