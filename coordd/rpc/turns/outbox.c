/* outbox.c - see outbox.h. */
#include "coordd/rpc/turns/outbox.h"

#include <stdlib.h>

#include "coordd/contract/event.h"
#include "libcoord/base/check.h"
#include "libcoord/base/varint.h"

enum {
    DEPTH_MAX = 6, /* of nested messages; a field at this depth is taken for a value */
    WIRE_TYPE_MASK = 7,
    WIRE_VARINT = 0,
    WIRE_BYTES = 2,
};

struct value {
    struct avl_node by_content;
    struct blob *bytes; /* owned; each piece has a reference too */
};

/* A run of an outbox's bytes. They are in `own` if `blob` is NULL. */
struct piece {
    struct list place;
    struct blob *blob;   /* owned reference: a whole message, or a value */
    struct value *value; /* borrowed; NULL unless `blob` is shared */
    struct buffer own;
    bool begins_large; /* a large message begins with it */
};

AVL_BY_SLICE(by_content, struct value, by_content, blob_slice(element->bytes))

void outbox_init(struct outbox *o)
{
    list_init(&o->pieces);
    o->bytes = 0;
}

/* ---- pieces ---- */

static struct piece *add_piece(struct outbox *o)
{
    struct piece *p = check_calloc(1, sizeof *p);

    list_append(&o->pieces, &p->place);
    return p;
}

static struct slice bytes_of(const struct piece *p)
{
    return p->blob != NULL ? blob_slice(p->blob) : buffer_slice(&p->own);
}

static void remove_piece(struct outboxes *all, struct outbox *o, struct piece *p)
{
    size_t length = bytes_of(p).length;

    o->bytes -= length;
    blob_unref(p->blob);
    if (p->value == NULL) {
        all->stored_bytes -= length;
    } else if (p->value->bytes->references == 1) {
        all->stored_bytes -= length;
        avl_remove(&all->values, &p->value->by_content);
        blob_unref(p->value->bytes);
        free(p->value);
    }
    buffer_release(&p->own);
    list_remove(&p->place);
    free(p);
}

/* Appends a copy of `bytes` to the outbox, which must already have a piece. */
static void put_own(struct outboxes *all, struct outbox *o, struct slice bytes)
{
    struct piece *p = container_of(o->pieces.previous, struct piece, place);

    if (bytes.length == 0)
        return;
    buffer_put(p->blob == NULL ? &p->own : &add_piece(o)->own, bytes.data, bytes.length);
    all->stored_bytes += bytes.length;
}

static void put_value(struct outboxes *all, struct outbox *o, struct slice bytes)
{
    struct piece *p = add_piece(o);

    p->value =
        container_of_or_null(avl_find(&all->values, &bytes, by_content), struct value, by_content);
    if (p->value == NULL) {
        p->value = check_calloc(1, sizeof *p->value);
        p->value->bytes = blob_copy(bytes);
        CHECK(avl_insert(&all->values, &p->value->by_content, &bytes, by_content) == NULL);
        all->stored_bytes += bytes.length;
    }
    p->blob = blob_ref(p->value->bytes);
}

/* ---- finding values ---- */

/* Skips to the next large field that begins within `within_bytes`, and returns its content. That is
 * empty if there is none, or if a fixed-width field or malformed bytes come first. */
static struct slice next_large_field(struct reader *r, size_t within_bytes)
{
    for (size_t left = r->left; !r->failed && r->left > 0 && left - r->left <= within_bytes;) {
        uint64_t type = varint_take(r) & WIRE_TYPE_MASK, number = varint_take(r);

        r->failed |= type != WIRE_VARINT && (type != WIRE_BYTES || number > r->left);
        if (r->failed || type == WIRE_VARINT)
            continue;
        struct slice field = reader_bytes(r, (size_t)number);

        if (field.length > STREAM_LARGE_BYTES)
            return field;
    }
    return slice_of(NULL, 0);
}

/* Strips the messages around a value. Whatever it returns is a part of `field`, so a wrong guess
 * costs only memory. */
static struct slice value_in(struct slice field)
{
    for (int depth = 0; depth < DEPTH_MAX; depth++) {
        struct reader r = reader_of(field);
        struct slice inner = next_large_field(&r, STREAM_LARGE_BYTES);

        if (inner.length + STREAM_LARGE_BYTES < field.length)
            break;
        field = inner;
    }
    return field;
}

static void put_shared(struct outboxes *all, struct outbox *o, struct slice message)
{
    struct reader r = reader_of(message);
    const uint8_t *rest = message.data;

    for (struct slice field; (field = next_large_field(&r, SIZE_MAX)).length > 0;) {
        struct slice value = value_in(field);

        put_own(all, o, slice_of(rest, (size_t)(value.data - rest)));
        put_value(all, o, value);
        rest = value.data + value.length;
    }
    put_own(all, o, slice_of(rest, (size_t)(message.data + message.length - rest)));
}

/* ---- the queue ---- */

bool outbox_wants(const struct outbox *o, const struct blob *message)
{
    return o->bytes > 0 || message->length > STREAM_LARGE_BYTES;
}

void outbox_put(struct outboxes *all, struct outbox *o, struct blob *message)
{
    CHECK(outbox_wants(o, message));
    o->bytes += message->length;
    if (message->length <= STREAM_LARGE_BYTES) {
        put_own(all, o, blob_slice(message));
        return;
    }
    struct piece *first = add_piece(o);

    first->begins_large = true;
    if (all->stored_bytes >= OUTBOXES_UNSHARED_BYTES) {
        put_shared(all, o, blob_slice(message));
    } else {
        first->blob = blob_ref(message);
        all->stored_bytes += message->length;
    }
}

size_t outbox_take(struct outboxes *all, struct outbox *o, size_t enough_bytes, struct buffer *out)
{
    size_t before = o->bytes;

    for (struct list *at; (at = list_first(&o->pieces)) != NULL;) {
        struct piece *p = container_of(at, struct piece, place);

        CHECK(p->begins_large || o->bytes < before); /* OB2 */
        if (p->begins_large && before - o->bytes >= enough_bytes)
            break;
        buffer_put(out, bytes_of(p).data, bytes_of(p).length);
        remove_piece(all, o, p);
    }
    return before - o->bytes;
}

void outbox_clear(struct outboxes *all, struct outbox *o)
{
    for (struct list *at; (at = list_first(&o->pieces)) != NULL;)
        remove_piece(all, o, container_of(at, struct piece, place));
}
