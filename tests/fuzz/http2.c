/* http2.c - the bytes of a server into a client's connection, while calls begin, send and are
 * cancelled. Each call ends exactly once, with a printable reason. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/src/io/h2.h"
#include "tests/fuzz/fuzz.h"

/* A greater op is a frame: its type is the rest; arg has the flags, and the stream in its two
 * highest bits. */
enum { OP_RAW, OP_BEGIN, OP_SEND, OP_CANCEL, OP_FRAME, OPS_COUNT = OP_FRAME + 11 };
enum { CALLS = 3 };

static struct h2_call *calls[CALLS];
static size_t unread_bytes; /* of the input, less the messages */

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    (void)op;
    return NULL;
}

static void on_message(struct h2_call *call, struct buffer bytes)
{
    DEMAND(call->id > 0 && bytes.length + MESSAGE_PREFIX_BYTES <= unread_bytes);
    unread_bytes -= bytes.length + MESSAGE_PREFIX_BYTES;
    buffer_release(&bytes);
}

static void on_end(struct h2_call *call, enum h2_outcome outcome, const char *why)
{
    size_t i = 0;
    while (i < CALLS && calls[i] != call)
        i++;
    DEMAND(i < CALLS && (outcome == H2_OK) == (why[0] == '\0') && strlen(why) < DETAIL_BYTES);
    for (; *why != '\0'; why++)
        DEMAND((unsigned char)*why >= ' ');
    calls[i] = NULL;
    free(call);
}

static void input(struct h2 *h, struct slice bytes)
{
    uint8_t *copy = fuzz_copy(bytes);
    unread_bytes += bytes.length;
    h2_input(h, slice_of(copy, bytes.length));
    free(copy);
}

static void play(struct h2 *h, const struct fuzz_part *p)
{
    static const uint8_t streams[] = {0, 1, 3, 5};
    struct h2_call **call = &calls[p->arg % CALLS];
    int op = p->op % OPS_COUNT;
    if (op >= OP_FRAME) {
        const uint8_t header[] = {0,
                                  (uint8_t)(p->bytes.length >> 8),
                                  (uint8_t)p->bytes.length,
                                  (uint8_t)(op - OP_FRAME),
                                  p->arg & 0x3f,
                                  0,
                                  0,
                                  0,
                                  streams[p->arg >> 6]};
        input(h, slice_of(header, sizeof header));
        input(h, p->bytes);
    } else if (op == OP_RAW) {
        input(h, p->bytes);
    } else if (op == OP_BEGIN && *call == NULL) {
        *call = check_calloc(1, sizeof **call);
        **call = (struct h2_call){.method = "/a/B", .joined_bytes_max = p->arg};
        h2_begin(h, *call);
        h2_send(h, *call, p->bytes);
    } else if (op == OP_SEND && *call != NULL) {
        h2_send(h, *call, p->bytes);
    } else if (op == OP_CANCEL && *call != NULL) {
        h2_cancel(h, *call);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct h2_events events = {.message = on_message, .end = on_end};
    struct slice rest = slice_of(data, size);
    struct buffer out = BUFFER_INIT;
    struct fuzz_part part;
    struct h2 h;
    unread_bytes = 0;
    h2_init(&h, "server", &events);
    while (h2_failure(&h) == NULL && fuzz_next(&rest, &part)) {
        play(&h, &part);
        bool socket_is_full = part.op >= 128;
        h2_output(&h, &out, socket_is_full ? 0 : SIZE_MAX);
        buffer_clear(&out);
    }
    h2_release(&h, "closed");
    for (size_t i = 0; i < CALLS; i++)
        DEMAND(calls[i] == NULL);
    buffer_release(&out);
    return 0;
}
