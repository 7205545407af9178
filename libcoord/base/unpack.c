/* unpack.c - see unpack.h. */
#include "libcoord/base/unpack.h"

#include <string.h>

enum {
    DEPTH_MAX = 8,
    TAG_BYTES_MAX = 2,
    LENGTH_BYTES_MAX = 4,
    VARINT_BYTES_MAX = 10,
    /* A pass that gives up wastes what it took from the arena. */
    INPUT_BYTES_MAX = 256 * 1024,
};

struct input {
    const uint8_t *at, *end;
};

static inline bool take_varint(struct input *in, unsigned bytes_max, uint64_t *ret)
{
    uint64_t value = 0;

    for (unsigned i = 0; i < bytes_max && in->at < in->end; i++) {
        uint8_t byte = *in->at++;

        value |= (uint64_t)(byte & 0x7f) << (7 * i);
        if (byte < 0x80) {
            *ret = value;
            return true;
        }
    }
    return false;
}

static inline bool take_delimited(struct input *in, struct input *ret)
{
    uint64_t length;

    if (!take_varint(in, LENGTH_BYTES_MAX, &length) || length > (size_t)(in->end - in->at))
        return false;
    *ret = (struct input){in->at, in->at + length};
    in->at += length;
    return true;
}

static inline bool take_number(struct input *in, ProtobufCType type, void *member)
{
    uint64_t value;

    if (!take_varint(in, type == PROTOBUF_C_TYPE_BOOL ? 1 : VARINT_BYTES_MAX, &value))
        return false;
    if (type == PROTOBUF_C_TYPE_UINT64)
        *(uint64_t *)member = value;
    else if (type == PROTOBUF_C_TYPE_UINT32 || type == PROTOBUF_C_TYPE_ENUM)
        *(uint32_t *)member = (uint32_t)value;
    else if (type == PROTOBUF_C_TYPE_BOOL)
        *(protobuf_c_boolean *)member = value != 0;
    else
        return false;
    return true;
}

static inline bool take_fixed64(struct input *in, uint64_t *member)
{
    struct reader r = reader_of(slice_of(in->at, (size_t)(in->end - in->at)));

    *member = reader_u64(&r);
    in->at = in->end - r.left;
    return !r.failed;
}

static void *take_message(struct arena *a, const ProtobufCMessageDescriptor *type, struct input in,
                          unsigned depth);

static bool store_delimited(struct arena *a, const ProtobufCFieldDescriptor *field, struct input in,
                            unsigned depth, void *member)
{
    size_t length = (size_t)(in.end - in.at);

    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        *(void **)member = take_message(a, field->descriptor, in, depth + 1);
        return *(void **)member != NULL;
    }
    if (field->type != PROTOBUF_C_TYPE_STRING && field->type != PROTOBUF_C_TYPE_BYTES)
        return false;
    uint8_t *copy = arena_try(a, length + 1);
    if (copy == NULL)
        return false;
    memcpy(copy, in.at, length);
    copy[length] = '\0';
    if (field->type == PROTOBUF_C_TYPE_STRING)
        *(char **)member = (char *)copy;
    else
        *(ProtobufCBinaryData *)member = (ProtobufCBinaryData){length, length > 0 ? copy : NULL};
    return true;
}

/* Where the next element of a list of messages goes, or NULL. The list doubles when it is full. */
static void *append(struct arena *a, void ***list, size_t *count)
{
    if ((*count & (*count - 1)) == 0) {
        void **longer = arena_try(a, sizeof *longer * (*count == 0 ? 1 : 2 * *count));

        if (longer == NULL)
            return NULL;
        if (*count > 0)
            memcpy(longer, *list, sizeof *longer * *count);
        *list = longer;
    }
    return &(*list)[(*count)++];
}

/* Where the field's value goes, or NULL. */
static inline void *place_of(struct arena *a, const ProtobufCFieldDescriptor *field, char *message)
{
    void *member = message + field->offset, *quantifier = message + field->quantifier_offset;

    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return field->type == PROTOBUF_C_TYPE_MESSAGE ? append(a, member, quantifier) : NULL;
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        if (*(uint32_t *)quantifier != 0)
            return NULL;
        *(uint32_t *)quantifier = field->id;
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE && *(void **)member != NULL) {
        return NULL; /* protobuf-c merges the two */
    }
    return member;
}

/* Returns the field with this number, or NULL. It is nearly always `last` or soon behind it. */
static inline const ProtobufCFieldDescriptor *
field_of(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *last, uint64_t id)
{
    const ProtobufCFieldDescriptor *end = type->fields + type->n_fields;

    for (const ProtobufCFieldDescriptor *f = last->id <= id ? last : type->fields; f < end; f++)
        if (f->id == id)
            return f;
    return NULL;
}

static void *take_message(struct arena *a, const ProtobufCMessageDescriptor *type, struct input in,
                          unsigned depth)
{
    void *message = depth < DEPTH_MAX ? arena_try(a, type->sizeof_message) : NULL;
    const ProtobufCFieldDescriptor *field = type->fields;

    if (message == NULL || type->message_init == NULL)
        return NULL;
    type->message_init(message);
    while (in.at < in.end) {
        struct input part;
        uint64_t tag;
        bool taken = false;

        if (type->n_fields == 0 || !take_varint(&in, TAG_BYTES_MAX, &tag))
            return NULL;
        field = field_of(type, field, tag >> 3);
        void *member = field != NULL ? place_of(a, field, message) : NULL;
        if (member == NULL)
            return NULL;
        if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_VARINT)
            taken = take_number(&in, field->type, member);
        else if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED)
            taken = take_delimited(&in, &part) && store_delimited(a, field, part, depth, member);
        else if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_64BIT)
            taken = field->type == PROTOBUF_C_TYPE_FIXED64 && take_fixed64(&in, member);
        if (!taken)
            return NULL;
    }
    return message;
}

void *unpack_in_one_pass(struct arena *a, const ProtobufCMessageDescriptor *type,
                         struct slice bytes)
{
    if (bytes.length == 0 || bytes.length > INPUT_BYTES_MAX)
        return NULL;
    return take_message(a, type, (struct input){bytes.data, bytes.data + bytes.length}, 0);
}

void *unpack_message(struct arena *a, const ProtobufCMessageDescriptor *type, struct slice bytes)
{
    ProtobufCAllocator allocator = arena_allocator(a);
    void *message = unpack_in_one_pass(a, type, bytes);

    return message != NULL ? message
                           : protobuf_c_message_unpack(type, &allocator, bytes.length, bytes.data);
}
