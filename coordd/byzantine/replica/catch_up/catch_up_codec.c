/* catch_up_codec.c - see catch_up_codec.h. */
#include "coordd/byzantine/replica/catch_up/catch_up_codec.h"

#include "libcoord/base/lthash.h"

void catch_up_encode(const struct catch_up_message *m, struct buffer *body)
{
    buffer_put_u8(body, (uint8_t)m->kind);
    buffer_put_u64(body, m->slot);
    buffer_put_u64(body, m->number);
    buffer_put_u32(body, m->chunk);
    buffer_put_u8(body, m->done);
    buffer_put_slice(body, m->about);
    buffer_put_slice(body, m->bytes);
}

bool catch_up_decode(struct slice body, struct catch_up_message *ret)
{
    struct reader in = reader_of(body);
    uint8_t kind = reader_u8(&in), done;
    struct catch_up_message m = {.slot = reader_u64(&in)};

    m.number = reader_u64(&in);
    m.chunk = reader_u32(&in);
    done = reader_u8(&in);
    m.about = reader_slice(&in);
    m.bytes = reader_slice(&in);
    if (!reader_done(&in) || kind < CATCH_UP_ASK_ROOT || kind > CATCH_UP_CHUNK || done > 1 ||
        (kind == CATCH_UP_ROOT && m.bytes.length != LTHASH_DIGEST_BYTES))
        return false;
    m.kind = (enum catch_up_kind)kind;
    m.done = done == 1;
    *ret = m;
    return true;
}
