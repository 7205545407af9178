/* seal.c - see seal.h. */
#include "libcoord/base/seal.h"

#include "libcoord/base/hash.h"

void seal_add(struct seal *s, struct slice part)
{
    struct reader r = reader_of(part);

    while (r.left > 0) {
        size_t length = r.left < SEAL_PAGE_BYTES ? r.left : SEAL_PAGE_BYTES;
        bool holds_seal = s->bytes == SEAL_PAGE_BYTES && length == SEAL_PAGE_BYTES;

        s->computed =
            hash_bytes(s->computed, reader_bytes(&r, length - (holds_seal ? SEAL_BYTES : 0)));
        if (holds_seal)
            s->stored = reader_u64(&r);
        s->bytes += length;
    }
}

bool seal_matches(const struct seal *s)
{
    return s->bytes >= SEAL_OFFSET + SEAL_BYTES && s->computed == s->stored;
}
