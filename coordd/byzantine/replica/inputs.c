/* inputs.c - see inputs.h. pool.h lists its other files. */
#include <stdlib.h>

#include "coordd/byzantine/replica/pool.h"
#include "libcoord/base/check.h"

enum { TICK_MS = 25 };

/* ---- what arrives ---- */

static bool has_room_for_client(const struct inputs *p, size_t length)
{
    const struct holdings *own = &p->held[p->self];

    return own->count - p->offers.count < INPUTS_HELD_MAX &&
           own->bytes + length <= INPUTS_HELD_BYTES_MAX;
}

static bool make_room_for_offer(struct inputs *p, const struct bft_hash *hash, bool is_backed)
{
    if (p->offers.count < (is_backed ? INPUTS_BACKED_MAX : INPUTS_OFFERED_MAX))
        return true;
    if (entry_by_offer(hash, avl_last(&p->offers)) > 0)
        return false;
    pool_let_go(p, container_of(avl_last(&p->offers), struct entry, by_offer), p->self);
    return true;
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
    if (offered ? !make_room_for_offer(p, &hash, e != NULL) : !has_room_for_client(p, input.length))
        return INPUTS_FULL;
    e = pool_find_or_add(p, &hash);
    pool_hold(p, e, p->self);
    e->offered = offered && avl_insert(&p->offers, &e->by_offer, &hash, entry_by_offer) == NULL;
    pool_fill(p, e, input, &class);
    e->relay_at_ns = now_ns + ms_to_ns(BFT_FORWARD_MS);
    e->relay_pause_ms = BFT_RESEND_MS;
    receipts_add(p, &hash);
    if (p->batch_count == RECEIPT_HASHES_MAX)
        receipts_tell_leader(p);
    return INPUTS_TAKEN;
}

enum inputs_answer inputs_receive(struct inputs *p, struct slice input, int64_t now_ns)
{
    return receive(p, input, false, now_ns);
}

enum inputs_answer inputs_offer(struct inputs *p, struct slice input, int64_t now_ns)
{
    return receive(p, input, true, now_ns);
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

void inputs_applied(struct inputs *p, const struct bft_hash *input, bool skipped)
{
    struct entry *e = pool_find(p, input);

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

/* What bft forwards to the leader is a body with this one input. */
static void await(struct inputs *p, struct entry *e, uint64_t applied_min, uint64_t wall_ms)
{
    uint32_t members = pool_portable_receipts(p, e, applied_min, wall_ms + TIMED_AHEAD_MS);
    struct blob *bytes;

    if (e->key != 0 && bft_count(pool_portable_receipts(
                           p, e, applied_min, pool_usable_until_ms(p))) < e->class.receipts) {
        bft_settle(p->bft, e->key); /* its receipts have become too old, or lie ahead */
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

    for (struct list *at = p->ready.next; at != &p->ready;) {
        struct entry *e = container_of(at, struct entry, in_ready);
        struct input_turn turn = pool_turn_of(p, e);

        at = at->next;
        if (e->class.number < turn.next)
            pool_drop(p, e);
        else if (e->class.number == turn.next && due++ < BFT_WAITING_MAX)
            await(p, e, turn.applied_min, wall_ms);
    }
    p->to_await = false;
}

int64_t inputs_step(struct inputs *p, uint64_t applied, int64_t now_ns)
{
    p->now_ns = now_ns;
    if (applied != p->applied) {
        p->to_await = p->to_compose = true;
        p->vouch_at_ns = now_ns;
    }
    p->applied = applied;
    if (now_ns >= p->vouch_at_ns || now_ns >= p->tick_at_ns)
        receipts_tell_leader(p);
    if (now_ns >= p->tick_at_ns) {
        p->tick_at_ns = now_ns + ms_to_ns(TICK_MS);
        p->to_await = true;
        pool_expire(p);
        receipts_relay(p);
    }
    if (p->to_await)
        search_ready(p);
    if (p->batch_count > 0)
        return ns_min(p->vouch_at_ns, p->tick_at_ns);
    return p->entries.count > 0 ? p->tick_at_ns : NEVER_NS;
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
    p->tick_at_ns = p->vouch_at_ns = INT64_MIN;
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

size_t inputs_count(const struct inputs *p)
{
    return p->entries.count;
}
