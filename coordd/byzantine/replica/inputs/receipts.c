/* receipts.c - signs and sends a member's receipts, and checks those of its peers. */
#include "coordd/byzantine/replica/inputs/pool.h"
#include "libcoord/base/check.h"

/* Signatures are costly. So after a member has sent a receipt, new inputs gather for this long, or
 * longer under load. An applied block, a tick or a full batch can end that wait. */
enum { GATHER_MS = 4 };

/* ---- filing ---- */

static bool leads(const struct inputs *p)
{
    return bft_leader_of(bft_status(p->bft).view) == p->self;
}

static bool is_news(const struct inputs *p, const struct entry *e, const struct receipt *w)
{
    const struct held_receipt *known = e != NULL ? e->held_receipts[w->member] : NULL;

    return known == NULL || !known->is_signed || known->receipt.applied < w->applied ||
           known->receipt.wall_ms > pool_usable_until_ms(p);
}

static bool has_enough(const struct inputs *p, const struct entry *e)
{
    uint64_t applied_min, until_ms = bft_wall_ms(p->bft) + TIMED_AHEAD_MS;

    if (e == NULL || list_empty(&e->in_ready))
        return false;
    applied_min = pool_turn_of(p, e).applied_min;
    return bft_count(leads(p) ? entry_receipts(e, applied_min, until_ms)
                              : pool_portable_receipts(p, e, applied_min, until_ms)) >=
           e->class.receipts;
}

/* True if the receipt adds something for an input that lacks receipts. Only then is its signature
 * worth verifying. */
static bool is_needed(const struct inputs *p, const struct receipt *w)
{
    for (size_t at = 0; at < w->hashes.length; at += BFT_HASH_BYTES) {
        const struct entry *e = pool_find(p, w->hashes.data + at);

        if (is_news(p, e, w) && !has_enough(p, e))
            return true;
    }
    return false;
}

/* An unchecked receipt only says that its sender holds the inputs. */
enum proof { UNCHECKED, UNSIGNED, SIGNED };

static void file_receipt(struct inputs *p, uint32_t from, const struct receipt *w, enum proof proof)
{
    struct held_receipt *t = check_malloc(sizeof *t + w->hashes.length);

    t->references = 1;
    t->is_signed = proof == SIGNED;
    t->receipt = *w;
    t->receipt.hashes.data = memcpy(t->hashes, w->hashes.data, w->hashes.length);
    for (size_t at = 0; at < w->hashes.length; at += BFT_HASH_BYTES) {
        struct entry *e =
            from == p->self ? pool_find(p, t->hashes + at) : pool_find_or_add(p, t->hashes + at);

        if (from != p->self)
            pool_hold(p, e, from);
        if (e == NULL || proof == UNCHECKED || !is_news(p, e, w))
            continue;
        held_receipt_unref(e->held_receipts[w->member]);
        e->held_receipts[w->member] = t;
        t->references++;
        pool_judge(p, e);
    }
    held_receipt_unref(t);
}

/* ---- the member's own receipts ---- */

void receipts_add(struct inputs *p, const struct bft_hash *hash)
{
    uint32_t at = 0;

    while (at < p->batch_count && memcmp(&p->batch[at], hash, BFT_HASH_BYTES) < 0)
        at++;
    if (at < p->batch_count && bft_same_hash(&p->batch[at], hash))
        return;
    memmove(&p->batch[at + 1], &p->batch[at], (p->batch_count++ - at) * sizeof *hash);
    p->batch[at] = *hash;
}

void inputs_set_shortage(struct inputs *p, enum shortage shortage)
{
    p->shortage = shortage;
}

/* Signs a receipt for the batch, and sends it with the inputs of the draft. A receipt that the
 * leader makes only for itself is not signed. */
static void attest(struct inputs *p, uint32_t members)
{
    struct receipt *w = &p->draft.receipts[p->draft.body.receipts_count++];

    *w = (struct receipt){.member = p->self,
                          .shortage = p->shortage,
                          .applied = p->applied,
                          .wall_ms = bft_wall_ms(p->bft),
                          .hashes = slice_of(p->batch, p->batch_count * sizeof *p->batch)};
    members &= ~(1u << p->self);
    if (members != 0) {
        struct blob *bytes;

        receipt_sign(p->key_set, w);
        bytes = body_encode(&p->draft.body);
        p->attested_ns = p->now_ns;
        p->attest_at_ns = p->now_ns + ns_max(ms_to_ns(GATHER_MS), pool_pause_ns(p));
        p->host.send(p->host.context, members, bytes);
        blob_unref(bytes);
    }
    file_receipt(p, p->self, w, members != 0 ? SIGNED : UNSIGNED);
    p->batch_count = 0;
    p->batch_is_for_all = false;
}

void receipts_tell_leader(struct inputs *p)
{
    if (p->batch_count > 0) {
        draft_begin(&p->draft);
        attest(p, p->batch_is_for_all ? BFT_ALL : 1u << bft_leader_of(bft_status(p->bft).view));
    }
}

/* Sends all peers one new receipt for up to RECEIPT_HASHES_MAX held inputs that are due for a
 * relay. Those inputs move to the end of the list, so all get their turn. */
void receipts_relay(struct inputs *p)
{
    struct list *head = &p->held[p->self].list, *at = head->next;

    draft_begin(&p->draft);
    for (size_t left = p->held[p->self].count; left > 0; left--) {
        struct entry *e = container_of(at, struct hold, in_member)->entry;

        at = at->next;
        if (p->now_ns < e->relay_at_ns)
            continue;
        if (p->batch_count == RECEIPT_HASHES_MAX)
            break;
        e->relay_at_ns = p->now_ns + ms_to_ns(e->relay_pause_ms);
        e->relay_pause_ms = ns_min(2 * e->relay_pause_ms, BFT_REPEAT_MS_MAX);
        list_remove(&e->holds[p->self].in_member);
        list_append(head, &e->holds[p->self].in_member);
        receipts_add(p, &e->hash);
        if (e->bytes->length <= INPUT_RELAYED_BYTES_MAX)
            draft_add(&p->draft, e, 0, p->self);
    }
    if (p->batch_count > 0)
        attest(p, BFT_ALL);
}

/* ---- the receipts of peers ---- */

/* True if the body forwards an input that has enough receipts here, or is spent. That is the usual
 * case at the leader, and it saves processing receipts that name hundreds of other inputs. */
static bool forwards_known(struct inputs *p, uint32_t from, const struct body *b)
{
    struct input_class class;
    struct bft_hash hash;
    struct entry *e;

    if (b->inputs_count != 1 || b->receipts_count < INPUT_RECEIPTS_MIN)
        return false;
    input_hash(p->key_set, b->inputs[0], &hash);
    if (!has_enough(p, e = pool_find(p, &hash)))
        return p->host.classify(b->inputs[0], &class) && pool_is_spent(p, b->inputs[0], &class);
    pool_hold(p, e, from);
    return true;
}

void inputs_take(struct inputs *p, uint32_t from, struct slice bytes, int64_t now_ns)
{
    struct body b;

    CHECK(from < BFT_MEMBERS && from != p->self);
    p->now_ns = now_ns;
    if (!body_decode(bytes, &b))
        return;
    if (forwards_known(p, from, &b))
        b.receipts_count = b.inputs_count = 0;
    for (uint32_t i = 0; i < b.receipts_count; i++) {
        const struct receipt *w = &b.receipts[i];

        if (w->wall_ms > bft_wall_ms(p->bft) + RECEIPT_AHEAD_MS)
            continue;
        if (!is_needed(p, w))
            file_receipt(p, from, w, UNCHECKED);
        else if (receipt_verify(p->key_set, w))
            file_receipt(p, from, w, SIGNED);
        else
            break; /* only a liar sends a false receipt, and each costs a check */
        pool_enforce_bounds(p);
    }
    for (uint32_t i = 0; i < b.inputs_count; i++) {
        struct input_class class;
        struct bft_hash hash;
        struct entry *e;

        input_hash(p->key_set, b.inputs[i], &hash);
        if ((e = pool_find(p, &hash)) == NULL || !p->host.classify(b.inputs[i], &class))
            continue;
        e->asked = true;
        if (pool_is_spent(p, b.inputs[i], &class))
            pool_drop(p, e);
        else
            pool_fill(p, e, b.inputs[i], &class);
    }
    pool_enforce_bounds(p);
    body_release(&b);
}
