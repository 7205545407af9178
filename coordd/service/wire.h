/* wire.h - writing protobuf fields without building their structs first.
 *
 * An answer that is kept in the state is packed already; putting it into the
 * message for a stream is a tag, a length and a copy. So are the commands of a
 * batch. Only the wire types that the project's messages use: varint, fixed64 and
 * length-delimited. */
#ifndef COORD_SERVICE_WIRE_H
#define COORD_SERVICE_WIRE_H

#include <protobuf-c/protobuf-c.h>

#include "libcoord/base/bytes.h"

/* Nothing is written for 0, as proto3 has it. */
void wire_put_varint(struct buffer *b, uint32_t field, uint64_t value);
void wire_put_fixed64(struct buffer *b, uint32_t field, uint64_t value);
void wire_put_bytes(struct buffer *b, uint32_t field, struct slice bytes);
/* Tag and length of a length-delimited field whose bytes the caller writes next. */
void wire_put_header(struct buffer *b, uint32_t field, size_t length);
/* Bytes that wire_put_varint, wire_put_bytes would write. */
size_t wire_varint_size(uint32_t field, uint64_t value);
size_t wire_bytes_size(uint32_t field, size_t length);

/* The chosen member of a oneof. */
struct operation {
    const char *name;
    const ProtobufCMessage *arguments;
};

struct operation wire_operation(const ProtobufCMessage *m, unsigned op_case);
/* "" if it has none. */
const char *wire_operation_path(struct operation op);

#endif
