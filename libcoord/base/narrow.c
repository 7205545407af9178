/* narrow.c - see narrow.h. */
#include "libcoord/base/narrow.h"

#include "libcoord/base/check.h"

void narrow_message(struct narrow *n, ProtobufCMessage *message, unsigned choice)
{
    const ProtobufCMessageDescriptor *whole = message->descriptor;
    unsigned first = 0, end = whole->n_fields, count;

    while ((whole->fields[first].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
        first++;
    while ((whole->fields[end - 1].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
        end--;
    CHECK(first + whole->n_fields - end < NARROW_FIELDS_MAX);
    for (count = 0; count < first; count++)
        n->fields[count] = whole->fields[count];
    if (choice != 0)
        n->fields[count++] = *protobuf_c_message_descriptor_get_field(whole, choice);
    while (end < whole->n_fields)
        n->fields[count++] = whole->fields[end++];
    n->descriptor = *whole;
    n->descriptor.fields = n->fields;
    n->descriptor.n_fields = count;
    message->descriptor = &n->descriptor;
}
