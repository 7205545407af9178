/* bft_replica.c - one server of a Byzantine cell gets any bytes from clients and peers, and blocks
 * with any inputs, as three liars could decide them. Its state stays sound, and a restart gives the
 * same one. */
#include "tests/fuzz/fuzz.h"
#include "tests/sim/byzantine/solo.h"

enum op {
    OP_STREAM,  /* a SessionRequest on the stream `arg` */
    OP_REQUEST, /* a SessionRequest that is decided: it begins a link, or continues one of `arg` */
    OP_INPUT,   /* bytes that are decided as an input */
    OP_BEATS,
    OP_EXECUTE,
    OP_FRAME, /* `arg` has the peer and the kind */
    OP_TIME,
    OP_RESTART,
    OP_SHORTAGE, /* `arg` has a member, and what its next receipts say */
    OP_KINDS
};
enum { STREAMS = 4 };

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    static const ProtobufCMessageDescriptor *const types[OP_KINDS] = {
        [OP_STREAM] = &coord__v1__session_request__descriptor,
        [OP_REQUEST] = &coord__v1__session_request__descriptor,
        [OP_BEATS] = &coord__v1__keep_alive_request__descriptor,
        [OP_EXECUTE] = &coord__v1__execute_request__descriptor};

    return types[op % OP_KINDS];
}

static void decide(struct solo *s, struct slice input)
{
    struct buffer again = BUFFER_INIT;
    struct input in;

    if (input_decode(input, &in)) {
        input_encode(&in, &again);
        DEMAND(slice_equal(input, buffer_slice(&again)));
    }
    solo_decide(s, solo_body(s, input, BFT_ALL - 1, s->last.slot));
    buffer_release(&again);
}

static void send_on(struct solo *s, uint64_t *stream, enum replica_stream_kind kind,
                    struct slice bytes)
{
    if ((*stream == 0 || s->streams[*stream].closed) && s->streams_count < SOLO_STREAMS_MAX)
        *stream = solo_open(s, kind, "user:a");
    if (*stream != 0)
        solo_send(s, *stream, bytes);
}

static void decide_request(struct solo *s, uint8_t session, struct slice request)
{
    const struct state_link *l = state_link(bft_replica_state(s->replica), session);
    struct input in = {.kind = session == 0 ? INPUT_OPEN : INPUT_ATTACH,
                       .tag = {(uint8_t)s->last.slot},
                       .principal = slice_of_string("user:a"),
                       .session = session % 128,
                       .request = request};
    struct buffer bytes = BUFFER_INIT;

    if (l != NULL) {
        in.kind = INPUT_MESSAGE;
        in.link = l->id;
        in.number = l->number + 1;
        memcpy(in.tag, l->tag, sizeof in.tag);
    }
    input_encode(&in, &bytes);
    decide(s, buffer_slice(&bytes));
    buffer_release(&bytes);
}

static void restart(struct solo *s, bool from_checkpoint)
{
    uint64_t before[2], after[2];

    state_hash(bft_replica_state(s->replica), before);
    solo_restart(s, from_checkpoint);
    state_hash(bft_replica_state(s->replica), after);
    DEMAND(before[0] == after[0] && before[1] == after[1]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    uint64_t sessions[STREAMS] = {0}, beats = 0, execute = 0;
    struct solo *s = solo_new();
    struct fuzz_part part;

    for (uint32_t i = 0; i < FUZZ_PARTS_MAX && fuzz_next(&rest, &part); i++) {
        enum op op = part.op % OP_KINDS;

        if (op == OP_STREAM)
            send_on(s, &sessions[part.arg % STREAMS], REPLICA_STREAM_SESSION, part.bytes);
        else if (op == OP_REQUEST)
            decide_request(s, part.arg, part.bytes);
        else if (op == OP_INPUT)
            decide(s, part.bytes);
        else if (op == OP_BEATS)
            send_on(s, &beats, REPLICA_STREAM_KEEPALIVE, part.bytes);
        else if (op == OP_EXECUTE)
            send_on(s, &execute, REPLICA_STREAM_EXECUTE, part.bytes);
        else if (op == OP_FRAME)
            solo_tell(s, part.arg % 8, part.arg / 8, part.bytes);
        else if (op == OP_TIME)
            solo_pass(s, (uint32_t)part.arg * 10);
        else if (op == OP_SHORTAGE)
            s->shortages[part.arg % BFT_MEMBERS] = part.arg / BFT_MEMBERS % (SHORTAGE_MEMORY + 1);
        else
            restart(s, part.arg % 2 == 1);
    }
    DEMAND(state_check(bft_replica_state(s->replica)) == NULL);
    restart(s, false);
    solo_free(s);
    return 0;
}
