/* liar_state.c - what liars tell a member that compares its root, skips ahead or fetches a state.
 */
#include "coordd/byzantine/replica/inner.h"
#include "coordd/contract/chunk.h"
#include "coordd/state/ledger.h"
#include "libcoord/base/check.h"
#include "tests/sim/byzantine/cell/cell.h"

enum {
    TICKETS_AT = 56, /* in the value of the META record */
    DRIP_MS = 400,   /* less than a member waits for a chunk */
    FLOOD_RECORDS = 500,
};

static bool decode(struct slice frame, struct catch_up_message *ret)
{
    return frame.length > BFT_FRAME_HEADER_BYTES && frame.data[0] == BFT_FRAME_CATCH_UP &&
           catch_up_decode(
               slice_of(frame.data + BFT_FRAME_HEADER_BYTES, frame.length - BFT_FRAME_HEADER_BYTES),
               ret);
}

static struct blob *encode(const struct server *n, const struct catch_up_message *m)
{
    struct buffer body = BUFFER_INIT;
    struct blob *frame;

    catch_up_encode(m, &body);
    frame = frame_new(n->other, BFT_FRAME_CATCH_UP, buffer_slice(&body));
    buffer_release(&body);
    return frame;
}

/* ---- a false state, which only its root betrays ---- */

static const struct image *image_of(const struct server *n, uint64_t slot)
{
    for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++)
        if (n->saver.readers[i].token != 0 && n->saver.readers[i].image != NULL &&
            n->saver.readers[i].image->slot == slot)
            return n->saver.readers[i].image;
    return NULL;
}

/* The gang remembers its root, to confirm it. */
static void sum_up(struct server *n, const struct image *image, struct slice meta,
                   struct checkpoint_about *about)
{
    const struct lthash_crypto *crypto = &((struct bft_replica *)n->other)->catch_up.roots.crypto;
    struct gang *g = &cell_of(n->sim)->gang;
    struct buffer scratch = BUFFER_INIT;
    struct lthash sum = {0};

    about->hash[0] = about->hash[1] = 0;
    for (struct avl_node *at = avl_first(&image->records); at != NULL; at = avl_next(at)) {
        const struct image_record *r = container_of(at, struct image_record, by_key);
        struct slice value = r->key.data[0] == RECORD_META ? meta : r->value;
        struct lthash_digest digest = lthash_of_record(crypto, r->key, value, &scratch);

        lthash_add(&sum, crypto, &digest);
        ledger_hash(about->hash, r->key, value);
    }
    g->false_slot = image->slot;
    g->false_root = lthash_root(&sum, crypto);
    buffer_release(&scratch);
}

/* One more ticket seems to have been given. */
static struct blob *false_state(struct server *n, struct catch_up_message m)
{
    const struct image *image = image_of(n, m.slot);
    struct checkpoint_about about;
    struct chunk_record meta;
    struct blob *records, *written, *frame;
    struct reader in;

    if (image == NULL || !tells(cell_of(n->sim), CELL_FALSE_STATE))
        return NULL;
    records = blob_copy(m.bytes);
    in = reader_of(blob_slice(records));
    CHECK(chunk_next(&in, &meta) && checkpoint_read_about(m.about, &about));
    for (uint8_t *at = (uint8_t *)(uintptr_t)meta.value.data + TICKETS_AT; ++*at == 0;)
        at++;
    sum_up(n, image, meta.value, &about);
    written = checkpoint_write_about(&about);
    m.about = blob_slice(written);
    m.bytes = blob_slice(records);
    frame = encode(n, &m);
    blob_unref(written);
    blob_unref(records);
    return frame;
}

static struct blob *false_root(struct server *n, struct catch_up_message m)
{
    struct cell *c = cell_of(n->sim);
    struct lthash_digest root = {.bytes = m.number};

    if (m.slot == c->gang.false_slot && (c->gang.mood >> CELL_FALSE_STATE & 1) != 0)
        root = c->gang.false_root;
    else if (!tells(c, CELL_FALSE_ROOT))
        return NULL;
    m.number = root.bytes;
    m.bytes = slice_of(root.hash, sizeof root.hash);
    return encode(n, &m);
}

/* Another block under the true proof. */
static struct blob *false_tip(struct server *n, struct catch_up_message m)
{
    struct cell *c = cell_of(n->sim);
    struct bft_message tip;
    struct blob *entry, *frame;

    if (m.bytes.length == 0 || !tells(c, CELL_FALSE_TIP) ||
        !bft_decode(bft_replica_key_set(n->other), &c->scratch, m.bytes, &tip))
        return NULL;
    tip.fetched.blocks[0].time_ms++;
    entry = bft_encode(&c->scratch, &tip);
    m.bytes = blob_slice(entry);
    m.slot = UINT64_MAX;
    frame = encode(n, &m);
    blob_unref(entry);
    bft_message_release(&tip);
    return frame;
}

/* ---- a state without end ---- */

static struct blob *withhold_end(struct server *n, uint32_t peer, struct catch_up_message m)
{
    struct cell *c = cell_of(n->sim);
    bool floods = tells(c, CELL_FLOOD);

    if (!floods && !tells(c, CELL_DRIP))
        return NULL;
    c->gang.endless[peer - 1] = (struct endless){m.number, m.slot, m.chunk, floods};
    m.done = false;
    return encode(n, &m);
}

/* Links of sessions to come. They are refused only when the state is whole. */
static void put_flood(struct buffer *records, uint32_t chunk)
{
    struct buffer key = BUFFER_INIT;

    for (uint64_t i = 0; i < FLOOD_RECORDS; i++) {
        uint64_t session = (uint64_t)chunk << 32 | i;
        uint8_t value[LINK_TAG_BYTES + STATE_NONCE_BYTES + 3 * 8 + 1] = {0};

        memcpy(value + LINK_TAG_BYTES, &session, sizeof session);
        buffer_clear(&key);
        buffer_put_u8(&key, RECORD_LINK);
        record_put_number(&key, session);
        chunk_put(records, buffer_slice(&key), slice_of(value, sizeof value));
    }
    buffer_release(&key);
}

void liar_hears_peer(struct server *n, const struct replica_event *event)
{
    const struct endless *e = &cell_of(n->sim)->gang.endless[event->peer - 1];
    struct buffer records = BUFFER_INIT;
    struct catch_up_message m;

    if (!decode(event->bytes, &m) || m.kind != CATCH_UP_ASK_CHUNK || m.number != e->number ||
        m.chunk <= e->last_chunk)
        return;
    if (e->floods)
        put_flood(&records, m.chunk);
    m.kind = CATCH_UP_CHUNK;
    m.slot = e->slot;
    m.bytes = buffer_slice(&records);
    liar_send_later(n, event->peer, e->floods ? 0 : DRIP_MS, encode(n, &m));
    buffer_release(&records);
}

void liar_of_state(struct server *n, struct effect *e)
{
    struct catch_up_message m;
    struct blob *lie = NULL;

    if (!decode(blob_slice(e->bytes), &m))
        return;
    if (m.kind == CATCH_UP_ROOT)
        lie = false_root(n, m);
    else if (m.kind == CATCH_UP_TIP)
        lie = false_tip(n, m);
    else if (m.kind == CATCH_UP_CHUNK && m.slot != 0 && m.chunk == 0)
        lie = false_state(n, m);
    if (lie == NULL && m.kind == CATCH_UP_CHUNK && m.slot != 0 && m.done)
        lie = withhold_end(n, e->peer, m);
    if (lie != NULL) {
        blob_unref(e->bytes);
        e->bytes = lie;
    }
}
