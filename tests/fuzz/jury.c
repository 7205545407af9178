/* jury.c - what two liars, a session core and the clock do to the jury.
 *
 * Members 1 to 3 are honest: the reply in their k-th report is the byte k. The fuzzer speaks for
 * members 4 and 5 on any other stream. Only the honest replies come out, in order. */
#include "libcoord/src/byzantine/jury/jury.h"

#include <stdlib.h>

#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/units.h"
#include "tests/fuzz/fuzz.h"

enum { LIE, ECHO, HONEST, REQUEST, LOSE, WAIT, BEAT, OPS };
enum { HONEST_COUNT = 3, STREAMS = 8 };

struct court {
    struct jury *jury;
    int64_t now_ns;
    uint8_t said[STREAMS], handed; /* counts of true reports */
};

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    return op % OPS == LIE       ? &coord__v1__session_reply__descriptor
           : op % OPS == REQUEST ? &coord__v1__session_request__descriptor
                                 : NULL;
}

static void open_link(struct court *c)
{
    *c = (struct court){.jury = c->jury, .now_ns = c->now_ns};
    jury_open(c->jury, (const uint8_t[JURY_TAG_BYTES]){1}, STREAMS);
}

static void tell_truth(struct court *c, uint32_t stream, uint32_t member)
{
    uint8_t k = ++c->said[stream], bytes[64];
    Coord__V1__Report report = COORD__V1__REPORT__INIT, *list[] = {&report};
    Coord__V1__SessionReply reply = COORD__V1__SESSION_REPLY__INIT;
    report.link = report.session = report.slot = 1;
    report.number = k - 1u;
    report.reply = (ProtobufCBinaryData){1, &k};
    reply.reports = list;
    reply.n_reports = 1;
    jury_hear(c->jury, stream, (struct jury_speaker){member, 1},
              slice_of(bytes, coord__v1__session_reply__pack(&reply, bytes)));
}

static void play(struct court *c, uint8_t op, uint8_t arg, struct slice bytes)
{
    uint32_t stream = HONEST_COUNT + arg % (STREAMS - HONEST_COUNT);
    const struct jury_speaker liar = {4u + (arg >> 7), 1u + (arg >> 6 & 1)};
    if (op == LIE) {
        jury_hear(c->jury, stream, liar, bytes);
    } else if (op == ECHO) {
        tell_truth(c, stream, liar.member);
    } else if (op == HONEST) {
        tell_truth(c, arg % HONEST_COUNT, arg % HONEST_COUNT + 1);
    } else if (op == REQUEST) {
        jury_request(c->jury, bytes);
    } else if (op == LOSE) {
        jury_lose(c->jury, arg % STREAMS);
    } else if (op == WAIT) {
        c->now_ns += ms_to_ns(50) * arg;
        jury_time(c->jury, c->now_ns);
    } else {
        jury_send_beat(c->jury, slice_of((uint8_t[]){0x0a, 2, 0x18, bytes.length & 0x7f}, 4));
        DEMAND(jury_beat(c->jury, liar, (enum err)(arg % 32), bytes.length) == 0);
    }
}

static void drain(struct court *c)
{
    for (struct jury_result r; jury_next(c->jury, c->now_ns, &r);) {
        if (r.kind == JURY_REPLY)
            DEMAND(r.bytes.length == 1 && r.bytes.data[0] == ++c->handed);
        else if (r.kind == JURY_DROP)
            DEMAND(r.stream >= HONEST_COUNT && r.stream < STREAMS);
        else
            open_link(c);
    }
    for (struct jury_speaker who; jury_outvoted(c->jury, &who);)
        DEMAND(who.member > HONEST_COUNT);
    for (struct slice message; jury_outgoing(c->jury, c->now_ns, &message);)
        DEMAND(fuzz_is_message(&coord__v1__session_request__descriptor, message));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct court c = {.jury = jury_new(0)};
    struct slice rest = slice_of(data, size);
    struct fuzz_part part;
    open_link(&c);
    for (int i = 0; i < FUZZ_PARTS_MAX && fuzz_next(&rest, &part); i++) {
        uint8_t *bytes = fuzz_copy(part.bytes);
        play(&c, part.op % OPS, part.arg, slice_of(bytes, part.bytes.length));
        free(bytes);
        drain(&c);
    }
    jury_free(c.jury);
    return 0;
}
