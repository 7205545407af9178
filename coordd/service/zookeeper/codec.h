/* codec.h - the bytes of ZooKeeper's client protocol.
 *
 * A frame is a length followed by that many bytes. Numbers are big-endian and signed. Strings,
 * buffers and vectors begin with their length, which is -1 for null. After the handshake, a request
 * begins with an xid and an opcode, and a reply with the xid, a zxid and an error code.
 *
 * Decoding allocates nothing: all slices borrow from the input. */
#ifndef COORD_SERVICE_ZOOKEEPER_CODEC_H
#define COORD_SERVICE_ZOOKEEPER_CODEC_H

#include "coordd/state/zookeeper/zookeeper.h"

enum {
    ZK_LENGTH_BYTES = 4,
    ZK_HEADER_BYTES = 8, /* a request's xid and opcode */
    ZK_PASSWORD_BYTES = 16,
};

enum zk_opcode {
    ZK_OP_CLOSE_SESSION = -11,
    ZK_OP_ERROR = -1, /* in the reply to a multi */
    ZK_OP_CREATE = 1,
    ZK_OP_DELETE = 2,
    ZK_OP_EXISTS = 3,
    ZK_OP_GET_DATA = 4,
    ZK_OP_SET_DATA = 5,
    ZK_OP_GET_ACL = 6,
    ZK_OP_SET_ACL = 7,
    ZK_OP_GET_CHILDREN = 8,
    ZK_OP_SYNC = 9,
    ZK_OP_PING = 11,
    ZK_OP_GET_CHILDREN2 = 12,
    ZK_OP_CHECK = 13, /* only in a multi */
    ZK_OP_MULTI = 14,
    ZK_OP_CREATE2 = 15,
    ZK_OP_RECONFIG = 16,
    ZK_OP_CHECK_WATCHES = 17,
    ZK_OP_REMOVE_WATCHES = 18,
    ZK_OP_CREATE_CONTAINER = 19,
    ZK_OP_CREATE_TTL = 21,
    ZK_OP_MULTI_READ = 22,
    ZK_OP_AUTH = 100,
    ZK_OP_SET_WATCHES = 101,
    ZK_OP_SASL = 102,
    ZK_OP_GET_EPHEMERALS = 103,
    ZK_OP_COUNT_DESCENDANTS = 104,
    ZK_OP_SET_WATCHES2 = 105,
    ZK_OP_ADD_WATCH = 106,
    ZK_OP_WHO_AM_I = 107,
};

enum zk_event_type { ZK_CREATED = 1, ZK_DELETED = 2, ZK_DATA_CHANGED = 3, ZK_CHILDREN_CHANGED = 4 };

/* ---- decoding; after a failure, a reader stays failed and returns zeros ---- */

int32_t zk_take_int(struct reader *r);
int64_t zk_take_long(struct reader *r);
/* Reads a string or buffer. The result's `data` is NULL for the protocol's null. */
struct slice zk_take_bytes(struct reader *r);
/* Reads the length of a vector, which is 0 for null. Fails the reader if fewer than 4 bytes are
 * left for each element. */
uint32_t zk_take_count(struct reader *r);
struct zk_acl_entry zk_take_acl_entry(struct reader *r);

struct zk_handshake {
    int32_t timeout_ms;
    uint64_t session; /* 0 asks for a new session */
    struct slice password;
    bool has_read_only; /* clients before ZooKeeper 3.4 send no such byte, and expect none */
};
bool zk_decode_handshake(struct slice frame, struct zk_handshake *ret);

/* The arguments of an operation with one path. Arguments that the operation does not have are 0. */
struct zk_op {
    int32_t opcode;
    struct slice path, data;
    struct reader acl; /* positioned at the first of acl_count entries */
    uint32_t acl_count;
    int32_t number; /* a version, the mode of a node or of a watch, or the kind of a watcher */
    int64_t ttl_ms;
    bool watch;
};
/* Decodes the arguments of an operation with one path. Returns false if they are truncated, or
 * `opcode` is not such an operation. */
bool zk_decode_op(struct reader *r, int32_t opcode, struct zk_op *ret);
/* Decodes the next operation of a multi. Returns false at the end, or on bad input, which sets
 * r->failed. */
bool zk_decode_part(struct reader *r, struct zk_op *ret);

/* ---- encoding ---- */

void zk_put_int(struct buffer *out, int32_t value);
void zk_set_int(struct buffer *out, size_t at, int32_t value);
/* Appends a string or buffer with its length, or the protocol's null if bytes.data is NULL. */
void zk_put_bytes(struct buffer *out, struct slice bytes);
void zk_put_stat(struct buffer *out, const struct zk_stat *stat);
/* Appends the header of a reply. Returns the frame's offset in `out`, for zk_end_frame. */
size_t zk_begin_reply(struct buffer *out, int32_t xid, uint64_t zxid, enum zk_error error);
void zk_end_frame(struct buffer *out, size_t begin);
void zk_put_empty_reply(struct buffer *out, int32_t xid, uint64_t zxid, enum zk_error error);
void zk_put_event(struct buffer *out, enum zk_event_type type, struct slice path);
/* Appends the reply to a handshake. A timeout of 0 tells the client that its session has
 * expired. */
void zk_put_handshake(struct buffer *out, const struct zk_handshake *answer);
void zk_put_part(struct buffer *out, int32_t opcode);
void zk_put_failed_part(struct buffer *out, enum zk_error error);
void zk_put_parts_end(struct buffer *out);

#endif
