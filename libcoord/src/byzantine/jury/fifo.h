/* fifo.h - a queue of byte strings in one buffer. It begins zeroed. */
#ifndef LIBCOORD_JURY_FIFO_H
#define LIBCOORD_JURY_FIFO_H

#include "libcoord/base/bytes.h"

enum { FIFO_KEPT_BYTES_MAX = 4096 }; /* a larger buffer is freed once it is empty */

struct fifo {
    struct buffer entries; /* as buffer_put_slice writes them */
    size_t first;          /* the offset of the oldest entry */
};

void fifo_release(struct fifo *f);
/* Returns the bytes in use, including four for each entry's length; 0 if the queue is empty. */
size_t fifo_bytes(const struct fifo *f);
void fifo_push(struct fifo *f, struct slice bytes);
/* fifo_front and fifo_pop need a queue that is not empty. The slice is borrowed until the next
 * change. */
struct slice fifo_front(const struct fifo *f);
void fifo_pop(struct fifo *f);

/* Empties a buffer, and frees its memory if that exceeds FIFO_KEPT_BYTES_MAX. */
void fifo_recycle(struct buffer *b);

#endif
