/* unfinished.c - see unfinished.h. */
#include "coordd/net/shim/unfinished.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/net/http2.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"

enum { PREFIX_BYTES = 5 }; /* of a gRPC message: a flag and the length */

/* The frame that one direction is in. */
struct frame {
    uint8_t header[HTTP2_FRAME_HEADER_BYTES], header_bytes;
    uint32_t left_bytes; /* of the payload */
};

/* An open stream, and the state of the message that it is receiving. */
struct stream {
    struct avl_node by_id;
    uint32_t id, left_bytes, counted_bytes;
    uint8_t prefix_bytes;
    bool is_large;
};

struct unfinished {
    pthread_mutex_t mutex;
    struct frame in, out;
    struct avl streams; /* owned */
    uint32_t preface_left_bytes, last_id;
    uint64_t bytes, large_bytes, headers_bytes;
    bool has_huge_message;
};

AVL_BY_NUMBER(by_id, struct stream, by_id, id)

/* ---- frames ---- */

static struct slice consume(struct slice *from, size_t bytes_max)
{
    struct slice part = slice_of(from->data, from->length < bytes_max ? from->length : bytes_max);
    *from = slice_of(from->data + part.length, from->length - part.length);
    return part;
}

static uint32_t big_endian(const uint8_t *bytes)
{
    return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

/* Consumes bytes of a frame's header. Returns true if the header is now complete. */
static bool frame_read_header(struct frame *f, struct slice *from)
{
    struct slice part = consume(from, sizeof f->header - f->header_bytes);
    memcpy(f->header + f->header_bytes, part.data, part.length);
    f->header_bytes = (uint8_t)((f->header_bytes + part.length) % sizeof f->header);
    if (f->header_bytes != 0)
        return false;
    f->left_bytes = big_endian(f->header) >> 8;
    return true;
}

static struct slice frame_read_payload(struct frame *f, struct slice *from)
{
    struct slice part = consume(from, f->left_bytes);
    f->left_bytes -= (uint32_t)part.length;
    return part;
}

static uint64_t frame_stream_id(const struct frame *f)
{
    return big_endian(f->header + AT_STREAM) & INT32_MAX;
}

/* ---- streams ---- */

/* Returns the frame's stream, or NULL if it is not open. gRPC drops the data of such a stream. */
static struct stream *stream_of(const struct unfinished *u, const struct frame *f)
{
    uint64_t id = frame_stream_id(f);
    return container_of_or_null(avl_find(&u->streams, &id, by_id), struct stream, by_id);
}

/* A client's streams have odd, rising ids. gRPC opens no others. */
static void stream_open(struct unfinished *u, uint64_t id)
{
    if (id <= u->last_id || id % 2 == 0)
        return;
    struct stream *s = check_malloc(sizeof *s);
    *s = (struct stream){.id = (uint32_t)id};
    u->last_id = s->id;
    CHECK(avl_insert(&u->streams, &s->by_id, &id, by_id) == NULL);
}

static void stream_count(struct unfinished *u, struct stream *s, size_t bytes)
{
    s->counted_bytes += (uint32_t)bytes;
    u->bytes += bytes;
    u->large_bytes += s->is_large ? bytes : 0;
}

static void stream_end_message(struct unfinished *u, struct stream *s)
{
    u->bytes -= s->counted_bytes;
    u->large_bytes -= s->is_large ? s->counted_bytes : 0;
    s->counted_bytes = 0;
    s->prefix_bytes = 0;
}

/* Accepts NULL. */
static void stream_close(struct unfinished *u, struct stream *s)
{
    if (s == NULL)
        return;
    stream_end_message(u, s);
    avl_remove(&u->streams, &s->by_id);
    free(s);
    CHECK(u->streams.count > 0 || (u->bytes == 0 && u->large_bytes == 0));
}

/* DATA frames have no padding, because gRPC ends a stream that uses it. */
static void stream_take_data(struct unfinished *u, struct stream *s, struct slice data)
{
    while (data.length > 0) {
        if (s->prefix_bytes < PREFIX_BYTES) {
            /* The four bytes of the length shift the flag out. */
            s->left_bytes = s->left_bytes << 8 | consume(&data, 1).data[0];
            if (++s->prefix_bytes < PREFIX_BYTES)
                continue;
            s->is_large = s->left_bytes > UNFINISHED_LARGE_BYTES;
            u->has_huge_message |= s->left_bytes > UNFINISHED_MESSAGE_BYTES_MAX;
        }
        size_t length = consume(&data, s->left_bytes).length;
        s->left_bytes -= (uint32_t)length;
        stream_count(u, s, length + (u->in.left_bytes == 0 ? UNFINISHED_OVERHEAD_BYTES : 0));
        if (s->left_bytes == 0)
            stream_end_message(u, s);
    }
}

/* ---- the connection ---- */

static void take_header(struct unfinished *u)
{
    uint8_t type = u->in.header[AT_TYPE];
    if (type == FRAME_HEADERS) {
        u->headers_bytes = u->in.left_bytes;
        stream_open(u, frame_stream_id(&u->in));
    } else if (type == FRAME_CONTINUATION) {
        u->headers_bytes += HTTP2_FRAME_HEADER_BYTES + u->in.left_bytes;
    } else if (type == FRAME_RST_STREAM) {
        stream_close(u, stream_of(u, &u->in));
    }
}

static void take_payload(struct unfinished *u, struct slice part)
{
    struct stream *s = u->in.header[AT_TYPE] == FRAME_DATA ? stream_of(u, &u->in) : NULL;
    if (s != NULL)
        stream_take_data(u, s, part);
}

static const char *exceeded_bound(const struct unfinished *u)
{
    if (u->has_huge_message)
        return "a request is larger than 32 MiB";
    if (u->headers_bytes > UNFINISHED_HEADERS_BYTES_MAX)
        return "the headers of a request are larger than 1 MiB";
    if (u->large_bytes > UNFINISHED_LARGE_BYTES_MAX)
        return "unfinished requests above 2.5 MiB take more than 96 MiB";
    if (u->bytes + u->streams.count * UNFINISHED_OVERHEAD_BYTES > UNFINISHED_BYTES_MAX)
        return "unfinished requests take more than 272 MiB";
    return NULL;
}

const char *unfinished_received(struct unfinished *u, struct slice bytes)
{
    const char *exceeded = NULL;
    (void)pthread_mutex_lock(&u->mutex);
    u->preface_left_bytes -= (uint32_t)consume(&bytes, u->preface_left_bytes).length;
    while (bytes.length > 0 && exceeded == NULL) {
        if (u->in.left_bytes > 0)
            take_payload(u, frame_read_payload(&u->in, &bytes));
        else if (frame_read_header(&u->in, &bytes))
            take_header(u);
        exceeded = exceeded_bound(u);
    }
    (void)pthread_mutex_unlock(&u->mutex);
    return exceeded;
}

/* A call is over when the server sends its status or resets its stream. */
static bool ends_call(const struct frame *f)
{
    uint8_t type = f->header[AT_TYPE];
    return type == FRAME_RST_STREAM || ((type == FRAME_HEADERS || type == FRAME_DATA) &&
                                        (f->header[AT_FLAGS] & FLAG_END_STREAM) != 0);
}

void unfinished_sent(struct unfinished *u, struct slice bytes)
{
    (void)pthread_mutex_lock(&u->mutex);
    while (bytes.length > 0) {
        if (u->out.left_bytes > 0)
            (void)frame_read_payload(&u->out, &bytes);
        else if (frame_read_header(&u->out, &bytes) && ends_call(&u->out))
            stream_close(u, stream_of(u, &u->out));
    }
    (void)pthread_mutex_unlock(&u->mutex);
}

struct unfinished *unfinished_new(void)
{
    struct unfinished *u = check_calloc(1, sizeof *u);
    CHECK(pthread_mutex_init(&u->mutex, NULL) == 0);
    u->preface_left_bytes = sizeof HTTP2_PREFACE - 1;
    return u;
}

void unfinished_free(struct unfinished *u)
{
    if (u == NULL)
        return;
    for (struct avl_node *at; (at = avl_first(&u->streams)) != NULL;)
        stream_close(u, container_of(at, struct stream, by_id));
    (void)pthread_mutex_destroy(&u->mutex);
    free(u);
}
