/* jute.h - the numbers and strings of ZooKeeper's protocol. Numbers are signed and big-endian. A
 * string or a frame follows its length, and the length -1 stands for null. */
#ifndef ZOOKEEPER_JUTE_H
#define ZOOKEEPER_JUTE_H

#include "libcoord/base/bytes.h"

enum { JUTE_INT_BYTES = 4, JUTE_XID_EVENT = -1 };
enum { JUTE_OP_PING = 11, JUTE_OP_AUTH = 100, JUTE_OP_SASL = 102 };
enum { JUTE_AUTH_FAILED = -115, JUTE_SASL_REQUIRED = -124 };

static inline int32_t jute_int_at(const uint8_t *at)
{
    return (int32_t)((uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3]);
}

static inline int32_t jute_int(struct reader *r)
{
    return (int32_t)__builtin_bswap32(reader_u32(r));
}

static inline int64_t jute_long(struct reader *r)
{
    return (int64_t)__builtin_bswap64(reader_u64(r));
}

/* Null has no data pointer. */
static inline struct slice jute_bytes(struct reader *r)
{
    int32_t length = jute_int(r);
    return length == -1 ? slice_of(NULL, 0) : reader_bytes(r, (uint32_t)length);
}

static inline void jute_put_int(struct buffer *b, int32_t value)
{
    buffer_put_u32(b, __builtin_bswap32((uint32_t)value));
}

static inline void jute_put_long(struct buffer *b, int64_t value)
{
    buffer_put_u64(b, __builtin_bswap64((uint64_t)value));
}

static inline void jute_put_bytes(struct buffer *b, struct slice s)
{
    jute_put_int(b, (int32_t)s.length);
    buffer_put(b, s.data, s.length);
}

#endif
