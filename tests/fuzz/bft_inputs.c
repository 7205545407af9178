/* bft_inputs.c - inputs and receipts from clients and liars, into one member.
 *
 * An input's hash is its first byte, which also gives its stream and number. A signature is genuine
 * if its first byte is 0. */
#include "coord/v1/bft.pb-c.h"
#include "coordd/byzantine/replica/inputs/inputs.h"
#include "libcoord/base/units.h"
#include "tests/fuzz/fuzz.h"

enum op { OP_PEER, OP_CLIENT, OP_TIME, OP_APPLY, OP_KINDS };
enum { SELF = 2, STREAMS = 4 };

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    return op % OP_KINDS == OP_PEER ? &coord__v1__bft__inputs__descriptor : NULL;
}

static void hash(void *context, struct slice text, struct bft_hash *ret)
{
    (void)context;
    *ret = (struct bft_hash){{text.length > 0 ? text.data[0] : 0}};
}

static void sign(void *context, struct slice text, struct bft_signature *ret)
{
    (void)context;
    (void)text;
    *ret = (struct bft_signature){0};
}

static bool verify(void *context, uint32_t member, struct slice text, const struct bft_signature *s)
{
    (void)context;
    (void)text;
    return member < BFT_MEMBERS && s->bytes[0] == 0;
}

static bool classify(struct slice input, struct input_class *ret)
{
    uint8_t first = input.length > 0 ? input.data[0] : 0;

    *ret = (struct input_class){.receipts = 3 + (first >> 7),
                                .among = BFT_ALL,
                                .stream = first % STREAMS,
                                .number = first % 64 / STREAMS,
                                .party = first % 3,
                                .requests = (uint32_t)input.length * 64};
    return first != 0;
}

static struct input_turn turn(void *context, struct slice input, const struct input_class *class)
{
    (void)input;
    return (struct input_turn){.next = ((const uint64_t *)context)[class->stream]};
}

static void send(void *context, uint32_t members, struct blob *bytes)
{
    struct body b;

    (void)context;
    DEMAND(members != 0 && (members >> SELF & 1) == 0 && body_decode(blob_slice(bytes), &b));
    body_release(&b);
}

static void play(const struct bft_key_set *t, struct inputs *p, const struct fuzz_part *part,
                 int64_t now_ns)
{
    struct bft_block block = {.time_ms = part->arg, .body = blob_copy(part->bytes)};

    (void)body_is_valid(t, classify, &block);
    if (part->op % OP_KINDS == OP_PEER && part->arg % BFT_MEMBERS != SELF)
        inputs_take(p, part->arg % BFT_MEMBERS, blob_slice(block.body), now_ns);
    else if (part->op % OP_KINDS == OP_CLIENT)
        (void)inputs_receive(p, blob_slice(block.body), now_ns);
    blob_unref(block.body);
    while ((block.body = inputs_compose(p, &block.time_ms)) != NULL) {
        DEMAND(block.time_ms <= RECEIPT_AHEAD_MS && body_is_valid(t, classify, &block));
        blob_unref(block.body);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    uint64_t nexts[STREAMS] = {0}, applied = 0;
    int64_t now_ns = 0;
    struct fuzz_part part;
    struct bft_key_set key_set;
    struct inputs *p;
    struct bft *b;
    const char *why;

    bft_key_set_init(&key_set, &(struct bft_functions){NULL, hash, sign, verify, NULL},
                     &(struct bft_origin){0});
    DEMAND(bft_new(&key_set, SELF, &(struct bft_stored){0}, &b, &why) == ERR_OK);
    p = inputs_new(&key_set, SELF, b, &(struct inputs_host){nexts, classify, turn, send});
    while (fuzz_next(&rest, &part)) {
        if (part.op % OP_KINDS == OP_TIME)
            now_ns += ms_to_ns((int64_t)part.arg * 10);
        if (part.op % OP_KINDS == OP_APPLY) {
            nexts[part.arg % STREAMS]++;
            applied++;
        }
        play(&key_set, p, &part, now_ns);
        DEMAND(inputs_step(p, applied, now_ns) > now_ns);
    }
    DEMAND(inputs_step(p, applied, now_ns + ms_to_ns(INPUTS_OWN_MS + 1)) == NEVER_NS);
    inputs_free(p);
    bft_free(b);
    return 0;
}
