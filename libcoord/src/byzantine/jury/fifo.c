/* fifo.c - see fifo.h. */
#include "libcoord/src/byzantine/jury/fifo.h"

#include <string.h>

#include "libcoord/base/check.h"

void fifo_release(struct fifo *f)
{
    buffer_release(&f->entries);
    f->first = 0;
}

size_t fifo_bytes(const struct fifo *f)
{
    return f->entries.length - f->first;
}

void fifo_push(struct fifo *f, struct slice bytes)
{
    size_t used = fifo_bytes(f);
    if (f->first > used) { /* so each byte moves at most once on average */
        memmove(f->entries.data, f->entries.data + f->first, used);
        f->entries.length = used;
        f->first = 0;
    }
    buffer_put_slice(&f->entries, bytes);
}

struct slice fifo_front(const struct fifo *f)
{
    CHECK(fifo_bytes(f) > 0);
    struct reader r = reader_of(slice_of(f->entries.data + f->first, fifo_bytes(f)));
    return reader_slice(&r);
}

void fifo_pop(struct fifo *f)
{
    f->first += sizeof(uint32_t) + fifo_front(f).length;
    if (fifo_bytes(f) == 0) {
        fifo_recycle(&f->entries);
        f->first = 0;
    }
}

void fifo_recycle(struct buffer *b)
{
    if (b->capacity > FIFO_KEPT_BYTES_MAX)
        buffer_release(b);
    else
        buffer_clear(b);
}
