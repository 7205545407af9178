/* unpack.h - faster unpacking of the messages that Coord's own programs send.
 *
 * protobuf-c reads a message twice and searches its descriptor for every field. One pass is enough
 * unless a message field or a oneof occurs twice. All unusual input goes to protobuf-c, which alone
 * decides what is malformed. */
#ifndef COORD_BASE_UNPACK_H
#define COORD_BASE_UNPACK_H

#include "libcoord/base/arena.h"
#include "libcoord/base/bytes.h"

/* As protobuf_c_message_unpack, for proto3. Returns NULL if the bytes are malformed or the arena is
 * full. */
void *unpack_message(struct arena *a, const ProtobufCMessageDescriptor *type, struct slice bytes);

/* Only the single pass: returns NULL for all input that needs protobuf-c. */
void *unpack_in_one_pass(struct arena *a, const ProtobufCMessageDescriptor *type,
                         struct slice bytes);

#endif
