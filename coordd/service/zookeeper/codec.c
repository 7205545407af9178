/* codec.c - see codec.h. */
#include "coordd/service/zookeeper/codec.h"

enum { XID_EVENT = -1, STATE_CONNECTED = 3, STAT_BYTES = 68, REPLY_HEADER_BYTES = 16 };

/* ---- decoding ---- */

int32_t zk_take_int(struct reader *r)
{
    struct slice b = reader_bytes(r, 4);

    if (r->failed)
        return 0;
    return (int32_t)((uint32_t)b.data[0] << 24 | (uint32_t)b.data[1] << 16 |
                     (uint32_t)b.data[2] << 8 | b.data[3]);
}

int64_t zk_take_long(struct reader *r)
{
    uint64_t high = (uint32_t)zk_take_int(r);

    return (int64_t)(high << 32 | (uint32_t)zk_take_int(r));
}

struct slice zk_take_bytes(struct reader *r)
{
    int32_t length = zk_take_int(r);

    if (length == -1)
        return slice_of(NULL, 0);
    return reader_bytes(r, length < 0 ? SIZE_MAX : (size_t)length);
}

uint32_t zk_take_count(struct reader *r)
{
    int32_t count = zk_take_int(r);

    r->failed |= count > 0 && (size_t)count > r->left / ZK_LENGTH_BYTES;
    return count < 0 || r->failed ? 0 : (uint32_t)count;
}

/* Some clients send null for the empty string. */
static struct slice take_text(struct reader *r)
{
    struct slice text = zk_take_bytes(r);

    return text.data == NULL ? slice_of_string("") : text;
}

struct zk_acl_entry zk_take_acl_entry(struct reader *r)
{
    struct zk_acl_entry entry = {.perms = (uint32_t)zk_take_int(r)};

    entry.scheme = take_text(r);
    entry.id = take_text(r);
    return entry;
}

/* The client's last seen zxid is ignored. The leader's zxid is never lower, unless the client comes
 * from another service. */
bool zk_decode_handshake(struct slice frame, struct zk_handshake *ret)
{
    struct reader r = reader_of(frame);

    (void)zk_take_int(&r); /* the protocol's version */
    (void)zk_take_long(&r);
    ret->timeout_ms = zk_take_int(&r);
    ret->session = (uint64_t)zk_take_long(&r);
    ret->password = zk_take_bytes(&r);
    ret->has_read_only = r.left > 0;
    return !r.failed;
}

/* Returns the arguments that follow the path, as letters for data, ACL, number, TTL and watch.
 * Returns NULL if `opcode` is not an operation with one path. */
static const char *arguments_of(int32_t opcode)
{
    switch (opcode) {
    case ZK_OP_CREATE:
    case ZK_OP_CREATE2:
    case ZK_OP_CREATE_CONTAINER:
        return "dan";
    case ZK_OP_CREATE_TTL:
        return "dant";
    case ZK_OP_SET_DATA:
        return "dn";
    case ZK_OP_SET_ACL:
        return "an";
    case ZK_OP_DELETE:
    case ZK_OP_CHECK:
    case ZK_OP_CHECK_WATCHES:
    case ZK_OP_REMOVE_WATCHES:
    case ZK_OP_ADD_WATCH:
        return "n";
    case ZK_OP_EXISTS:
    case ZK_OP_GET_DATA:
    case ZK_OP_GET_CHILDREN:
    case ZK_OP_GET_CHILDREN2:
        return "w";
    case ZK_OP_GET_ACL:
    case ZK_OP_SYNC:
    case ZK_OP_GET_EPHEMERALS:
    case ZK_OP_COUNT_DESCENDANTS:
        return "";
    default:
        return NULL;
    }
}

static void skip_acl(struct reader *r, struct zk_op *op)
{
    op->acl_count = zk_take_count(r);
    op->acl = *r;
    for (uint32_t i = 0; i < op->acl_count && !r->failed; i++)
        (void)zk_take_acl_entry(r);
}

bool zk_decode_op(struct reader *r, int32_t opcode, struct zk_op *ret)
{
    const char *arguments = arguments_of(opcode);

    *ret = (struct zk_op){.opcode = opcode, .path = take_text(r)};
    r->failed |= arguments == NULL;
    for (; !r->failed && *arguments != '\0'; arguments++) {
        if (*arguments == 'd')
            ret->data = zk_take_bytes(r);
        else if (*arguments == 'a')
            skip_acl(r, ret);
        else if (*arguments == 'n')
            ret->number = zk_take_int(r);
        else if (*arguments == 't')
            ret->ttl_ms = zk_take_long(r);
        else
            ret->watch = reader_u8(r) != 0;
    }
    return !r->failed;
}

bool zk_decode_part(struct reader *r, struct zk_op *ret)
{
    int32_t opcode = zk_take_int(r);
    bool done = reader_u8(r) != 0;

    (void)zk_take_int(r); /* an error code, which only replies use */
    return !r->failed && !done && zk_decode_op(r, opcode, ret);
}

/* ---- encoding ---- */

static uint8_t *write_int(uint8_t *at, uint32_t value)
{
    for (int i = 0; i < 4; i++)
        at[i] = (uint8_t)(value >> (24 - 8 * i));
    return at + 4;
}

static uint8_t *write_long(uint8_t *at, uint64_t value)
{
    return write_int(write_int(at, (uint32_t)(value >> 32)), (uint32_t)value);
}

void zk_put_int(struct buffer *out, int32_t value)
{
    (void)write_int(buffer_extend(out, 4), (uint32_t)value);
}

void zk_set_int(struct buffer *out, size_t at, int32_t value)
{
    (void)write_int(out->data + at, (uint32_t)value);
}

void zk_put_bytes(struct buffer *out, struct slice bytes)
{
    zk_put_int(out, bytes.data == NULL ? -1 : (int32_t)bytes.length);
    buffer_put(out, bytes.data, bytes.length);
}

void zk_put_stat(struct buffer *out, const struct zk_stat *stat)
{
    uint8_t *at = buffer_extend(out, STAT_BYTES);

    at = write_long(at, stat->czxid);
    at = write_long(at, stat->mzxid);
    at = write_long(at, stat->ctime_ms);
    at = write_long(at, stat->mtime_ms);
    at = write_int(at, (uint32_t)stat->version);
    at = write_int(at, (uint32_t)stat->cversion);
    at = write_int(at, (uint32_t)stat->aversion);
    at = write_long(at, stat->owner);
    at = write_int(at, stat->data_bytes);
    at = write_int(at, stat->children_count);
    (void)write_long(at, stat->pzxid);
}

size_t zk_begin_reply(struct buffer *out, int32_t xid, uint64_t zxid, enum zk_error error)
{
    size_t begin = out->length;
    uint8_t *at = buffer_extend(out, ZK_LENGTH_BYTES + REPLY_HEADER_BYTES) + ZK_LENGTH_BYTES;

    (void)write_int(write_long(write_int(at, (uint32_t)xid), zxid), (uint32_t)error);
    return begin;
}

void zk_end_frame(struct buffer *out, size_t begin)
{
    zk_set_int(out, begin, (int32_t)(out->length - begin - ZK_LENGTH_BYTES));
}

void zk_put_empty_reply(struct buffer *out, int32_t xid, uint64_t zxid, enum zk_error error)
{
    zk_end_frame(out, zk_begin_reply(out, xid, zxid, error));
}

void zk_put_event(struct buffer *out, enum zk_event_type type, struct slice path)
{
    size_t begin = zk_begin_reply(out, XID_EVENT, UINT64_MAX, ZK_OK);

    zk_put_int(out, type);
    zk_put_int(out, STATE_CONNECTED);
    zk_put_bytes(out, path);
    zk_end_frame(out, begin);
}

void zk_put_handshake(struct buffer *out, const struct zk_handshake *answer)
{
    size_t begin = out->length;

    zk_put_int(out, 0); /* the length */
    zk_put_int(out, 0); /* the protocol's version */
    zk_put_int(out, answer->timeout_ms);
    (void)write_long(buffer_extend(out, 8), answer->session);
    zk_put_bytes(out, answer->password);
    if (answer->has_read_only)
        buffer_put_u8(out, 0);
    zk_end_frame(out, begin);
}

static void put_part_header(struct buffer *out, int32_t opcode, bool done, int32_t error)
{
    zk_put_int(out, opcode);
    buffer_put_u8(out, done);
    zk_put_int(out, error);
}

void zk_put_part(struct buffer *out, int32_t opcode)
{
    put_part_header(out, opcode, false, ZK_OK);
}

void zk_put_failed_part(struct buffer *out, enum zk_error error)
{
    put_part_header(out, ZK_OP_ERROR, false, error);
    zk_put_int(out, error);
}

void zk_put_parts_end(struct buffer *out)
{
    put_part_header(out, -1, true, -1);
}
