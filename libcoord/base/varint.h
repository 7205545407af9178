/* varint.h - protobuf's variable-length integers, for code that does without the decoder. */
#ifndef COORD_BASE_VARINT_H
#define COORD_BASE_VARINT_H

#include "libcoord/base/bytes.h"

enum { VARINT_BYTES_MAX = 10 };

static inline size_t varint_length(uint64_t value)
{
    size_t size = 1;

    for (; value >= 0x80; value >>= 7)
        size++;
    return size;
}

/* Returns the end of what it wrote. */
static inline uint8_t *varint_put(uint8_t *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *out++ = (uint8_t)(value | 0x80);
    *out++ = (uint8_t)value;
    return out;
}

static inline uint64_t varint_take(struct reader *r)
{
    uint64_t value = 0;
    for (int i = 0; i < VARINT_BYTES_MAX; i++) {
        uint8_t byte = reader_u8(r);
        value |= (uint64_t)(byte & 0x7f) << (7 * i);
        if ((byte & 0x80) == 0)
            return value;
    }
    r->failed = true;
    return 0;
}

#endif
