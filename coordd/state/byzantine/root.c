/* root.c - see root.h. The digests are in a table by the record's address, so that the records of a
 * Paxos cell need no room for them. The sum does not depend on the table's order. */
#include "coordd/state/byzantine/root.h"

#include <stdlib.h>

#include "coordd/state/machine.h"
#include "libcoord/base/check.h"

enum { BUCKET_BITS_FIRST = 6 };

struct leaf {
    struct leaf *next;       /* the next leaf in its bucket */
    struct leaf *next_stale; /* the next leaf in the stale list, while is_stale */
    /* borrowed; NULL: the record was removed, and only the stale list has the leaf */
    const struct record *record;
    struct lthash_digest digest; /* part of the sum, unless digest.bytes is 0 */
    bool is_stale;
};

struct root_keeper {
    struct lthash_crypto crypto;
    struct lthash sum;
    struct leaf **buckets; /* owned, with their leaves */
    uint32_t bucket_bits;
    size_t leaves_count;
    struct leaf *stale;
    struct buffer key, value, text;
};

static struct leaf **place_of(const struct root_keeper *k, const struct record *r)
{
    uint64_t spread = (uint64_t)(uintptr_t)r * UINT64_C(0x9e3779b97f4a7c15); /* Fibonacci hashing */
    struct leaf **at = &k->buckets[spread >> (64 - k->bucket_bits)];

    while (*at != NULL && (*at)->record != r)
        at = &(*at)->next;
    return at;
}

static void grow(struct root_keeper *k)
{
    size_t count = (size_t)1 << k->bucket_bits++;
    struct leaf **old = k->buckets;

    k->buckets = check_calloc(2 * count, sizeof(struct leaf *));
    for (size_t i = 0; i < count; i++) {
        for (struct leaf *leaf; (leaf = old[i]) != NULL;) {
            old[i] = leaf->next;
            leaf->next = NULL;
            *place_of(k, leaf->record) = leaf;
        }
    }
    free(old);
}

static void make_stale(struct root_keeper *k, struct leaf *leaf)
{
    if (!leaf->is_stale) {
        leaf->is_stale = true;
        leaf->next_stale = k->stale;
        k->stale = leaf;
    }
}

void root_changed(struct root_keeper *k, const struct record *r)
{
    struct leaf **at = place_of(k, r);

    if (*at == NULL) {
        *at = check_calloc(1, sizeof **at);
        (*at)->record = r;
        k->leaves_count++;
    }
    make_stale(k, *at);
    if (k->leaves_count >> k->bucket_bits > 0)
        grow(k);
}

void root_removed(struct root_keeper *k, const struct record *r)
{
    struct leaf **at = place_of(k, r), *leaf = *at;

    if (leaf == NULL)
        return;
    *at = leaf->next;
    k->leaves_count--;
    leaf->record = NULL;
    make_stale(k, leaf);
}

static void renew(const struct state *s, struct root_keeper *k, struct leaf *leaf)
{
    if (leaf->digest.bytes > 0)
        lthash_remove(&k->sum, &k->crypto, &leaf->digest);
    if (leaf->record == NULL) {
        free(leaf);
        return;
    }
    buffer_clear(&k->key);
    buffer_clear(&k->value);
    record_put_key(s, leaf->record, &k->key);
    record_put_value(s, leaf->record, &k->value);
    leaf->digest =
        lthash_of_record(&k->crypto, buffer_slice(&k->key), buffer_slice(&k->value), &k->text);
    leaf->is_stale = false;
    lthash_add(&k->sum, &k->crypto, &leaf->digest);
}

static void see(void *keeper, const struct record *r)
{
    root_changed(keeper, r);
}

struct lthash_digest state_root(struct state *s, const struct lthash_crypto *crypto)
{
    struct root_keeper *k = s->ledger.root;

    CHECK(s->ledger.touched.count == 0);
    if (k == NULL) {
        k = s->ledger.root = check_calloc(1, sizeof *k);
        k->crypto = *crypto;
        k->bucket_bits = BUCKET_BITS_FIRST;
        k->buckets = check_calloc((size_t)1 << k->bucket_bits, sizeof(struct leaf *));
        records_walk(s, see, k);
    }
    for (struct leaf *leaf; (leaf = k->stale) != NULL;) {
        k->stale = leaf->next_stale;
        renew(s, k, leaf);
    }
    return lthash_root(&k->sum, &k->crypto);
}

void root_free(struct root_keeper *k)
{
    if (k == NULL)
        return;
    for (struct leaf *leaf; (leaf = k->stale) != NULL;) {
        k->stale = leaf->next_stale;
        if (leaf->record == NULL)
            free(leaf);
    }
    for (size_t i = 0; i < (size_t)1 << k->bucket_bits; i++) {
        for (struct leaf *leaf; (leaf = k->buckets[i]) != NULL; free(leaf))
            k->buckets[i] = leaf->next;
    }
    free(k->buckets);
    buffer_release(&k->key);
    buffer_release(&k->value);
    buffer_release(&k->text);
    free(k);
}
