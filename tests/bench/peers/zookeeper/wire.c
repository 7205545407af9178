/* wire.c - the frames of ZooKeeper's client protocol.
 *
 * A frame starts with its length. Numbers are big-endian, and a string has its length in
 * front. A request starts with an xid and a type, a reply with that xid, a zxid and an error.
 * The first frame in each direction has no such header and sets up the session. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "tests/bench/peers/zookeeper/load.h"

enum { CREATE = 1, DELETE = 2, GET = 4, SET = 5, CHILDREN = 8, SYNC = 9, PING = 11, CLOSE = -11 };
enum { EVENT_XID = -1, PING_XID = -2, ANY_VERSION = -1, ALL_PERMISSIONS = 31 };
enum { READ_BYTES = 32768 };

static uint8_t *room(struct buffer *b, size_t bytes)
{
    if (b->end + bytes > b->capacity) {
        b->capacity = 2 * (b->end + bytes);
        b->bytes = realloc(b->bytes, b->capacity);
        if (b->bytes == NULL)
            die("out of memory");
    }
    return b->bytes + b->end;
}

/* ---- requests ---- */

static void store(uint8_t *at, uint64_t number, size_t bytes)
{
    for (size_t i = bytes; i-- > 0; number >>= 8)
        at[i] = (uint8_t)number;
}

static void put(struct conn *c, uint64_t number, size_t bytes)
{
    store(room(&c->out, bytes), number, bytes);
    c->out.end += bytes;
}

static void put_bytes(struct conn *c, const void *bytes, size_t length)
{
    put(c, length, 4);
    memcpy(room(&c->out, length), bytes, length);
    c->out.end += length;
}

static void put_text(struct conn *c, const char *text)
{
    put_bytes(c, text, strlen(text));
}

/* out.start is where the unfinished frame begins. */
static void frame_begin(struct conn *c)
{
    c->out.start = c->out.end;
    put(c, 0, 4);
}

static void frame_end(struct conn *c)
{
    store(c->out.bytes + c->out.start, c->out.end - c->out.start - 4, 4);
}

static void request_begin(struct conn *c, int32_t type, const char *path)
{
    frame_begin(c);
    put(c, type == PING ? (uint32_t)PING_XID : ++c->xid, 4);
    put(c, (uint32_t)type, 4);
    if (path != NULL)
        put_text(c, path);
}

void ask_create(struct conn *c, const char *path, uint32_t value_bytes, uint32_t flags)
{
    request_begin(c, CREATE, path);
    put_bytes(c, value, value_bytes);
    put(c, 1, 4); /* entries of the access list */
    put(c, ALL_PERMISSIONS, 4);
    put_text(c, "world");
    put_text(c, "anyone");
    put(c, flags, 4);
    frame_end(c);
}

void ask_delete(struct conn *c, const char *path)
{
    request_begin(c, DELETE, path);
    put(c, (uint32_t)ANY_VERSION, 4);
    frame_end(c);
}

void ask_get(struct conn *c, const char *path, bool watch)
{
    request_begin(c, GET, path);
    put(c, watch, 1);
    frame_end(c);
}

void ask_set(struct conn *c, const char *path)
{
    request_begin(c, SET, path);
    put_bytes(c, value, options.value_bytes);
    put(c, (uint32_t)ANY_VERSION, 4);
    frame_end(c);
}

void ask_children(struct conn *c, const char *path)
{
    request_begin(c, CHILDREN, path);
    put(c, false, 1); /* no watch */
    frame_end(c);
}

void ask_sync(struct conn *c, const char *path)
{
    request_begin(c, SYNC, path);
    frame_end(c);
}

void ask_close(struct conn *c)
{
    request_begin(c, CLOSE, NULL);
    frame_end(c);
}

void ask_ping(struct conn *c)
{
    request_begin(c, PING, NULL);
    frame_end(c);
}

void ask_session(struct conn *c)
{
    frame_begin(c);
    put(c, 0, 4); /* the protocol's version */
    put(c, c->zxid, 8);
    put(c, c->lease_ms, 4);
    put(c, c->session, 8);
    put_bytes(c, c->password, PASSWORD_BYTES);
    put(c, false, 1); /* not read-only */
    frame_end(c);
}

bool wire_send(struct conn *c)
{
    size_t length = c->out.end;
    if (length == 0)
        return true;
    c->out.end = 0;
    c->sent_ns = clock_ns();
    return send(c->fd, c->out.bytes, length, 0) == (ssize_t)length;
}

/* ---- replies ---- */

static const uint8_t *take(struct reply *r, size_t bytes)
{
    if (bytes > (size_t)(r->end - r->at))
        die("a reply is too short");
    r->at += bytes;
    return r->at - bytes;
}

uint32_t reply_number(struct reply *r)
{
    const uint8_t *b = take(r, 4);
    return (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3];
}

static uint64_t reply_long(struct reply *r)
{
    uint64_t high = reply_number(r);
    return high << 32 | reply_number(r);
}

void reply_text(struct reply *r, char text[PATH_BYTES])
{
    uint32_t length = reply_number(r);
    if (length >= PATH_BYTES)
        die("a reply has a name of %u bytes", length);
    memcpy(text, take(r, length), length);
    text[length] = '\0';
}

bool wire_receive(struct conn *c)
{
    struct buffer *in = &c->in;
    if (in->start > 0)
        memmove(in->bytes, in->bytes + in->start, in->end - in->start);
    in->end -= in->start;
    in->start = 0;
    ssize_t n = recv(c->fd, room(in, READ_BYTES), READ_BYTES, 0);
    if (n > 0)
        in->end += (size_t)n;
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static bool next_frame(struct buffer *in, struct reply *ret)
{
    if (in->end - in->start < 4)
        return false;
    struct reply r = {.at = in->bytes + in->start, .end = in->bytes + in->end};
    size_t length = reply_number(&r);
    if (length > (size_t)(r.end - r.at))
        return false;
    in->start += 4 + length;
    *ret = (struct reply){.at = r.at, .end = r.at + length};
    return true;
}

bool wire_reply(struct conn *c, struct reply *ret)
{
    for (struct reply r; next_frame(&c->in, &r);) {
        int32_t xid = (int32_t)reply_number(&r);
        uint64_t zxid = reply_long(&r);
        r.error = (int32_t)reply_number(&r);
        c->events += xid == EVENT_XID;
        if (xid == EVENT_XID || xid == PING_XID)
            continue;
        if ((int64_t)zxid > 0)
            c->zxid = zxid;
        *ret = r;
        return true;
    }
    return false;
}

bool wire_session(struct conn *c)
{
    struct reply r;
    if (!next_frame(&c->in, &r))
        return false;
    (void)reply_number(&r); /* the protocol's version */
    uint32_t granted_ms = reply_number(&r);
    c->session = reply_long(&r);
    if (reply_number(&r) != PASSWORD_BYTES)
        die("a session's password has an unknown length");
    memcpy(c->password, take(&r, PASSWORD_BYTES), PASSWORD_BYTES);
    if (granted_ms > 0)
        c->lease_ms = granted_ms;
    else
        c->session = 0;
    return true;
}
