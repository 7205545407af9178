/* checkpoint_about.c - see checkpoint_about.h. */
#include "coordd/contract/checkpoint_about.h"

enum {
    ABOUT_VERSION_WRONG = 4, /* marks a wrong state; older programs treat it as damaged */
    ABOUT_VERSION = 3,
    ABOUT_VERSION_OWN = 2,  /* lacks the field `copied` */
    ABOUT_VERSION_MUTE = 1, /* lacks the fields `copied` and `encoding` */
};

struct blob *checkpoint_write_about(const struct checkpoint_about *about)
{
    struct buffer bytes = BUFFER_INIT;
    struct blob *written;

    buffer_put_u32(&bytes, about->wrong_at != 0 ? ABOUT_VERSION_WRONG : ABOUT_VERSION);
    buffer_put_u32(&bytes, about->encoding);
    buffer_put_u64(&bytes, about->slot);
    buffer_put_u64(&bytes, about->hash[0]);
    buffer_put_u64(&bytes, about->hash[1]);
    buffer_put_slice(&bytes, about->membership);
    buffer_put_u64(&bytes, about->copied);
    if (about->wrong_at != 0) {
        buffer_put_u64(&bytes, about->wrong_at);
        buffer_put_u32(&bytes, about->trusted_mask);
    }
    buffer_put_u64(&bytes, about->barrier);
    written = blob_copy(buffer_slice(&bytes));
    buffer_release(&bytes);
    return written;
}

static bool read_first(struct reader *r, struct checkpoint_about *ret)
{
    uint32_t version = reader_u32(r);

    ret->encoding = version >= ABOUT_VERSION_OWN ? reader_u32(r) : 0;
    ret->slot = reader_u64(r);
    ret->hash[0] = reader_u64(r);
    ret->hash[1] = reader_u64(r);
    ret->membership = reader_slice(r);
    ret->copied = version >= ABOUT_VERSION ? reader_u64(r) : 0;
    ret->wrong_at = version == ABOUT_VERSION_WRONG ? reader_u64(r) : 0;
    ret->trusted_mask = version == ABOUT_VERSION_WRONG ? reader_u32(r) : 0;
    return !r->failed && ret->slot > 0 && ret->copied <= ret->slot &&
           (ret->wrong_at != 0) == (version == ABOUT_VERSION_WRONG) &&
           version >= ABOUT_VERSION_MUTE && version <= ABOUT_VERSION_WRONG &&
           (version == ABOUT_VERSION_MUTE || ret->encoding > 0) &&
           (version >= ABOUT_VERSION || r->left == 0);
}

bool checkpoint_read_about(struct slice bytes, struct checkpoint_about *ret)
{
    struct reader r = reader_of(bytes);

    if (!read_first(&r, ret))
        return false;
    ret->barrier = r.left > 0 ? reader_u64(&r) : 0;
    return !r.failed;
}

size_t checkpoint_about_first(struct slice bytes)
{
    struct reader r = reader_of(bytes);
    struct checkpoint_about about;

    return read_first(&r, &about) ? bytes.length - r.left : bytes.length;
}
