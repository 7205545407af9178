/* rejection.c - see rejection.h. Frames: RFC 9113, section 6. Header fields: RFC 7541. */
#include "coordd/net/rejection.h"

#include <stdio.h>
#include <string.h>

#include "libcoord/base/check.h"

enum { STREAM_BYTES = 4, PING_BYTES = 8 };

struct rejection {
    char status[sizeof "16"], reason[sizeof "4294967295"], text[REJECTION_TEXT_BYTES_MAX + 1];
    size_t preface_bytes, frame_bytes;                    /* received so far */
    uint8_t frame[HTTP2_FRAME_HEADER_BYTES + PING_BYTES]; /* the rest is not kept */
};

static const uint8_t no_stream[STREAM_BYTES];

struct rejection *rejection_new(int grpc_status, enum reason reason, const char *text)
{
    struct rejection *r = check_calloc(1, sizeof *r);
    CHECK(grpc_status > 0 && grpc_status <= 16);
    (void)snprintf(r->status, sizeof r->status, "%d", grpc_status);
    (void)snprintf(r->reason, sizeof r->reason, "%u", (unsigned)reason);
    (void)snprintf(r->text, sizeof r->text, "%s", text);
    return r;
}

static void put_frame(struct buffer *out, uint8_t type, uint8_t flags, const uint8_t *stream,
                      struct slice payload)
{
    const uint8_t head[] = {0, (uint8_t)(payload.length >> 8), (uint8_t)payload.length, type,
                            flags};
    buffer_put(out, head, sizeof head);
    buffer_put(out, stream, STREAM_BYTES);
    buffer_put(out, payload.data, payload.length);
}

/* Appends a header field as an HPACK literal without indexing. */
static void put_field(struct buffer *out, const char *name, const char *value)
{
    buffer_put_u8(out, 0);
    buffer_put_u8(out, (uint8_t)strlen(name));
    buffer_put(out, name, strlen(name));
    buffer_put_u8(out, (uint8_t)strlen(value));
    buffer_put(out, value, strlen(value));
}

static void put_status(const struct rejection *r, struct buffer *out)
{
    const uint8_t no_table = 0x20; /* a size update, which a client that shrank its table expects */
    struct buffer fields = BUFFER_INIT;
    buffer_put_u8(&fields, no_table);
    put_field(&fields, ":status", "200");
    put_field(&fields, "content-type", "application/grpc");
    put_field(&fields, "grpc-status", r->status);
    put_field(&fields, "grpc-message", r->text);
    put_field(&fields, TRAILER_REASON, r->reason);
    put_frame(out, FRAME_HEADERS, FLAG_END_STREAM | FLAG_END_HEADERS, r->frame + AT_STREAM,
              buffer_slice(&fields));
    buffer_release(&fields);
}

static void answer_frame(const struct rejection *r, struct buffer *out)
{
    uint8_t type = r->frame[AT_TYPE];
    if (type == FRAME_HEADERS)
        put_status(r, out);
    else if ((type == FRAME_SETTINGS || type == FRAME_PING) && (r->frame[AT_FLAGS] & FLAG_ACK) == 0)
        put_frame(
            out, type, FLAG_ACK, no_stream,
            slice_of(r->frame + HTTP2_FRAME_HEADER_BYTES, type == FRAME_PING ? PING_BYTES : 0));
}

void rejection_answer(struct rejection *r, struct slice in, struct buffer *out)
{
    for (size_t i = 0; i < in.length; i++) {
        if (r->preface_bytes < strlen(HTTP2_PREFACE)) {
            if (r->preface_bytes++ == 0)
                put_frame(out, FRAME_SETTINGS, 0, no_stream, slice_of("", 0));
            continue;
        }
        if (r->frame_bytes < sizeof r->frame)
            r->frame[r->frame_bytes] = in.data[i];
        size_t length = (size_t)r->frame[0] << 16 | (size_t)r->frame[1] << 8 | r->frame[2];
        if (++r->frame_bytes == HTTP2_FRAME_HEADER_BYTES + length) {
            answer_frame(r, out);
            r->frame_bytes = 0;
        }
    }
}
