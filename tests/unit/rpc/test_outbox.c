/* test_outbox.c - waiting messages share their values, and leave as they came. */
#include <string.h>

#include "coordd/contract/event.h"
#include "coordd/rpc/turns/outbox.h"
#include "libcoord/base/prng.h"
#include "libcoord/base/varint.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>

enum {
    BOXES = 100,
    VALUE_BYTES = 200000,
    ROUNDS = 2000,
    NUMBER_TAG = 1 << 3,
    BYTES_TAG = 2 << 3 | 2
};

static struct outboxes all;
static struct outbox boxes[BOXES];
static uint8_t value[VALUE_BYTES];

static void put_varint(struct buffer *b, uint64_t number)
{
    (void)varint_put(buffer_extend(b, varint_length(number)), number);
}

/* Returns `content` within `depth` messages, each of which has `number` before and after it. */
static struct blob *wrap(struct slice content, int depth, uint64_t number)
{
    struct blob *inner = blob_copy(content);

    for (int i = 0; i < depth; i++) {
        struct buffer b = BUFFER_INIT;

        put_varint(&b, NUMBER_TAG);
        put_varint(&b, number);
        put_varint(&b, BYTES_TAG);
        put_varint(&b, inner->length);
        buffer_put(&b, inner->data, inner->length);
        put_varint(&b, NUMBER_TAG);
        put_varint(&b, number);
        blob_unref(inner);
        inner = blob_copy(buffer_slice(&b));
        buffer_release(&b);
    }
    return inner;
}

static void test_outbox__a_value_is_stored_once_for_all_streams(void)
{
    memset(value, 'x', sizeof value);
    for (int i = 0; i < BOXES; i++) {
        struct blob *message =
            wrap(slice_of(value, sizeof value), 3 + i % 3, (uint64_t)i << i % 40);

        outbox_init(&boxes[i]);
        outbox_put(&all, &boxes[i], message);
        blob_unref(message);
    }
    CU_ASSERT_EQUAL(all.values.count, 1);
    CU_ASSERT(all.stored_bytes < OUTBOXES_UNSHARED_BYTES + 3 * VALUE_BYTES);
    for (int i = 0; i < BOXES; i++)
        outbox_clear(&all, &boxes[i]);
    CU_ASSERT_EQUAL(all.stored_bytes, 0);
    CU_ASSERT_EQUAL(all.values.count, 0);
}

static struct blob *draw_message(struct prng *r)
{
    static const size_t lengths[] = {0, 9, STREAM_LARGE_BYTES, STREAM_LARGE_BYTES + 1, VALUE_BYTES};
    struct blob *m = wrap(slice_of(value, lengths[prng_below(r, 5)]), (int)prng_below(r, 9),
                          prng_next(r) >> prng_below(r, 64));

    if (m->length > 40 && prng_chance(r, 1, 4)) /* it is no protobuf any more */
        m->data[prng_below(r, 40)] = (uint8_t)prng_next(r);
    return m;
}

static void test_outbox__any_bytes_leave_unchanged_and_in_order(void)
{
    static struct buffer sent[BOXES], taken[BOXES];
    struct prng r;
    size_t most_values = 0;

    prng_init(&r, 1);
    prng_fill(&r, value, sizeof value);
    for (int i = 0; i < BOXES; i++)
        outbox_init(&boxes[i]);
    for (int round = 0; round < ROUNDS; round++) {
        uint64_t i = prng_below(&r, BOXES);
        struct blob *m = draw_message(&r);

        buffer_put(&sent[i], m->data, m->length);
        if (outbox_wants(&boxes[i], m))
            outbox_put(&all, &boxes[i], m);
        else
            buffer_put(&taken[i], m->data, m->length);
        blob_unref(m);
        if (prng_chance(&r, 1, 3))
            (void)outbox_take(&all, &boxes[i], 1, &taken[i]);
        CU_ASSERT_EQUAL_FATAL(taken[i].length + boxes[i].bytes, sent[i].length);
        most_values = all.values.count > most_values ? all.values.count : most_values;
    }
    for (int i = 0; i < BOXES; i++) {
        (void)outbox_take(&all, &boxes[i], SIZE_MAX, &taken[i]);
        CU_ASSERT(slice_equal(buffer_slice(&taken[i]), buffer_slice(&sent[i])));
        buffer_release(&sent[i]);
        buffer_release(&taken[i]);
    }
    CU_ASSERT(most_values > 1);
    CU_ASSERT_EQUAL(all.stored_bytes, 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_outbox__a_value_is_stored_once_for_all_streams),
        TEST(test_outbox__any_bytes_leave_unchanged_and_in_order),
    };

    return run_suite("outbox", cases, sizeof cases / sizeof cases[0], argc, argv);
}
