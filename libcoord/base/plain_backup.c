/* plain_backup.c - see plain_backup.h. */
#include "libcoord/base/plain_backup.h"

#include <string.h>

void plain_backup_put_header(const struct plain_backup_header *h, struct buffer *file)
{
    buffer_put(file, PLAIN_BACKUP_MAGIC, sizeof PLAIN_BACKUP_MAGIC);
    buffer_put_u32(file, h->format);
    buffer_put_u32(file, h->member);
    buffer_put_u64(file, h->epoch);
    buffer_put_u64(file, h->slot);
    buffer_put_slice(file, slice_of_string(h->name));
    while (file->length < PLAIN_BACKUP_HEADER_BYTES)
        buffer_put_u8(file, 0);
}

static bool read_header(struct plain_backup_header *h, struct slice bytes)
{
    struct reader in = reader_of(slice_of(bytes.data, SEAL_OFFSET));
    struct slice magic = reader_bytes(&in, sizeof PLAIN_BACKUP_MAGIC), name;

    if (memcmp(magic.data, PLAIN_BACKUP_MAGIC, magic.length) != 0)
        return false;
    h->format = reader_u32(&in);
    h->member = reader_u32(&in);
    h->epoch = reader_u64(&in);
    h->slot = reader_u64(&in);
    name = reader_slice(&in);
    if (h->format != PLAIN_BACKUP_FORMAT || h->slot == 0 || name.length == 0 ||
        name.length >= sizeof h->name || memchr(name.data, 0, name.length) != NULL)
        return false;
    memcpy(h->name, name.data, name.length);
    while (in.left > 0)
        if (reader_u8(&in) != 0)
            return false;
    return true;
}

static bool read_counters(struct plain_backup_reader *r, struct slice value)
{
    struct reader in = reader_of(value);
    struct slice cell;

    (void)reader_u32(&in); /* format */
    cell = reader_bytes(&in, sizeof r->cell);
    (void)reader_u32(&in); /* level */
    r->revision = reader_u64(&in);
    r->time_ms = reader_u64(&in);
    if (!in.failed)
        memcpy(r->cell, cell.data, cell.length);
    return !in.failed;
}

/* False: it is too long. If it has not arrived whole, `in` fails. */
static bool read_part(struct reader *in, struct slice *ret)
{
    uint32_t length = reader_u32(in);

    *ret = reader_bytes(in, length);
    return length <= PLAIN_BACKUP_PART_BYTES_MAX;
}

bool plain_backup_read(struct plain_backup_reader *r, struct slice part, plain_backup_take *take,
                       void *context)
{
    struct reader done;

    buffer_put(&r->rest, part.data, part.length);
    done = reader_of(buffer_slice(&r->rest));
    if (!r->has_header) {
        if (done.left < PLAIN_BACKUP_HEADER_BYTES)
            return true;
        if (!read_header(&r->header, reader_bytes(&done, PLAIN_BACKUP_HEADER_BYTES)))
            return false;
        r->has_header = true;
    }
    for (struct reader in = done; in.left > 0; done = in) {
        struct slice key, value;

        if (reader_u8(&in) != 1 || !read_part(&in, &key) || !read_part(&in, &value))
            return false;
        if (in.failed)
            break;
        if (slice_compare(key, buffer_slice(&r->last_key)) <= 0 ||
            (r->records_count++ == 0 && !read_counters(r, value)) ||
            (take != NULL && !take(context, key, value)))
            return false;
        buffer_clear(&r->last_key);
        buffer_put(&r->last_key, key.data, key.length);
    }
    if (done.left > 0)
        memmove(r->rest.data, done.at, done.left);
    r->rest.length = done.left;
    return true;
}

bool plain_backup_is_whole(const struct plain_backup_reader *r)
{
    return r->records_count > 0 && r->rest.length == 0;
}

void plain_backup_release(struct plain_backup_reader *r)
{
    buffer_release(&r->rest);
    buffer_release(&r->last_key);
    *r = (struct plain_backup_reader){0};
}
