/* pool.c - the inputs that wait at a member, and who holds them (inputs.h). */
#include "coordd/byzantine/replica/inputs/pool.h"

#include <stdlib.h>

#include "libcoord/base/check.h"

enum {
    SWEEP_PAUSE_NS = 100000
}; /* the pause between sweeps for each entry, so that sweeps take a fixed share of the time */

enum { FEW_INPUTS = 16 }; /* each further waiting input allows a pause of 1 ms */

/* ---- entries ---- */

static int by_hash(const void *key, const struct avl_node *node)
{
    return memcmp(key, (const char *)node - offsetof(struct entry, by_hash), BFT_HASH_BYTES);
}

int entry_by_number(const void *key, const struct avl_node *node)
{
    const struct input_class *a = key;
    const struct entry *e = (const void *)((const char *)node - offsetof(struct entry, by_number));

    if (a->stream != e->class.stream)
        return a->stream < e->class.stream ? -1 : 1;
    return (a->number > e->class.number) - (a->number < e->class.number);
}

static int by_turn(const void *key, const struct avl_node *node)
{
    const struct entry *a = key;
    const struct entry *b = (const void *)((const char *)node - offsetof(struct entry, by_turn));
    int order = entry_by_number(&a->class, &b->by_number);

    return order != 0 ? order : memcmp(&a->hash, &b->hash, BFT_HASH_BYTES);
}

struct entry *pool_find(const struct inputs *p, const void *hash)
{
    struct avl_node *node = avl_find(&p->entries, hash, by_hash);

    return container_of_or_null(node, struct entry, by_hash);
}

struct entry *pool_find_or_add(struct inputs *p, const void *hash)
{
    struct entry *e = pool_find(p, hash);

    if (e != NULL)
        return e;
    e = check_calloc(1, sizeof *e);
    memcpy(&e->hash, hash, BFT_HASH_BYTES);
    list_init(&e->in_ready);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        list_init(&e->holds[m].in_member);
        e->holds[m].entry = e;
    }
    (void)avl_insert(&p->entries, &e->by_hash, hash, by_hash);
    return e;
}

/* ---- holdings ---- */

bool entry_is_held(const struct entry *e, uint32_t member)
{
    return !list_empty(&e->holds[member].in_member);
}

static size_t length_of(const struct entry *e)
{
    return e->bytes != NULL ? e->bytes->length : 0;
}

static void unhold(struct inputs *p, struct entry *e, uint32_t member)
{
    if (entry_is_held(e, member)) {
        list_remove(&e->holds[member].in_member);
        p->held[member].count--;
        p->held[member].bytes -= length_of(e);
    }
    if (member == p->self && e->offered) {
        avl_remove(&p->offers, &e->by_offer);
        e->offered = false;
    }
}

void pool_hold(struct inputs *p, struct entry *e, uint32_t member)
{
    unhold(p, e, member);
    list_append(&p->held[member].list, &e->holds[member].in_member);
    e->holds[member].since_ns = p->now_ns;
    p->held[member].count++;
    p->held[member].bytes += length_of(e);
}

void held_receipt_unref(struct held_receipt *t)
{
    if (t != NULL && --t->references == 0)
        free(t);
}

void pool_drop(struct inputs *p, struct entry *e)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        unhold(p, e, m);
        held_receipt_unref(e->held_receipts[m]);
    }
    if (e->key != 0)
        bft_settle(p->bft, e->key);
    if (e->proposed)
        avl_remove(&p->proposed, &e->by_number);
    avl_remove(&p->entries, &e->by_hash);
    if (!list_empty(&e->in_ready))
        avl_remove(&p->turns, &e->by_turn);
    list_remove(&e->in_ready);
    blob_unref(e->bytes);
    free(e);
}

void pool_let_go(struct inputs *p, struct entry *e, uint32_t member)
{
    unhold(p, e, member);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (entry_is_held(e, m))
            return;
    pool_drop(p, e);
}

bool pool_is_spent(const struct inputs *p, struct slice input, const struct input_class *class)
{
    return class->number < p->host.turn(p->host.context, input, class).next;
}

/* An input's bytes count against every member that holds it. */
void pool_enforce_bounds(struct inputs *p)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        const struct holdings *h = &p->held[m];

        while (m != p->self && (h->count > INPUTS_HELD_MAX || h->bytes > INPUTS_HELD_BYTES_MAX))
            pool_let_go(p, container_of(list_first(&h->list), struct hold, in_member)->entry, m);
    }
}

static void drop_spent(struct inputs *p)
{
    for (struct avl_node *at = avl_first(&p->entries); at != NULL;) {
        struct entry *e = container_of(at, struct entry, by_hash);

        at = avl_next(at);
        if (e->bytes != NULL && pool_is_spent(p, blob_slice(e->bytes), &e->class))
            pool_drop(p, e);
    }
    p->swept = p->applied;
}

void pool_expire(struct inputs *p)
{
    if (p->now_ns < p->sweep_at_ns)
        return;
    p->sweep_at_ns = p->now_ns + (int64_t)p->entries.count * SWEEP_PAUSE_NS;
    if (p->swept != p->applied)
        drop_spent(p);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        int64_t before_ns = p->now_ns - ms_to_ns(m == p->self ? INPUTS_OWN_MS : INPUTS_PEER_MS);

        for (struct list *at = p->held[m].list.next; at != &p->held[m].list;) {
            struct hold *h = container_of(at, struct hold, in_member);

            at = at->next;
            if (h->since_ns < before_ns)
                pool_let_go(p, h->entry, m);
        }
    }
}

/* ---- readiness ---- */

struct input_turn pool_turn_of(const struct inputs *p, const struct entry *e)
{
    return p->host.turn(p->host.context, blob_slice(e->bytes), &e->class);
}

int64_t pool_pause_ns(const struct inputs *p)
{
    int64_t crowd_ms = (int64_t)(p->held[p->self].count - p->offers.count) - FEW_INPUTS;

    return crowd_ms <= 0 ? 0 : ms_to_ns(ns_min(crowd_ms, bft_trip_ms(p->bft) / 2));
}

uint64_t pool_usable_until_ms(const struct inputs *p)
{
    return bft_wall_ms(p->bft) + (RECEIPT_AHEAD_MS + BFT_VOTE_AHEAD_MS) / 2;
}

uint32_t entry_receipts(const struct entry *e, uint64_t applied_min, uint64_t until_ms)
{
    uint32_t members = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (e->held_receipts[m] != NULL && e->held_receipts[m]->receipt.wall_ms <= until_ms &&
            e->held_receipts[m]->receipt.applied >= applied_min)
            members |= 1u << m;
    return members & e->class.among;
}

uint32_t pool_portable_receipts(const struct inputs *p, const struct entry *e, uint64_t applied_min,
                                uint64_t until_ms)
{
    const struct held_receipt *own = e->held_receipts[p->self];

    return entry_receipts(e, applied_min, until_ms) &
           ~(own != NULL && !own->is_signed ? 1u << p->self : 0);
}

void pool_judge(struct inputs *p, struct entry *e)
{
    if (e->bytes == NULL || bft_count(entry_receipts(e, 0, UINT64_MAX)) < e->class.receipts)
        return;
    if (list_empty(&e->in_ready)) {
        list_append(&p->ready, &e->in_ready);
        (void)avl_insert(&p->turns, &e->by_turn, e, by_turn);
    }
    if (!e->proposed)
        p->to_await = p->to_compose = true;
}

void pool_fill(struct inputs *p, struct entry *e, struct slice input,
               const struct input_class *class)
{
    if (e->bytes != NULL)
        return;
    e->bytes = blob_copy(input);
    e->class = *class;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        p->held[m].bytes += entry_is_held(e, m) ? input.length : 0;
    pool_judge(p, e);
}
