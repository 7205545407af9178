/* backup_nodes.c - see backup_nodes.h. */
#include "coordd/host/backup/backup_nodes.h"

#include "coordd/state/record.h"
#include "coordd/storage/backup_file.h"
#include "libcoord/base/hash.h"

/* A NODE record has seven numbers before its owner. A byte of flags may follow. */
enum { BEFORE_OWNER_BYTES = 7 * sizeof(uint64_t) };

/* A file with fewer records is read to its end, although the server stops. */
enum { RECORDS_PER_LOOK = 64 };

struct hashing {
    struct backup_feed *feed;
    uint64_t hash;
    /* The paths of the other nodes, as slices in the order of the keys. Contents come in the same
     * order, after all nodes. */
    struct buffer fleeting;
    size_t passed_bytes, records_count;
    bool is_interrupted;
};

static bool is_permanent(struct slice node)
{
    struct reader r = reader_of(node);
    (void)reader_bytes(&r, BEFORE_OWNER_BYTES);
    return reader_u64(&r) == 0 && (r.left == 0 || (reader_u8(&r) & 1) == 0);
}

static bool is_fleeting(struct hashing *h, struct slice path)
{
    while (h->passed_bytes < h->fleeting.length) {
        struct reader r = reader_of(
            slice_of(h->fleeting.data + h->passed_bytes, h->fleeting.length - h->passed_bytes));
        int order = slice_compare(reader_slice(&r), path);
        if (order >= 0)
            return order == 0;
        h->passed_bytes = h->fleeting.length - r.left;
    }
    return false;
}

static bool take(void *context, struct slice key, struct slice value)
{
    struct hashing *h = context;
    const uint8_t kind = key.length > 0 ? key.data[0] : 0;
    const struct slice path = kind != 0 ? slice_of(key.data + 1, key.length - 1) : key;
    if (kind == RECORD_NODE && !is_permanent(value))
        buffer_put_slice(&h->fleeting, path);
    else if (kind == RECORD_NODE)
        h->hash = hash_bytes(h->hash, key);
    else if (kind == RECORD_CONTENT ? !is_fleeting(h, path)
                                    : kind == RECORD_ACL || kind == RECORD_QUOTA)
        h->hash = hash_bytes(hash_bytes(h->hash, key), value);
    if (++h->records_count % RECORDS_PER_LOOK == 0 && h->feed != NULL)
        h->is_interrupted = backup_feed_interruption(h->feed) != NULL;
    return !h->is_interrupted && kind <= RECORD_QUOTA;
}

bool backup_nodes_hash(struct backup_feed *feed, const char *path, uint64_t *ret)
{
    char why[BACKUP_WHY_BYTES];
    struct hashing h = {.feed = feed, .hash = 1, .fleeting = BUFFER_INIT};
    struct backup_file *file = NULL;
    bool is_read = backup_file_open(path, &file, why, sizeof why) == STORE_OK &&
                   backup_file_read(file, take, &h, why, sizeof why) == STORE_OK;
    backup_file_close(file);
    buffer_release(&h.fleeting);
    *ret = is_read && !h.is_interrupted ? h.hash : 0;
    return !h.is_interrupted;
}
