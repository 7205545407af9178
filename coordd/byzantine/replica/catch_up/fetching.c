/* fetching.c - state transfer (coordd/snapshot) from a source that may lie.
 *
 * The first chunk names a slot, and waits here until three peers have given that slot's root. The
 * root fixes the size, and so bounds the time that the source gets. A transfer completes only if
 * its records together hash to that root. So no false state is committed, and a liar wastes at most
 * one state's memory and time before the next member is asked. */
#include "coordd/byzantine/replica/inner.h"
#include "coordd/contract/chunk.h"
#include "libcoord/base/check.h"

enum {
    POLL_MS = 3000,
    /* A source is allowed GRACE_MS, plus a millisecond for each BYTES_PER_MS that it has sent. The
     * allowance doubles after a source was too slow, up to DOUBLINGS_MAX times. */
    GRACE_MS = 5000,
    BYTES_PER_MS = 1024,
    DOUBLINGS_MAX = 6,
};

static struct blob *encode(const struct replica_config *config, const struct transfer_message *t)
{
    const struct bft_replica *r = container_of(config, struct bft_replica, config);
    struct catch_up_message m = {.kind = t->answer ? CATCH_UP_CHUNK : CATCH_UP_ASK_CHUNK,
                                 .slot = t->slot,
                                 .number = t->number,
                                 .chunk = t->chunk,
                                 .done = t->done};
    struct buffer body = BUFFER_INIT;
    struct blob *frame;

    if (t->answer) {
        m.about = blob_slice(t->about);
        m.bytes = blob_slice(t->records);
    }
    catch_up_encode(&m, &body);
    frame = frame_new(r, BFT_FRAME_CATCH_UP, buffer_slice(&body));
    buffer_release(&body);
    return frame;
}

void fetching_init(struct bft_replica *r)
{
    r->snapshots.encode = encode;
    r->snapshots.distrusts_peers = true;
}

static struct transfer_view view_of(const struct bft_replica *r)
{
    return (struct transfer_view){.members = &r->host.members,
                                  .linked = r->host.linked,
                                  .trusted = BFT_ALL,
                                  .applied = r->applied,
                                  .needs = r->catch_up.fetching.needs,
                                  .withheld = r->catch_up.is_useless};
}

/* ---- attempts ---- */

/* Sets the lowest slot to ask for. It prefers a recent slot, whose root even peers that have
 * restarted know. But a replaced machine has only the state at the end of its key set. So while the
 * peers are those of an earlier key set, every second call settles for the log's floor. */
static void need_recent(struct bft_replica *r)
{
    uint64_t logged = bft_status(r->bft).logged;

    if (r->reconfiguration.peers.number != r->key_set.number &&
        r->catch_up.fetching.needs > r->storing.floor)
        logged = 0;
    r->catch_up.fetching.needs = logged > r->storing.floor ? logged : r->storing.floor;
    r->catch_up.fetching.unconfirmed = 0;
}

static void give_up(struct bft_replica *r, const char *why)
{
    struct transfer_view v = view_of(r);

    blob_unref(r->catch_up.fetching.first);
    r->catch_up.fetching.first = NULL;
    transfer_give_up(&r->snapshots, &v, why);
}

void fetching_begin(struct bft_replica *r)
{
    need_recent(r);
    if (r->snapshots.transfers.in.phase == TRANSFER_ASKING)
        give_up(r, "snapshot transfer from this peer abandoned: a newer snapshot is needed");
}

/* ---- chunks ---- */

/* Builds the checkpoint's metadata. Of the source's metadata it takes only the hash, which the
 * transfer checks. */
static struct blob *about_of(const struct bft_replica *r, const struct catch_up_message *m)
{
    struct checkpoint_about theirs, ours = {.slot = m->slot, .encoding = r->config.state_encoding};

    if (checkpoint_read_about(m->about, &theirs))
        memcpy(ours.hash, theirs.hash, sizeof ours.hash);
    return checkpoint_write_about(&ours);
}

static struct transfer_message header_of(const struct catch_up_message *m)
{
    return (struct transfer_message){.answer = m->kind == CATCH_UP_CHUNK,
                                     .number = m->number,
                                     .chunk = m->chunk,
                                     .slot = m->slot,
                                     .done = m->done};
}

static void pass_on(struct bft_replica *r, uint32_t peer, const struct catch_up_message *m)
{
    struct transfer_view v = view_of(r);
    struct transfer_message t = header_of(m);

    t.records = blob_copy(m->bytes);
    t.about = about_of(r, m);
    transfer_receive(&r->snapshots, &v, peer, &t);
    blob_unref(t.records);
    blob_unref(t.about);
}

/* Adds the chunk to the running hash, and returns false if the records cannot match the confirmed
 * root. The transfer itself refuses malformed records, and keys that do not rise. */
static bool fits_root(struct bft_replica *r, const struct catch_up_message *m)
{
    const struct lthash_crypto *crypto = &r->catch_up.roots.crypto;
    struct fetching *f = &r->catch_up.fetching;
    struct reader in = reader_of(m->bytes);
    struct chunk_record record;
    struct lthash_digest digest;

    while (chunk_next(&in, &record)) {
        digest = lthash_of_record(crypto, record.key, record.value, &r->scratch);
        lthash_add(&f->sum, crypto, &digest);
        if (digest.bytes == 0 || f->sum.bytes > f->root.bytes)
            return false;
    }
    digest = lthash_root(&f->sum, crypto);
    return !m->done || lthash_equal(&digest, &f->root);
}

static void take_chunk(struct bft_replica *r, const struct catch_up_message *m)
{
    if (m->slot != r->catch_up.fetching.poll.slot || fits_root(r, m))
        pass_on(r, r->snapshots.transfers.in.source, m);
    else
        give_up(r, "this peer sent a state that differs from the root of three members");
}

static void hold_first(struct bft_replica *r, const struct catch_up_message *m)
{
    struct fetching *f = &r->catch_up.fetching;

    buffer_clear(&r->scratch);
    catch_up_encode(m, &r->scratch);
    f->first = blob_copy(buffer_slice(&r->scratch));
    f->poll = (struct root_poll){.slot = m->slot};
    f->since_ns = r->now_ns;
}

void fetching_take(struct bft_replica *r, uint32_t member, const struct catch_up_message *m)
{
    const struct fetching *f = &r->catch_up.fetching;
    struct transfer_message t = header_of(m);

    if (t.answer && (f->first != NULL || !transfer_awaits(&r->snapshots, member + 1, &t)))
        return;
    if (!t.answer || (m->chunk == 0 && m->slot < f->needs))
        pass_on(r, member + 1, m); /* a request, or a refusal */
    else if (m->chunk == 0)
        hold_first(r, m);
    else
        take_chunk(r, m);
}

/* Gives up the source. A newer checkpoint is asked for only after two sources have failed, because
 * one liar must not make the server ask for ever newer checkpoints that nobody has yet. */
static void poll_failed(struct bft_replica *r)
{
    struct fetching *f = &r->catch_up.fetching;

    f->unconfirmed |= 1u << (r->snapshots.transfers.in.source - 1);
    give_up(r, "this peer offered a state whose root three members do not confirm");
    if (bft_count(f->unconfirmed) > 1)
        need_recent(r);
}

static void poll(struct bft_replica *r)
{
    struct fetching *f = &r->catch_up.fetching;
    const struct lthash_digest *root = root_poll_step(r, &f->poll);
    struct blob *first = f->first;
    struct catch_up_message m;

    if (root != NULL && f->poll.slot <= bft_status(r->bft).logged) {
        f->first = NULL;
        f->root = *root;
        f->sum = (struct lthash){0};
        f->since_ns = r->now_ns;
        CHECK(catch_up_decode(blob_slice(first), &m));
        take_chunk(r, &m);
        blob_unref(first);
    } else if (r->now_ns - f->since_ns >= ms_to_ns(POLL_MS)) {
        poll_failed(r);
    }
}

static void ask_on(struct bft_replica *r)
{
    const struct transfer_in *in = &r->snapshots.transfers.in;
    struct fetching *f = &r->catch_up.fetching;
    int64_t allowed_ms = (GRACE_MS + (int64_t)(f->sum.bytes / BYTES_PER_MS)) << f->doublings;
    struct transfer_view v = view_of(r);

    if (in->phase == TRANSFER_ASKING && in->next_chunk > 0 &&
        r->now_ns - f->since_ns > ms_to_ns(allowed_ms)) {
        f->doublings += f->doublings < DOUBLINGS_MAX;
        give_up(r, "this peer sends its state too slowly");
    } else {
        transfer_fetch(&r->snapshots, &v);
    }
}

/* ---- the state has arrived, and is durable ---- */

static void install(struct bft_replica *r)
{
    struct checkpoint_about about;

    serving_release(r);
    state_free(r->state);
    r->state = transfer_install(&r->snapshots, &about);
    serving_init(r);
    r->applied = about.slot;
    ending_keep_root(r);
    roots_remember(r);
    r->catch_up.is_useless = false;
    r->catch_up.fetching.doublings = 0;
    r->catch_up.fetching.installed_count++;
    effects_note(r->out, NOTE_WARNING, about.slot,
                 "took the state of another member: installed its snapshot of this slot");
}

bool fetching_event(struct bft_replica *r, const struct replica_event *e)
{
    struct snapshots *s = &r->snapshots;

    if (e->kind == REPLICA_EVENT_CHECKPOINT_LOST)
        transfer_lost(s);
    else if (e->kind == REPLICA_EVENT_CHECKPOINT_READ)
        transfer_read(s, e);
    return e->kind == REPLICA_EVENT_CHECKPOINTED && transfer_saved(s, e->slot);
}

void fetching_step(struct bft_replica *r)
{
    const struct transfer_in *in = &r->snapshots.transfers.in;
    struct fetching *f = &r->catch_up.fetching;

    transfer_expire(&r->snapshots);
    if (!catch_up_needs_state(r) || r->storing.is_key_set_unwritten)
        return;
    if (f->needs == 0) /* the state was already lost when the server started */
        need_recent(r);
    if (in->phase == TRANSFER_ARRIVED) {
        if (in->slot >= r->storing.floor)
            install(r);
        transfer_end(&r->snapshots);
    } else if (f->first != NULL) {
        poll(r);
    } else {
        struct transfer_view v = view_of(r);

        transfer_room(&r->snapshots, &v);
        ask_on(r);
    }
}
