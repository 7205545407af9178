/* test_narrow.c - the messages that the server packs with a narrow descriptor. */
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/narrow.h"
#include "tests/support/runner.h"

enum { BYTES_MAX = 1024 };

/* `kept` counts the fields outside the oneof that are set, or are strings. */
static void expect_same_bytes(ProtobufCMessage *message, unsigned choice, unsigned kept)
{
    const ProtobufCMessageDescriptor *whole = message->descriptor;
    uint8_t expected[BYTES_MAX], found[BYTES_MAX];
    size_t length = protobuf_c_message_pack(message, expected);
    struct narrow n;

    narrow_message(&n, message, choice);
    CU_ASSERT_EQUAL(n.descriptor.n_fields, kept + (choice != 0));
    CU_ASSERT_EQUAL(protobuf_c_message_get_packed_size(message), length);
    CU_ASSERT_EQUAL(protobuf_c_message_pack(message, found), length);
    CU_ASSERT_EQUAL(memcmp(found, expected, length), 0);
    message->descriptor = whole;
}

static void try_every_choice(ProtobufCMessage *message, unsigned kept)
{
    static max_align_t room[BYTES_MAX];
    void *body = room;

    expect_same_bytes(message, 0, kept);
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &message->descriptor->fields[i];
        if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
            continue;
        protobuf_c_message_init(f->descriptor, body);
        memcpy((char *)message + f->quantifier_offset, &f->id, sizeof f->id);
        memcpy((char *)message + f->offset, &body, sizeof body);
        expect_same_bytes(message, f->id, kept);
    }
}

static void test_narrow__commands_and_answers_keep_their_bytes(void)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    char text[] = "text";

    expect_same_bytes(&command.base, 0, 1);
    expect_same_bytes(&answer.base, 0, 1);
    command.pins = command.awaits_permits = 1;
    command.level = 6;
    command.answered_above = UINT64_C(1) << 32;
    command.session = command.seq = command.lowest = answer.revision = answer.epoch = 300;
    command.principal = answer.message = text;
    answer.status = COORD__V1__STATUS__QUOTA;
    try_every_choice(&command.base, 8);
    try_every_choice(&answer.base, 4);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_narrow__commands_and_answers_keep_their_bytes),
    };
    return run_suite("narrow", cases, sizeof cases / sizeof cases[0], argc, argv);
}
