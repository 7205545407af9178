/* test_unpack.c - the single pass agrees with protobuf-c, on drawn and on damaged messages. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coord/v1/bft.pb-c.h"
#include "coord/v1/coord.pb-c.h"
#include "coord/v1/replica.pb-c.h"
#include "coord/v1/zookeeper.pb-c.h"
#include "libcoord/base/check.h"
#include "libcoord/base/prng.h"
#include "libcoord/base/unpack.h"
#include "tests/support/runner.h"

enum { ROUNDS = 5000, DAMAGES = 8, ARENA_BYTES = 16 * 1024 * 1024 };

static const ProtobufCMessageDescriptor *const reply = &coord__v1__session_reply__descriptor;

static void put_varint(struct buffer *b, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        buffer_put_u8(b, (uint8_t)(value | 0x80));
    buffer_put_u8(b, (uint8_t)value);
}

static void draw_message(struct prng *p, const ProtobufCMessageDescriptor *type, struct buffer *b);

static void draw_field(struct prng *p, const ProtobufCFieldDescriptor *f, struct buffer *b)
{
    struct buffer part = BUFFER_INIT;
    uint64_t number = prng_next(p), tag = (uint64_t)f->id << 3;

    if (f->type == PROTOBUF_C_TYPE_FIXED64) {
        put_varint(b, tag | PROTOBUF_C_WIRE_TYPE_64BIT);
        buffer_put_u64(b, number);
        return;
    }
    if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
        draw_message(p, f->descriptor, &part);
    } else if (f->type == PROTOBUF_C_TYPE_STRING || f->type == PROTOBUF_C_TYPE_BYTES) {
        for (uint64_t i = 0; i < number % 12; i++)
            buffer_put_u8(&part, (uint8_t)prng_next(p));
    } else {
        put_varint(b, tag);
        put_varint(b, f->type == PROTOBUF_C_TYPE_BOOL ? number % 3 : number >> prng_below(p, 64));
        return;
    }
    put_varint(b, tag | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED);
    put_varint(b, part.length);
    buffer_put(b, part.data, part.length);
    buffer_release(&part);
}

static void draw_message(struct prng *p, const ProtobufCMessageDescriptor *type, struct buffer *b)
{
    uint64_t choice = prng_below(p, type->n_fields + 1);

    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &type->fields[i];
        uint64_t count = prng_below(p, f->label == PROTOBUF_C_LABEL_REPEATED ? 6 : 2);

        if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
            count = i == choice;
        for (count += prng_chance(p, 1, 300); count > 0; count--)
            draw_field(p, f, b);
    }
}

static struct slice packed(struct arena *a, const ProtobufCMessage *m)
{
    uint8_t *bytes = arena_take(a, protobuf_c_message_get_packed_size(m));

    return slice_of(bytes, protobuf_c_message_pack(m, bytes));
}

/* Returns whether the single pass took the bytes. */
static bool compare(struct arena *a, const ProtobufCMessageDescriptor *type, struct slice bytes)
{
    ProtobufCAllocator allocator = arena_allocator(a);

    arena_reset(a);
    const ProtobufCMessage *ours = unpack_message(a, type, bytes);
    const ProtobufCMessage *theirs =
        protobuf_c_message_unpack(type, &allocator, bytes.length, bytes.data);
    CU_ASSERT_EQUAL_FATAL(ours == NULL, theirs == NULL);
    if (ours != NULL)
        CU_ASSERT_TRUE_FATAL(slice_equal(packed(a, ours), packed(a, theirs)));
    return unpack_in_one_pass(a, type, bytes) != NULL;
}

static void compare_drawn(const ProtobufCMessageDescriptor *type)
{
    struct buffer b = BUFFER_INIT;
    struct arena a;
    struct prng p;
    int taken = 0;

    prng_init(&p, 1);
    arena_init(&a, ARENA_BYTES);
    for (int round = 0; round < ROUNDS; round++) {
        buffer_clear(&b);
        draw_message(&p, type, &b);
        if (prng_chance(&p, 1, 4)) /* two joined messages */
            draw_message(&p, type, &b);
        taken += compare(&a, type, buffer_slice(&b));
        for (int i = 0; b.length > 0 && i < DAMAGES; i++) {
            size_t length = i == 0 ? prng_between(&p, 1, b.length) : b.length;
            uint8_t *copy = memcpy(check_malloc(length), b.data, length);
            size_t at = prng_below(&p, length);

            copy[at] ^= (uint8_t)(1u << prng_below(&p, 8));
            (void)compare(&a, type, slice_of(copy, length));
            free(copy);
        }
    }
    CU_ASSERT_TRUE(taken > ROUNDS / 10);
    buffer_release(&b);
    arena_release(&a);
}

/* Every type that is passed to unpack_message. */
static void test_unpack__agrees_with_protobuf_c(void)
{
    compare_drawn(reply);
    compare_drawn(&coord__v1__stale_reply__descriptor);
    compare_drawn(&coord__v1__stale_request__descriptor);
    compare_drawn(&coord__v1__stale_read__descriptor);
    compare_drawn(&coord__v1__answer__descriptor);
    compare_drawn(&coord__v1__batch__descriptor);
    compare_drawn(&coord__v1__session_request__descriptor);
    compare_drawn(&coord__v1__keep_alive_request__descriptor);
    compare_drawn(&coord__v1__execute_request__descriptor);
    compare_drawn(&coord__v1__zoo_keeper_request__descriptor);
    compare_drawn(&coord__v1__zoo_keeper_reply__descriptor);
    compare_drawn(&coord__v1__envelope__descriptor);
    compare_drawn(&coord__v1__message__descriptor);
    compare_drawn(&coord__v1__bft__message__descriptor);
    compare_drawn(&coord__v1__bft__inputs__descriptor);
}

/* A server writes the scalars of a StaleReply before its items, and joins several replies. */
static void test_unpack__joined_stale_replies_take_one_pass(void)
{
    static const uint8_t bytes[] = {16, 1, 24, 1, 10, 4, 10, 2, 8, 7, 24, 2, 10, 4, 10, 2, 8, 8};
    struct arena a;

    arena_init(&a, ARENA_BYTES);
    CU_ASSERT_TRUE(compare(&a, &coord__v1__stale_reply__descriptor, slice_of(bytes, sizeof bytes)));
    arena_release(&a);
}

static void test_unpack__a_full_arena_gives_null(void)
{
    /* Two redirects, to "a" and to "b". */
    static const uint8_t bytes[] = {10, 5, 26, 3, 18, 1, 'a', 10, 5, 26, 3, 18, 1, 'b'};
    enum { ENOUGH_BYTES = 1024 };

    for (size_t room = 0; room <= ENOUGH_BYTES; room++) {
        struct arena a;

        arena_init(&a, room);
        const Coord__V1__SessionReply *m = unpack_message(&a, reply, slice_of(bytes, sizeof bytes));
        if (m == NULL) {
            CU_ASSERT_TRUE(room < ENOUGH_BYTES);
        } else {
            CU_ASSERT_TRUE(m->n_items == 2 && strcmp(m->items[1]->redirect->address, "b") == 0);
        }
        arena_release(&a);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_unpack__agrees_with_protobuf_c),
        TEST(test_unpack__joined_stale_replies_take_one_pass),
        TEST(test_unpack__a_full_arena_gives_null),
    };

    return run_suite("unpack", cases, sizeof cases / sizeof cases[0], argc, argv);
}
