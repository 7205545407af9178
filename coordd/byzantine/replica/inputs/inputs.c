/* inputs.c - see inputs.h. pool.h lists its other files. */
#include <stdlib.h>

#include "coordd/byzantine/replica/inputs/pool.h"
#include "libcoord/base/check.h"

enum { TICK_MS = 25 };

/* ---- what arrives ---- */

static bool has_room_for_client(const struct inputs *p, size_t length)
{
    const struct holdings *own = &p->held[p->self];

    return own->count - p->offers.count < INPUTS_HELD_MAX &&
           own->bytes + length <= INPUTS_HELD_BYTES_MAX;
}

static void attest(struct inputs *p, const struct bft_hash *hash)
{
    receipts_add(p, hash);
    if (p->batch_count == RECEIPT_HASHES_MAX)
        receipts_tell_leader(p);
}

static uint64_t rank_of(const struct inputs *p, const struct bft_hash *hash)
{
    struct reader bytes = reader_of(slice_of(hash, sizeof *hash));

    return reader_u64(&bytes) - p->turn_start;
}

static int by_rank(const void *key, const struct avl_node *node)
{
    const struct entry *a = key, *b = container_of(node, struct entry, by_offer);

    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return memcmp(&a->hash, &b->hash, BFT_HASH_BYTES);
}

static struct entry *last_offer(const struct inputs *p)
{
    return container_of(avl_last(&p->offers), struct entry, by_offer);
}

static bool make_room_for_offer(struct inputs *p, const struct bft_hash *hash)
{
    if (p->offers.count < p->offers_max)
        return true;
    if (p->turn_ends_ns == NEVER_NS)
        p->turn_ends_ns = p->now_ns + ms_to_ns(INPUTS_TURN_MS + 2 * bft_trip_ms(p->bft));
    if (rank_of(p, hash) >= last_offer(p)->rank)
        return false;
    pool_let_go(p, last_offer(p), p->self);
    return true;
}

/* Ends the turn of the current offers if its time is over. The next turn begins after the hash of
 * the last of them. */
static void end_turn(struct inputs *p)
{
    if (p->now_ns < p->turn_ends_ns)
        return;
    p->turn_ends_ns = NEVER_NS;
    if (p->offers.count > 0)
        p->turn_start += last_offer(p)->rank + 1;
    while (p->offers.count > 0)
        pool_let_go(p, last_offer(p), p->self);
}

/* Attests to an offer that has no place here, if a peer has sent it. The receipt goes without the
 * input's bytes, so it does not ask for a receipt in return. */
static void second(struct inputs *p, struct entry *e)
{
    if (e == NULL || !e->asked)
        return;
    e->asked = false;
    p->batch_is_for_all = true;
    attest(p, &e->hash);
}

static enum inputs_answer receive(struct inputs *p, struct slice input, bool offered,
                                  int64_t now_ns)
{
    struct input_class class;
    struct bft_hash hash;
    struct entry *e;

    p->now_ns = now_ns;
    if (input.length > INPUT_BYTES_MAX || !p->host.classify(input, &class))
        return INPUTS_MALFORMED;
    if (pool_is_spent(p, input, &class))
        return INPUTS_TAKEN;
    input_hash(p->key_set, input, &hash);
    if ((e = pool_find(p, &hash)) != NULL && entry_is_held(e, p->self)) {
        e->holds[p->self].since_ns = now_ns;
        return INPUTS_TAKEN;
    }
    if (offered && !make_room_for_offer(p, &hash)) {
        second(p, e);
        return INPUTS_FULL;
    }
    if (!offered && !has_room_for_client(p, input.length))
        return INPUTS_FULL;
    e = pool_find_or_add(p, &hash);
    pool_hold(p, e, p->self);
    e->rank = rank_of(p, &hash);
    e->offered = offered && avl_insert(&p->offers, &e->by_offer, e, by_rank) == NULL;
    pool_fill(p, e, input, &class);
    e->relay_at_ns = now_ns + ms_to_ns(BFT_FORWARD_MS) + 6 * pool_pause_ns(p);
    e->relay_pause_ms = ns_max(BFT_RESEND_MS, bft_trip_ms(p->bft));
    attest(p, &hash);
    return INPUTS_TAKEN;
}

enum inputs_answer inputs_receive(struct inputs *p, struct slice input, int64_t now_ns)
{
    return receive(p, input, false, now_ns);
}

enum inputs_answer inputs_offer(struct inputs *p, struct slice input, int64_t now_ns)
{
    p->now_ns = now_ns;
    end_turn(p);
    return receive(p, input, true, now_ns);
}

void inputs_limit_offers(struct inputs *p, size_t most)
{
    p->offers_max = most;
}

void inputs_take_over(struct inputs *p, const struct inputs *old, int64_t now_ns)
{
    const struct list *head = &old->held[old->self].list;

    p->shortage = old->shortage;
    for (const struct list *at = head->next; at != head; at = at->next) {
        const struct entry *e = container_of(at, struct hold, in_member)->entry;

        (void)receive(p, blob_slice(e->bytes), e->offered, now_ns);
    }
}

void inputs_withdraw(struct inputs *p, uint64_t stream)
{
    for (struct list *at = p->held[p->self].list.next; at != &p->held[p->self].list;) {
        struct entry *e = container_of(at, struct hold, in_member)->entry;

        at = at->next;
        if (e->class.stream == stream)
            pool_let_go(p, e, p->self);
    }
}

static void set_decided(struct inputs *p, struct entry *e, bool decided)
{
    if (e == NULL || e->decided == decided)
        return;
    e->decided = decided;
    bft_excuse(p->bft, e->key, decided);
}

void inputs_decided(struct inputs *p, const struct bft_hash *input)
{
    set_decided(p, pool_find(p, input), true);
}

void inputs_applied(struct inputs *p, const struct bft_hash *input, bool skipped)
{
    struct entry *e = pool_find(p, input);

    set_decided(p, e, false);
    p->to_await |= p->entries.count > (e != NULL && !skipped);
    if (e != NULL && !skipped) {
        p->served = e->start > p->served ? e->start : p->served;
        pool_drop(p, e);
    } else if (e != NULL && e->proposed) {
        avl_remove(&p->proposed, &e->by_number);
        e->proposed = false;
    }
}

/* ---- the step ---- */

/* Starts the leader's timer for the input, once it has enough usable receipts. bft forwards a body
 * with this one input to the leader. */
static void await(struct inputs *p, struct entry *e, uint64_t applied_min, uint64_t wall_ms)
{
    uint32_t members = pool_portable_receipts(p, e, applied_min, wall_ms + TIMED_AHEAD_MS);
    struct blob *bytes;

    if (e->key != 0 && bft_count(pool_portable_receipts(
                           p, e, applied_min, pool_usable_until_ms(p))) < e->class.receipts) {
        bft_settle(p->bft, e->key); /* too few of its receipts still count */
        e->key = 0;
    }
    if (e->key != 0 || bft_count(members) < e->class.receipts)
        return;
    draft_begin(&p->draft);
    draft_add(&p->draft, e, members, p->self);
    bytes = body_encode(&p->draft.body);
    if (bft_await(p->bft, p->last_key + 1, bytes, p->now_ns))
        e->key = ++p->last_key;
    blob_unref(bytes);
}

static void search_ready(struct inputs *p)
{
    uint64_t wall_ms = bft_wall_ms(p->bft);
    uint32_t due = 0;

    for (struct list *at = p->ready.next; at != &p->ready && due < INPUTS_TIMED_MAX;) {
        struct entry *e = container_of(at, struct entry, in_ready);
        struct input_turn turn = pool_turn_of(p, e);

        at = at->next;
        if (e->class.number < turn.next) {
            pool_drop(p, e);
        } else if (e->class.number == turn.next && !e->decided) {
            await(p, e, turn.applied_min, wall_ms);
            due += e->key != 0;
        }
    }
    p->to_await = false;
}

int64_t inputs_step(struct inputs *p, uint64_t applied, int64_t now_ns)
{
    int64_t at_ns = NEVER_NS;

    p->now_ns = now_ns;
    if (applied != p->applied) {
        p->to_await = p->to_compose = true;
        p->attest_at_ns = p->attested_ns + pool_pause_ns(p);
    }
    p->applied = applied;
    if (now_ns >= p->attest_at_ns || now_ns >= p->tick_at_ns)
        receipts_tell_leader(p);
    if (now_ns >= p->tick_at_ns) {
        p->tick_at_ns = now_ns + ns_max(ms_to_ns(TICK_MS), pool_pause_ns(p));
        p->to_await = true;
        pool_expire(p);
        receipts_relay(p);
    }
    if (p->to_await)
        search_ready(p);
    if (p->batch_count > 0)
        at_ns = p->attest_at_ns;
    if (p->compose_at_ns > now_ns)
        at_ns = ns_min(at_ns, p->compose_at_ns);
    return p->entries.count > 0 ? ns_min(at_ns, p->tick_at_ns) : at_ns;
}

/* ---- life ---- */

struct inputs *inputs_new(const struct bft_key_set *key_set, uint32_t self, struct bft *bft,
                          const struct inputs_host *host)
{
    struct inputs *p = check_calloc(1, sizeof *p);

    p->key_set = key_set;
    p->self = self;
    p->bft = bft;
    p->host = *host;
    p->tick_at_ns = p->attest_at_ns = p->sweep_at_ns = p->attested_ns = p->compose_at_ns =
        INT64_MIN;
    p->turn_ends_ns = NEVER_NS;
    p->offers_max = INPUTS_OFFERED_MAX;
    list_init(&p->ready);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        list_init(&p->held[m].list);
    return p;
}

void inputs_free(struct inputs *p)
{
    for (struct avl_node *n; p != NULL && (n = avl_first(&p->entries)) != NULL;)
        pool_drop(p, container_of(n, struct entry, by_hash));
    free(p);
}

bool inputs_have_news(const struct inputs *p)
{
    return p->batch_count > 0 || p->to_await;
}

uint32_t inputs_lacking(const struct inputs *p, const struct bft_hash *input)
{
    const struct entry *e = pool_find(p, input);

    return e == NULL ? 0 : e->class.among & ~entry_receipts(e, 0, UINT64_MAX);
}

size_t inputs_count(const struct inputs *p)
{
    return p->entries.count;
}
