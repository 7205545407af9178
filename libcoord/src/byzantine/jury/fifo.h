/* fifo.h - a queue of byte strings in one buffer. It begins zeroed. */
#ifndef LIBCOORD_JURY_FIFO_H
#define LIBCOORD_JURY_FIFO_H

#include "libcoord/base/bytes.h"

enum { FIFO_KEPT_BYTES_MAX = 4096 }; /* a larger buffer is freed when it is empty */

struct fifo {
    struct buffer entries; /* as buffer_put_slice writes them */
    size_t first;          /* an offset */
};

void fifo_release(struct fifo *f);
/* With four bytes for each entry; 0 if it is empty. */
size_t fifo_bytes(const struct fifo *f);
void fifo_push(struct fifo *f, struct slice bytes);
/* These two need an entry. The slice is borrowed until the next change. */
struct slice fifo_front(const struct fifo *f);
void fifo_pop(struct fifo *f);

/* Empties a buffer by the same rule. */
void fifo_recycle(struct buffer *b);

#endif
