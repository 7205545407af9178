/* links.c - etcd-frames: etcd's Put and Range as bare gRPC calls on nghttp2.
 *
 * A call is one HTTP/2 stream with one protobuf message in each direction. A failed call has
 * no message. The other workloads need etcd's recipes, and are in ../etcd. */
#define _GNU_SOURCE
#include <nghttp2/nghttp2.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/bench/peers/common/peer.h"

enum { PREFIX_BYTES = 5, IO_BYTES = 65536, WINDOW_BYTES = 1 << 30 };
/* Protobuf tags: the field's number times 8, plus 2 if a length follows. */
enum { KEY = 1 * 8 + 2, VALUE = 2 * 8 + 2, SERIALIZABLE = 7 * 8 };
enum { HEADER = 1 * 8 + 2, MEMBER_ID = 2 * 8, LEADER = 4 * 8 };
_Static_assert(VALUE_BYTES < 128, "a length takes one byte");

const char service_name[] = "etcd";
const struct own_workload own_workloads[] = {{NULL, NULL}};

static struct http2_link {
    int fd;
    nghttp2_session *session; /* owned */
} links[LINKS_MAX + 1];
enum { PROBE = LINKS_MAX }; /* the link of server_leads, whose stream has no call */

static struct {
    uint8_t bytes[512];
    size_t length;
    bool done;
} status;

static size_t put_field(uint8_t *at, uint8_t tag, const char *bytes, size_t length)
{
    at[0] = tag;
    at[1] = (uint8_t)length;
    memcpy(at + 2, bytes, length);
    return 2 + length;
}

static ssize_t write_message(nghttp2_session *session, int32_t stream, uint8_t *out, size_t room,
                             uint32_t *flags, nghttp2_data_source *source, void *context)
{
    (void)session, (void)stream, (void)context;
    const struct call *call = source->ptr;
    uint8_t message[PREFIX_BYTES + 4 + sizeof call->path + VALUE_BYTES] = {0};
    size_t length = PREFIX_BYTES;
    if (call != NULL) {
        length += put_field(message + length, KEY, call->path, strlen(call->path));
        if (call->what == WRITE || call->what == MAKE)
            length += put_field(message + length, VALUE, value, VALUE_BYTES);
        if (call->what == READ_STALE) {
            message[length++] = SERIALIZABLE;
            message[length++] = 1;
        }
    }
    message[PREFIX_BYTES - 1] = (uint8_t)(length - PREFIX_BYTES);
    if (length > room) /* the server renews its window long before it is used up */
        return NGHTTP2_ERR_PAUSE;
    memcpy(out, message, length);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)length;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t length, void *context)
{
    (void)flags, (void)context;
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    if (call != NULL) {
        call->progress += length;
    } else if (length <= sizeof status.bytes - status.length) {
        memcpy(status.bytes + status.length, data, length);
        status.length += length;
    }
    return 0;
}

static int on_close(nghttp2_session *session, int32_t stream, uint32_t error, void *context)
{
    (void)context;
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    if (call == NULL) {
        status.done = true;
        return 0;
    }
    bool reads = call->what == READ || call->what == READ_STALE;
    if (error != 0 || call->progress <= PREFIX_BYTES + (reads ? (size_t)VALUE_BYTES : 0))
        die("%s: the call failed after %zu bytes, HTTP/2 error %u", call->path, call->progress,
            error);
    flow_answered(call);
    return 0;
}

static nghttp2_nv header(const char *name, const char *text)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)text, strlen(name),
                        strlen(text), NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

static void submit(uint32_t link, const char *method, struct call *call)
{
    nghttp2_nv headers[] = {
        header(":method", "POST"), header(":scheme", "http"),
        header(":path", method),   header(":authority", "etcd"),
        header("te", "trailers"),  header("content-type", "application/grpc"),
    };
    nghttp2_data_provider body = {.source.ptr = call, .read_callback = write_message};
    if (nghttp2_submit_request(links[link].session, NULL, headers,
                               sizeof headers / sizeof headers[0], &body, call) < 0)
        die("%s cannot be submitted", method);
}

void link_ask(struct call *call)
{
    bool writes = call->what == WRITE || call->what == MAKE;
    submit(call->link, writes ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range", call);
}

static void send_all(uint32_t link, const uint8_t *bytes, size_t length)
{
    if (length > 0 && send(links[link].fd, bytes, length, 0) != (ssize_t)length)
        die("a connection was lost");
}

void link_flush(uint32_t link)
{
    static uint8_t out[IO_BYTES];
    const uint8_t *frame;
    size_t length = 0;
    ssize_t n;
    while ((n = nghttp2_session_mem_send(links[link].session, &frame)) > 0) {
        if ((size_t)n > sizeof out - length) {
            send_all(link, out, length);
            length = 0;
        }
        memcpy(out + length, frame, (size_t)n);
        length += (size_t)n;
    }
    if (n < 0)
        die("HTTP/2: %s", nghttp2_strerror((int)n));
    send_all(link, out, length);
}

void link_receive(uint32_t link)
{
    static uint8_t in[IO_BYTES];
    ssize_t n = recv(links[link].fd, in, sizeof in, 0);
    if (n <= 0 || nghttp2_session_mem_recv(links[link].session, in, (size_t)n) != n)
        die("a connection was lost");
}

void link_nudge(uint32_t link)
{
    link_flush(link);
}

int link_fd(uint32_t link)
{
    return links[link].fd;
}

/* Returns when the server's settings have arrived. */
static bool link_open(uint32_t link, uint32_t server)
{
    struct http2_link *l = &links[link];
    nghttp2_session_callbacks *callbacks = NULL;
    l->fd = server_dial(server);
    if (l->fd < 0)
        return false;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        die("out of memory");
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    if (nghttp2_session_client_new(&l->session, callbacks, NULL) != 0 ||
        nghttp2_submit_settings(l->session, NGHTTP2_FLAG_NONE, NULL, 0) != 0 ||
        nghttp2_session_set_local_window_size(l->session, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES) != 0)
        die("out of memory");
    nghttp2_session_callbacks_del(callbacks);
    link_flush(link);
    link_receive(link);
    link_flush(link);
    return true;
}

static void link_close(uint32_t link)
{
    nghttp2_session_del(links[link].session);
    (void)close(links[link].fd);
}

void links_open(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!link_open(i, server_placed(i)))
            die("server %u refuses connections", server_placed(i));
}

void links_close(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        link_close(i);
}

/* ---- who leads ---- */

static uint64_t varint(size_t *at)
{
    uint64_t number = 0;
    for (unsigned shift = 0; *at < status.length && shift < 64; shift += 7) {
        uint8_t byte = status.bytes[(*at)++];
        number |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            break;
    }
    return number;
}

/* Finds a number among the fields from `at` to `end`, which are numbers and strings; else 0. */
static uint64_t number_at(size_t at, size_t end, uint64_t wanted)
{
    while (at < end && at < status.length) {
        uint64_t tag = varint(&at), number = varint(&at);
        if (tag == wanted)
            return number;
        at += tag % 8 == 2 ? number : 0;
    }
    return 0;
}

bool server_leads(uint32_t number)
{
    if (!link_open(PROBE, number))
        return false;
    status.length = 0;
    status.done = false;
    submit(PROBE, "/etcdserverpb.Maintenance/Status", NULL);
    while (!status.done) {
        link_flush(PROBE);
        link_receive(PROBE);
    }
    link_close(PROBE);
    size_t at = PREFIX_BYTES;
    if (varint(&at) != HEADER)
        return false;
    size_t header_bytes = varint(&at);
    uint64_t leader = number_at(at + header_bytes, status.length, LEADER);
    return leader != 0 && leader == number_at(at, at + header_bytes, MEMBER_ID);
}
