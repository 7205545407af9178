/* ending.c - the end of a key set.
 *
 * Agreement does not know that a block is the last, and may decide later ones with it. Those are
 * never logged or applied, but the last block's proof may name one. So they are kept with it, as
 * items, until the next key set ends.
 *
 * A member that is still in that key set gets answers to its ALIVE and FETCH, as if the key set had
 * not ended. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

_Static_assert(ITEM_ENDING + ENDING_ENTRIES_MAX <= ITEM_BLOCKS, "the keys do not overlap");

static bool is_of_present_key_set(const struct bft_replica *r)
{
    const struct ending *e = &r->reconfiguration.ending;

    return e->count > 0 && e->key_set.number == r->key_set.number;
}

static bool ends(const struct bft_replica *r, const struct key_set *key_set, uint64_t slot,
                 const struct blob *bytes, struct key_set *ret_next)
{
    struct body body;
    bool found;

    if (!body_decode(blob_slice(bytes), &body))
        return false;
    found = key_set_after(key_set, &r->bft_config.crypto, slot, &body, ret_next);
    body_release(&body);
    return found;
}

/* ---- keeping the end ---- */

static void begin(struct bft_replica *r, const struct key_set *next)
{
    struct ending *e = &r->reconfiguration.ending;

    while (e->count > 0) {
        blob_unref(e->entries[--e->count]);
        storing_item(r, ITEM_ENDING + e->count, NULL);
    }
    e->key_set = r->key_set;
    e->signing = r->signing;
    e->next = *next;
    key_set_store(r, ITEM_ENDED_KEY_SET, &e->key_set);
}

/* Stores the entry as an item if it is the key set's last block or a later one. Returns true for a
 * later one, which must not go into the log. */
static bool keep(struct bft_replica *r, const struct bft_effect *entry)
{
    struct ending *e = &r->reconfiguration.ending;
    struct key_set next;

    if (!is_of_present_key_set(r)) {
        if (!ends(r, &r->key_set, entry->ref.slot, entry->body, &next))
            return false;
        begin(r, &next);
    }
    CHECK(e->count < ENDING_ENTRIES_MAX);
    storing_item(r, ITEM_ENDING + e->count, entry->bytes);
    e->entries[e->count++] = blob_ref(entry->bytes);
    return e->count > 1;
}

bool ending_takes(struct bft_replica *r, const struct bft_effect *e)
{
    struct reconfiguration *s = &r->reconfiguration;

    if (s->is_over)
        return e->kind != BFT_EFFECT_SEND;
    if (e->kind == BFT_EFFECT_APPLY)
        s->is_over = is_of_present_key_set(r) && e->ref.slot == s->ending.next.slot;
    return e->kind == BFT_EFFECT_STORE_ENTRY && keep(r, e);
}

void ending_keep_root(struct bft_replica *r)
{
    struct ending *e = &r->reconfiguration.ending;
    struct buffer bytes = BUFFER_INIT;
    struct key_set key_set;
    struct blob *item;

    if (!key_set_decode(state_key_set(r->state), &key_set) || key_set.number == 1 ||
        key_set.slot != r->applied)
        return;
    if (r->applied < e->root_slot)
        return; /* an earlier key set's end is replayed at a start */
    e->root_slot = r->applied;
    e->root = state_root(r->state, &r->catch_up.roots.crypto);
    buffer_put_u64(&bytes, e->root_slot);
    buffer_put_u64(&bytes, e->root.bytes);
    buffer_put(&bytes, e->root.hash, sizeof e->root.hash);
    item = blob_copy(buffer_slice(&bytes));
    storing_item(r, ITEM_ENDED_ROOT, item);
    blob_unref(item);
    buffer_release(&bytes);
}

/* ---- loading the end ---- */

static bool load_root(struct ending *e, struct slice bytes)
{
    struct reader in = reader_of(bytes);
    struct slice hash;

    e->root_slot = reader_u64(&in);
    e->root.bytes = reader_u64(&in);
    hash = reader_bytes(&in, sizeof e->root.hash);
    if (!reader_done(&in))
        return false;
    memcpy(e->root.hash, hash.data, hash.length);
    return true;
}

bool ending_load(struct bft_replica *r, const struct stored_item *item)
{
    struct ending *e = &r->reconfiguration.ending;

    if (item->key == ITEM_ENDED_KEY_SET)
        return key_set_decode(blob_slice(item->bytes), &e->key_set);
    if (item->key == ITEM_ENDED_ROOT)
        return load_root(e, blob_slice(item->bytes));
    if (item->key != ITEM_ENDING + (uint64_t)e->count || e->count == ENDING_ENTRIES_MAX)
        return false;
    e->entries[e->count++] = blob_ref(item->bytes);
    return true;
}

bool ending_loaded(struct bft_replica *r)
{
    struct ending *e = &r->reconfiguration.ending;
    struct bft_message m;
    bool good;

    if (e->count == 0)
        return true;
    key_set_signing(r, &e->key_set, &e->signing);
    if (!bft_decode(&e->signing, &r->arena, blob_slice(e->entries[0]), &m))
        return false;
    good = m.kind == BFT_MESSAGE_FETCHED && m.fetched.blocks_count == 1 &&
           ends(r, &e->key_set, m.fetched.blocks[0].ref.slot, m.fetched.blocks[0].body, &e->next);
    bft_message_release(&m);
    r->reconfiguration.is_over = good && is_of_present_key_set(r);
    return good;
}

/* ---- serving the end ---- */

static uint64_t last_slot(const struct ending *e)
{
    return e->next.slot + e->count - 1;
}

/* Sends a frame of the ended key set, and takes over the reference to `bytes`. Does nothing if
 * `bytes` is NULL. */
static void send_in_key_set(struct bft_replica *r, uint32_t member, enum bft_frame_kind kind,
                            struct blob *bytes)
{
    struct effect *e;

    if (bytes == NULL)
        return;
    e = effects_add(r->out, EFFECT_SEND_PEER);
    e->peer = member + 1;
    e->bytes = frame_new(r, kind, blob_slice(bytes));
    memcpy(e->bytes->data + 1, &r->reconfiguration.ending.signing.genesis.block,
           BFT_FRAME_HEADER_BYTES - 1);
    blob_unref(bytes);
}

/* Builds the answer to a FETCH from `count` entries of the log, followed by the kept entries. */
static struct blob *answer(struct bft_replica *r, const struct ending_read *read,
                           struct slice entries[BFT_FETCH_BLOCKS_MAX], uint32_t count)
{
    const struct ending *e = &r->reconfiguration.ending;

    for (; read->first_slot + count <= read->last_slot && count < BFT_FETCH_BLOCKS_MAX; count++)
        entries[count] = blob_slice(e->entries[read->first_slot + count - e->next.slot]);
    return bft_fetch_answer(&e->signing, &r->arena, entries, count, read->backwards);
}

static void take_fetch(struct bft_replica *r, uint32_t member, const struct bft_fetch *f)
{
    struct ending *e = &r->reconfiguration.ending;
    struct ending_read *read = &e->reads[member];
    struct slice entries[BFT_FETCH_BLOCKS_MAX];
    struct effect *log;

    if (read->is_under_way || f->after >= last_slot(e) || f->after < e->key_set.slot)
        return;
    read->key_set = e->key_set.number;
    read->backwards = bft_fetch_range(f, last_slot(e), &read->first_slot, &read->last_slot);
    if (read->first_slot >= e->next.slot) {
        send_in_key_set(r, member, BFT_FRAME_AGREEMENT, answer(r, read, entries, 0));
        return;
    }
    read->is_under_way = true;
    log = effects_add(r->out, EFFECT_READ_LOG);
    log->token = member << TOKEN_KIND_BITS | TOKEN_ENDING;
    log->first_slot = read->first_slot;
    log->last_slot = read->last_slot < e->next.slot ? read->last_slot : e->next.slot - 1;
    log->bytes_max = LOG_READ_BYTES;
}

bool ending_log_read(struct bft_replica *r, const struct replica_event *event)
{
    struct ending *e = &r->reconfiguration.ending;
    uint32_t member = (uint32_t)(event->token >> TOKEN_KIND_BITS), count = 0;
    struct slice entries[BFT_FETCH_BLOCKS_MAX];
    struct ending_read *read;

    if ((event->token & ((1u << TOKEN_KIND_BITS) - 1)) != TOKEN_ENDING)
        return false;
    read = &e->reads[member];
    read->is_under_way = false;
    if (read->key_set != e->key_set.number)
        return true;
    for (; count < event->entries_count && event->entries[count].slot == read->first_slot + count;
         count++)
        entries[count] = blob_slice(event->entries[count].value);
    if (read->first_slot + count > read->last_slot || read->first_slot + count == e->next.slot) {
        send_in_key_set(r, member, BFT_FRAME_AGREEMENT, answer(r, read, entries, count));
    } else { /* the log has been cut */
        *read = (struct ending_read){.first_slot = e->next.slot, .last_slot = last_slot(e)};
        send_in_key_set(r, member, BFT_FRAME_ENDING, answer(r, read, entries, 0));
    }
    return true;
}

static void take_message(struct bft_replica *r, uint32_t member, struct slice body)
{
    const struct ending *e = &r->reconfiguration.ending;
    struct bft_message m;

    if (!bft_decode(&e->signing, &r->arena, body, &m))
        return;
    if (m.kind == BFT_MESSAGE_FETCH) {
        take_fetch(r, member, &m.fetch);
    } else if (m.kind == BFT_MESSAGE_ALIVE && m.alive.decided < e->next.slot) {
        m.alive = (struct bft_alive){.decided = last_slot(e), .wall_ms = bft_wall_ms(r->bft)};
        send_in_key_set(r, member, BFT_FRAME_AGREEMENT, bft_encode(&r->arena, &m));
    }
    bft_message_release(&m);
}

/* Passes the proof of a key set's end on to the other members. The replaced machine may lack only
 * that proof, and the members that have caught up no longer link with it. A member that lags too
 * much to use the proof may need that machine's root, so it relays the proof.
 *
 * The receivers attribute an unsigned message to this server, so only a verified proof is sent. */
static void relay(struct bft_replica *r, uint32_t member, struct slice body)
{
    struct bft_message m;

    if (!bft_decode(&r->signing, &r->arena, body, &m))
        return;
    if (m.kind == BFT_MESSAGE_FETCHED && m.fetched.has_proof &&
        m.fetched.proof.certificate.ref.slot > bft_status(r->bft).decided.slot &&
        bft_proof_verify(&r->signing, &m.fetched.proof)) {
        struct blob *proof = bft_encode(
            &r->arena,
            &(struct bft_message){.kind = BFT_MESSAGE_FETCHED,
                                  .fetched = {.has_proof = true, .proof = m.fetched.proof}});

        frame_send(r, BFT_ALL & ~(1u << member), BFT_FRAME_AGREEMENT, blob_slice(proof));
        blob_unref(proof);
    }
    bft_message_release(&m);
    agreement_step(r,
                   (struct bft_event){.kind = BFT_EVENT_MESSAGE, .member = member, .bytes = body});
}

bool ending_frame(struct bft_replica *r, uint32_t member, uint8_t kind, struct slice genesis,
                  struct slice body)
{
    const struct ending *e = &r->reconfiguration.ending;

    if (slice_equal(genesis, slice_of(&r->signing.genesis.block, genesis.length))) {
        if (kind == BFT_FRAME_ENDING)
            relay(r, member, body);
        return kind == BFT_FRAME_ENDING;
    }
    if (e->count == 0 || !slice_equal(genesis, slice_of(&e->signing.genesis.block, genesis.length)))
        return false;
    if (kind == BFT_FRAME_AGREEMENT)
        take_message(r, member, body);
    return true;
}
