/* hello.c - what members tell each other of their key sets and data directories.
 *
 *   the sender's incarnation (8); the key (65) and the incarnation (8) that it has for the
 *   receiver, 0 if it has none; its key set (key_set.h)
 *
 * A HELLO is unsigned, and is accepted regardless of the key set that its frame header names. It is
 * the first frame of a link, so a peer that knows the sender's key with another directory refuses
 * it before it can vote. */
#include "coordd/byzantine/replica/inner.h"

enum {
    HELLO_EVERY_MS = 500,
    /* A member that still decides blocks waits this long for the next one before it jumps to its
     * peers' key set, because the jump loses its state. */
    STALLED_MS = 1500,
};

void hello_send(struct bft_replica *r, uint32_t members)
{
    const struct key_set *peers = &r->reconfiguration.peers;
    struct buffer body = BUFFER_INIT;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        if ((members >> m & 1) == 0)
            continue;
        buffer_clear(&body);
        buffer_put_u64(&body, r->config.incarnation);
        buffer_put(&body, &peers->keys[m], BFT_KEY_BYTES);
        buffer_put_u64(&body, peers->incarnations[m]);
        key_set_encode(&r->key_set, &body);
        frame_send(r, 1u << m, BFT_FRAME_HELLO, buffer_slice(&body));
    }
    buffer_release(&body);
}

void hello_step(struct bft_replica *r)
{
    if (r->now_ns >= r->reconfiguration.hello_at_ns) {
        r->reconfiguration.hello_at_ns = r->now_ns + ms_to_ns(HELLO_EVERY_MS);
        hello_send(r, r->host.linked);
    }
}

/* ---- directories ---- */

/* Checks that the peer has the expected data directory. No key set names a founder's directory, so
 * the first one that connects is bound. A directory with the wrong keys or epoch is not bound, so
 * that it can be created again. */
static void judge_directory(struct bft_replica *r, uint32_t member, uint64_t incarnation,
                            const struct key_set *key_set)
{
    struct reconfiguration *s = &r->reconfiguration;
    uint64_t *bound = &s->peers.incarnations[member];
    struct hello *h = &s->hellos[member];

    if (*bound == 0 && incarnation != 0 && key_set->number != 0 &&
        bft_same_hash(&key_set->start, &s->peers.start)) {
        *bound = incarnation;
        key_set_store(r, ITEM_PEERS, &s->peers);
    }
    h->is_impostor = *bound != 0 && *bound != incarnation;
    if (h->is_impostor)
        view_tell_of_peer(
            r, member,
            "this peer has the member's key, but another data directory; its messages are "
            "ignored");
}

static void judge_own_directory(struct bft_replica *r, uint32_t member, struct slice key,
                                uint64_t incarnation)
{
    struct reconfiguration *s = &r->reconfiguration;
    uint32_t count = 0;

    s->hellos[member].refuses = incarnation != 0 && incarnation != r->config.incarnation &&
                                slice_equal(key, slice_of(&s->peers.keys[r->self], BFT_KEY_BYTES));
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        count += s->hellos[m].refuses;
    if (count >= CONFIRMATIONS_MIN)
        r->halt = "the cell knows this key with another data directory; make a new key, and run "
                  "`coordctl member replace`";
}

/* ---- key sets ---- */

/* True if this member has no key set, or has known of a later one for STALLED_MS without deciding
 * anything. A member whose decided blocks wait for its own disk is not stalled. If two such members
 * gave up their states, too few would be left to confirm a root beside a liar. */
static bool is_stalled(struct bft_replica *r)
{
    struct reconfiguration *s = &r->reconfiguration;
    const struct bft_status status = bft_status(r->bft);
    const uint64_t decided = status.decided.slot;

    if (s->behind_ns == NEVER_NS || s->behind_slot != decided || status.logged < decided) {
        s->behind_ns = r->now_ns;
        s->behind_slot = decided;
    }
    return r->key_set.number == 0 || r->now_ns - s->behind_ns >= ms_to_ns(STALLED_MS);
}

static void follow(struct bft_replica *r, uint32_t member, const struct key_set *key_set)
{
    const struct reconfiguration *s = &r->reconfiguration;
    uint64_t named = key_set->incarnations[r->self];
    uint32_t count = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        count += !s->hellos[m].is_impostor &&
                 bft_same_hash(&s->hellos[m].digest, &s->hellos[member].digest);
    if (count < CONFIRMATIONS_MIN || key_set->number <= r->key_set.number ||
        (named != r->config.incarnation && (named != 0 || s->joins)) || !is_stalled(r))
        return;
    storing_cut(r, key_set->slot);
    reconfiguration_enter(r, key_set);
    catch_up_lose(r);
}

void hello_take(struct bft_replica *r, uint32_t member, struct slice body)
{
    struct hello *h = &r->reconfiguration.hellos[member];
    struct reader in = reader_of(body);
    uint64_t incarnation = reader_u64(&in);
    struct slice own_key = reader_bytes(&in, BFT_KEY_BYTES);
    uint64_t own_incarnation = reader_u64(&in);
    struct slice encoded = reader_bytes(&in, in.left);
    struct key_set key_set;

    if (in.failed || !key_set_decode(encoded, &key_set))
        return;
    h->key_set = key_set.number;
    r->signing.functions.hash(r->signing.functions.context, encoded, &h->digest);
    judge_directory(r, member, incarnation, &key_set);
    judge_own_directory(r, member, own_key, own_incarnation);
    follow(r, member, &key_set);
}
