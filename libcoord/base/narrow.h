/* narrow.h - faster packing of a message with a large oneof.
 *
 * protobuf-c visits every field of a descriptor, so each new choice would slow down all others. A
 * narrow descriptor omits the choices and fields that are not set, and gives the same bytes. */
#ifndef COORD_BASE_NARROW_H
#define COORD_BASE_NARROW_H

#include <protobuf-c/protobuf-c.h>

enum { NARROW_FIELDS_MAX = 12 }; /* outside the oneof, plus one; more is a bug */

struct narrow {
    ProtobufCMessageDescriptor descriptor;
    ProtobufCFieldDescriptor fields[NARROW_FIELDS_MAX];
};

/* Points the message at a descriptor in `n`. Afterwards it must not change, and is good only for
 * protobuf_c_message_get_packed_size and protobuf_c_message_pack. The message has one oneof, and no
 * other field has a number between two choices. `choice` is the oneof's case, or 0. */
void narrow_message(struct narrow *n, ProtobufCMessage *message, unsigned choice);

#endif
