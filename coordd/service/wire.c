/* wire.c - see wire.h. */
#include "coordd/service/wire.h"

#include "libcoord/base/varint.h"

enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_LENGTH_DELIMITED = 2 };

static void put_raw(struct buffer *b, uint64_t value)
{
    uint8_t *at = varint_put(buffer_extend(b, VARINT_BYTES_MAX), value);

    b->length = (size_t)(at - b->data);
}

void wire_put_varint(struct buffer *b, uint32_t field, uint64_t value)
{
    if (value == 0)
        return;
    put_raw(b, (uint64_t)field << 3 | WIRE_VARINT);
    put_raw(b, value);
}

void wire_put_fixed64(struct buffer *b, uint32_t field, uint64_t value)
{
    if (value == 0)
        return;
    put_raw(b, (uint64_t)field << 3 | WIRE_FIXED64);
    buffer_put_u64(b, value);
}

void wire_put_header(struct buffer *b, uint32_t field, size_t length)
{
    put_raw(b, (uint64_t)field << 3 | WIRE_LENGTH_DELIMITED);
    put_raw(b, length);
}

void wire_put_bytes(struct buffer *b, uint32_t field, struct slice bytes)
{
    wire_put_header(b, field, bytes.length);
    buffer_put(b, bytes.data, bytes.length);
}

size_t wire_varint_size(uint32_t field, uint64_t value)
{
    return value == 0 ? 0 : varint_length((uint64_t)field << 3) + varint_length(value);
}

size_t wire_bytes_size(uint32_t field, size_t length)
{
    return varint_length((uint64_t)field << 3) + varint_length(length) + length;
}

struct operation wire_operation(const ProtobufCMessage *m, unsigned op_case)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field(m->descriptor, op_case);

    return (struct operation){
        f->name, *(const ProtobufCMessage *const *)(const void *)((const char *)m + f->offset)};
}

const char *wire_operation_path(struct operation op)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(op.arguments->descriptor, "path");

    return f == NULL ? ""
                     : *(const char *const *)(const void *)((const char *)op.arguments + f->offset);
}
