/* session_wire.c - the bytes of a session's requests.
 *
 * A call is packed once, when it is submitted, and joined to others by hand: a
 * Request is two fields and a SessionRequest a list of Requests, so that sending
 * and resending copy bytes and nothing more. */
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/varint.h"
#include "libcoord/src/session/session_internal.h"

enum {
    WIRE_VARINT = 0,
    WIRE_BYTES = 2,
    /* coord.v1.SessionRequest */
    FIELD_LOWEST = 3,
    FIELD_REQUESTS = 4,
    FIELD_BEATS = 5,
    FIELD_CACHE = 6,
    FIELD_ANSWERED_ABOVE = 7,
    FIELD_ANSWERED_BELOW = 8,
    FIELD_FOLDER_POSITION = 10,
    /* coord.v1.Request */
    FIELD_SEQ = 5,
};

static uint8_t tag(unsigned field, unsigned type)
{
    return (uint8_t)(field << 3 | type);
}

static size_t field_length(size_t message_length)
{
    return 1 + varint_length(message_length) + message_length;
}

static void field_put(uint8_t *at, unsigned field, const ProtobufCMessage *message,
                      size_t message_length)
{
    *at++ = tag(field, WIRE_BYTES);
    at = varint_put(at, message_length);
    protobuf_c_message_pack(message, at);
}

struct client_call *client_call_new(enum client_field field, const ProtobufCMessage *message)
{
    size_t message_length = protobuf_c_message_get_packed_size(message);
    size_t body_length = field_length(message_length);
    struct client_call *c = check_malloc(sizeof *c + body_length);
    *c = (struct client_call){.deadline_ns = NEVER_NS, .body_length = body_length};
    list_init(&c->link);
    field_put(c->body, field, message, message_length);
    return c;
}

static void pack(struct client_session *s, enum client_effect_kind kind,
                 const ProtobufCMessage *message)
{
    struct client_effect *e = client_effect_add(s, kind);
    e->link = s->link_number;
    protobuf_c_message_pack(message,
                            buffer_extend(&e->bytes, protobuf_c_message_get_packed_size(message)));
}

void client_wire_begin(struct client_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Open open = COORD__V1__OPEN__INIT;
    Coord__V1__Attach attach = COORD__V1__ATTACH__INIT;
    if (s->id == 0) {
        open.nonce = (ProtobufCBinaryData){sizeof s->nonce, s->nonce};
        open.ttl_ms = s->ttl_ms;
        open.host = s->host;
        open.pid = s->pid;
        open.witnessed = s->witnessed;
        m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_OPEN;
        m.open = &open;
    } else {
        attach.session = s->id;
        attach.secret = (ProtobufCBinaryData){sizeof s->secret, s->secret};
        if (s->witnessed)
            attach.nonce = (ProtobufCBinaryData){sizeof s->nonce, s->nonce};
        m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_ATTACH;
        m.attach = &attach;
    }
    pack(s, CLIENT_EFFECT_SEND, &m.base);
}

static void number_put(struct buffer *b, unsigned field, uint64_t v)
{
    uint8_t *at = buffer_extend(b, 1 + varint_length(v));
    *at++ = tag(field, WIRE_VARINT);
    varint_put(at, v);
}

/* `at` is in `sent`, or its end. */
static uint64_t seq_at(const struct client_session *s, const struct list *at)
{
    return at == &s->sent ? s->next_seq : container_of(at, struct client_call, link)->seq;
}

/* Acquires that wait hold `lowest` back. Names the last gap of settled numbers behind one. */
static void gap_put(const struct client_session *s, struct buffer *b)
{
    const struct list *last = NULL;
    for (const struct list *at = s->sent.next;
         at != &s->sent && container_of(at, struct client_call, link)->waits; at = at->next) {
        if (seq_at(s, at->next) > seq_at(s, at) + 1)
            last = at;
    }
    if (last == NULL)
        return;
    number_put(b, FIELD_ANSWERED_ABOVE, seq_at(s, last));
    number_put(b, FIELD_ANSWERED_BELOW, seq_at(s, last->next));
}

/* Every SEND says which answers the server may forget. */
static struct buffer *send_open(struct client_session *s, size_t more)
{
    if (s->sending != 0) {
        struct buffer *b = &s->out->list[s->sending - 1].bytes;
        if (b->length + more <= CLIENT_SESSION_SEND_BYTES_MAX)
            return b;
    }
    struct client_effect *e = client_effect_add(s, CLIENT_EFFECT_SEND);
    e->link = s->link_number;
    s->sending = s->out->count;
    number_put(&e->bytes, FIELD_LOWEST, seq_at(s, s->sent.next));
    gap_put(s, &e->bytes);
    return &e->bytes;
}

void client_wire_beat(struct client_session *s)
{
    Coord__V1__Beat beat = COORD__V1__BEAT__INIT;
    beat.session = s->id;
    beat.secret = (ProtobufCBinaryData){sizeof s->secret, s->secret};
    beat.stamp = (uint64_t)s->now_ns;
    if (s->beats_inside) {
        size_t length = coord__v1__beat__get_packed_size(&beat);
        size_t whole = field_length(length);
        field_put(buffer_extend(send_open(s, whole), whole), FIELD_BEATS, &beat.base, length);
        return;
    }
    Coord__V1__Beat *beats[] = {&beat};
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    m.beats = beats;
    m.n_beats = 1;
    pack(s, CLIENT_EFFECT_KEEPALIVE, &m.base);
}

void client_wire_cache(struct client_session *s, const Coord__V1__CacheRequest *m)
{
    size_t length = coord__v1__cache_request__get_packed_size(m);
    size_t whole = field_length(length);
    field_put(buffer_extend(send_open(s, whole), whole), FIELD_CACHE, &m->base, length);
}

void client_wire_folder_position(struct client_session *s)
{
    number_put(send_open(s, 1 + varint_length(s->folder_position)), FIELD_FOLDER_POSITION,
               s->folder_position);
}

static uint8_t *request_open(struct client_session *s, size_t body_length, uint64_t seq)
{
    size_t length = body_length + 1 + varint_length(seq);
    size_t whole = field_length(length);
    uint8_t *at = buffer_extend(send_open(s, whole), whole);
    *at++ = tag(FIELD_REQUESTS, WIRE_BYTES);
    return varint_put(at, length);
}

static void request_close(uint8_t *at, uint64_t seq)
{
    *at++ = tag(FIELD_SEQ, WIRE_VARINT);
    varint_put(at, seq);
}

void client_wire_request(struct client_session *s, const uint8_t *body, size_t body_length,
                         uint64_t seq)
{
    uint8_t *at = request_open(s, body_length, seq);
    memcpy(at, body, body_length);
    request_close(at + body_length, seq);
}

void client_wire_message(struct client_session *s, enum client_field field,
                         const ProtobufCMessage *message, uint64_t seq)
{
    size_t message_length = protobuf_c_message_get_packed_size(message);
    size_t body_length = field_length(message_length);
    uint8_t *at = request_open(s, body_length, seq);
    field_put(at, field, message, message_length);
    request_close(at + body_length, seq);
}
