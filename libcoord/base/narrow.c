/* narrow.c - see narrow.h. */
#include "libcoord/base/narrow.h"

#include <stdbool.h>

#include "libcoord/base/check.h"

/* Of the most common types. protobuf-c itself leaves out the others, more slowly. */
static inline bool is_unset(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const void *member = (const char *)message + field->offset;

    if (field->label != PROTOBUF_C_LABEL_NONE)
        return false;
    if (field->type == PROTOBUF_C_TYPE_BOOL || field->type == PROTOBUF_C_TYPE_UINT32 ||
        field->type == PROTOBUF_C_TYPE_ENUM)
        return *(const uint32_t *)member == 0;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return *(void *const *)member == NULL;
    return field->type == PROTOBUF_C_TYPE_UINT64 && *(const uint64_t *)member == 0;
}

void narrow_message(struct narrow *n, ProtobufCMessage *message, unsigned choice)
{
    const ProtobufCMessageDescriptor *whole = message->descriptor;
    unsigned first = 0, end = whole->n_fields, count = 0;

    while ((whole->fields[first].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
        first++;
    while ((whole->fields[end - 1].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
        end--;
    CHECK(first + whole->n_fields - end < NARROW_FIELDS_MAX);
    for (unsigned i = 0; i < first; i++)
        if (!is_unset(message, &whole->fields[i]))
            n->fields[count++] = whole->fields[i];
    if (choice != 0)
        n->fields[count++] = *protobuf_c_message_descriptor_get_field(whole, choice);
    for (; end < whole->n_fields; end++)
        if (!is_unset(message, &whole->fields[end]))
            n->fields[count++] = whole->fields[end];
    n->descriptor = *whole;
    n->descriptor.fields = n->fields;
    n->descriptor.n_fields = count;
    message->descriptor = &n->descriptor;
}
