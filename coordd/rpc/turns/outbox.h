/* outbox.h - the messages of one stream that wait for its turn: a large one, and all after it.
 *
 * When a value changes, thousands of streams wait with messages that differ only in a few bytes
 * around that value. So the outboxes of a server share equal values. A value is the innermost
 * protobuf field that makes up nearly all of a large item. Nothing here knows what the fields mean.
 *
 * Invariants:
 * OB1  Messages leave whole, unchanged and in the order in which they were put.
 * OB2  The first message of an outbox is large.
 * OB3  `stored_bytes` counts each shared value once, and is 0 when all outboxes are empty.
 *
 * Pure. */
#ifndef COORD_RPC_TURNS_OUTBOX_H
#define COORD_RPC_TURNS_OUTBOX_H

#include "libcoord/base/avl.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/list.h"

/* While `stored_bytes` is below this, large messages do not share values. That saves a comparison
 * and a copy. */
enum { OUTBOXES_UNSHARED_BYTES = 4 * 1024 * 1024 };

/* The state that all outboxes of a server share. It begins zeroed. */
struct outboxes {
    struct avl values;     /* owned, by content */
    uint64_t stored_bytes; /* the caller bounds it */
};

struct outbox {
    struct list pieces; /* owned */
    size_t bytes;       /* the size of its messages; the caller bounds it */
};

void outbox_init(struct outbox *o);
void outbox_clear(struct outboxes *all, struct outbox *o);

/* Returns whether `message` must go through the outbox, and not directly to its stream. */
bool outbox_wants(const struct outbox *o, const struct blob *message);
/* Adds a message for which outbox_wants is true. It may keep a reference to the message. */
void outbox_put(struct outboxes *all, struct outbox *o, struct blob *message);
/* Appends messages to *out until it has taken `enough_bytes` and the next one is large. Returns
 * the number of bytes. */
size_t outbox_take(struct outboxes *all, struct outbox *o, size_t enough_bytes, struct buffer *out);

#endif
