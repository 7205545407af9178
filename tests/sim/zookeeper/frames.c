/* frames.c - see frames.h. */
#include "tests/sim/zookeeper/frames.h"

#include "libcoord/base/check.h"

static void put_number(struct buffer *out, uint64_t value, int bytes)
{
    while (bytes-- > 0)
        buffer_put_u8(out, (uint8_t)(value >> (8 * bytes)));
}

static void put_bytes(struct buffer *out, struct slice bytes)
{
    put_number(out, bytes.data == NULL ? UINT64_MAX : bytes.length, 4);
    buffer_put(out, bytes.data, bytes.length);
}

void frames_put_list(struct buffer *out, const char *format, va_list arguments)
{
    for (; *format != '\0'; format++) {
        if (*format == 'i' || *format == 'b') {
            put_number(out, (uint64_t)va_arg(arguments, int), *format == 'i' ? 4 : 1);
        } else if (*format == 'l') {
            put_number(out, va_arg(arguments, uint64_t), 8);
        } else if (*format == 's') {
            const char *text = va_arg(arguments, const char *);
            put_bytes(out, text == NULL ? slice_of(NULL, 0) : slice_of_string(text));
        } else if (*format == 'd') {
            put_bytes(out, va_arg(arguments, struct slice));
        } else if (*format == 'r') {
            struct slice raw = va_arg(arguments, struct slice);
            buffer_put(out, raw.data, raw.length);
        } else if (*format == 'h') {
            frames_put(out, "ibi", va_arg(arguments, int), false, -1);
        } else if (*format == 'e') {
            frames_put(out, "ibi", -1, true, -1);
        } else {
            CHECK(*format == 'o');
            frames_put(out, "iiss", 1, ZK_ALL, "world", "anyone");
        }
    }
}

void frames_put(struct buffer *out, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    frames_put_list(out, format, arguments);
    va_end(arguments);
}

size_t frames_begin(struct buffer *out)
{
    put_number(out, 0, ZK_LENGTH_BYTES);
    return out->length - ZK_LENGTH_BYTES;
}

void frames_add(struct buffer *out, const char *format, ...)
{
    size_t begin = frames_begin(out);
    va_list arguments;
    va_start(arguments, format);
    frames_put_list(out, format, arguments);
    va_end(arguments);
    zk_end_frame(out, begin);
}

void frames_put_item(struct buffer *out, Coord__V1__ZooKeeperUp *item)
{
    Coord__V1__ZooKeeperRequest m = COORD__V1__ZOO_KEEPER_REQUEST__INIT;
    m.items = &item;
    m.n_items = 1;
    protobuf_c_message_pack(&m.base,
                            buffer_extend(out, protobuf_c_message_get_packed_size(&m.base)));
}
