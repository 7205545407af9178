/* roots.c - remembers the roots of the server's latest states, and compares them with its
 * peers'. */
#include "coordd/byzantine/replica/inner.h"
#include "libcoord/base/check.h"

enum { COMPARE_EVERY_MS = 5000, ASK_AGAIN_MS = 250 };

_Static_assert((int)LTHASH_DIGEST_BYTES == (int)BFT_HASH_BYTES, "both are SHA-256");

/* ---- this server's roots ---- */

static void hash(void *context, struct slice text, uint8_t *ret)
{
    const struct bft_crypto *c = context;
    struct bft_hash digest;

    c->hash(c->context, text, &digest);
    memcpy(ret, digest.bytes, sizeof digest.bytes);
}

static void expand(void *context, const uint8_t *seed, uint8_t *ret, size_t bytes)
{
    const struct bft_crypto *c = context;
    struct bft_hash key;

    memcpy(key.bytes, seed, sizeof key.bytes);
    c->expand(c->context, &key, ret, bytes);
}

void roots_init(struct bft_replica *r)
{
    struct roots *own = &r->catch_up.roots;

    own->crypto = (struct lthash_crypto){&r->bft_config.crypto, hash, expand};
    own->kept = check_malloc(ROOTS_KEPT * sizeof *own->kept);
}

void roots_remember(struct bft_replica *r)
{
    struct roots *own = &r->catch_up.roots;

    if (r->applied != own->end || r->catch_up.is_useless)
        own->first = r->applied;
    own->end = r->applied + 1;
    own->kept[r->applied % ROOTS_KEPT] = state_root(r->state, &own->crypto);
}

const struct lthash_digest *roots_at(const struct bft_replica *r, uint64_t slot)
{
    const struct roots *own = &r->catch_up.roots;

    if (slot != 0 && slot == r->reconfiguration.ending.root_slot)
        return &r->reconfiguration.ending.root;
    if (r->catch_up.is_useless || slot < own->first || slot >= own->end ||
        own->end - slot > ROOTS_KEPT)
        return NULL;
    return &own->kept[slot % ROOTS_KEPT];
}

void roots_answer(struct bft_replica *r, uint32_t member, uint64_t slot)
{
    const struct lthash_digest *root = roots_at(r, slot);

    if (root != NULL)
        catch_up_send(r, 1u << member,
                      &(struct catch_up_message){.kind = CATCH_UP_ROOT,
                                                 .slot = slot,
                                                 .number = root->bytes,
                                                 .bytes = slice_of(root->hash, sizeof root->hash)});
}

/* ---- the peers' roots ---- */

void root_poll_take(struct root_poll *p, uint32_t member, const struct catch_up_message *m)
{
    if (m->slot != p->slot)
        return;
    p->answered |= 1u << member;
    p->said[member].bytes = m->number;
    memcpy(p->said[member].hash, m->bytes.data, sizeof p->said[member].hash);
}

const struct lthash_digest *root_poll_step(struct bft_replica *r, struct root_poll *p)
{
    for (uint32_t a = 0; a < BFT_MEMBERS; a++) {
        uint32_t equal = 0;

        for (uint32_t b = 0; b < BFT_MEMBERS; b++)
            equal |= (uint32_t)lthash_equal(&p->said[a], &p->said[b]) << b;
        if (bft_count(equal & p->answered) >= CONFIRMATIONS_MIN)
            return &p->said[a];
    }
    if (r->now_ns >= p->ask_at_ns) {
        p->ask_at_ns = r->now_ns + ms_to_ns(ASK_AGAIN_MS);
        catch_up_send(r, BFT_ALL & ~p->answered,
                      &(struct catch_up_message){.kind = CATCH_UP_ASK_ROOT, .slot = p->slot});
    }
    return NULL;
}

void roots_compare(struct bft_replica *r)
{
    struct roots *own = &r->catch_up.roots;
    const struct lthash_digest *theirs, *ours;

    if (r->lost) {
        own->comparison.slot = 0;
    } else if (r->now_ns >= own->compare_at_ns) {
        own->compare_at_ns = r->now_ns + ms_to_ns(COMPARE_EVERY_MS);
        own->comparison = (struct root_poll){.slot = r->applied};
    }
    if (own->comparison.slot == 0 || (theirs = root_poll_step(r, &own->comparison)) == NULL)
        return;
    ours = roots_at(r, own->comparison.slot);
    if (ours != NULL && !lthash_equal(ours, theirs)) {
        effects_note(r->out, NOTE_WARNING, own->comparison.slot,
                     "the state at this slot differs from that of three members; fetching theirs");
        r->catch_up.is_useless = true;
        catch_up_lose(r);
    }
    own->comparison.slot = 0;
}
