/* revocations.c - see revocations.h. */
#include "coordd/state/revocations.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/step.h"
#include "libcoord/base/check.h"

void revocation_encode(struct buffer *entry, const uint8_t series[REVOCATION_SERIES_BYTES],
                       const uint8_t rank[REVOCATION_RANK_BYTES], uint64_t until_ms,
                       struct slice body)
{
    buffer_put(entry, series, REVOCATION_SERIES_BYTES);
    buffer_put(entry, rank, REVOCATION_RANK_BYTES);
    record_put_number(entry, until_ms);
    buffer_put(entry, body.data, body.length);
}

bool revocation_is_valid(struct slice entry)
{
    return entry.length > REVOCATION_HEADER_BYTES && entry.length <= REVOCATION_BYTES_MAX;
}

struct slice revocation_body(const struct revocation *r)
{
    return slice_of(r->bytes + REVOCATION_HEADER_BYTES, r->entry.length - REVOCATION_HEADER_BYTES);
}

static bool has_expired(struct slice entry, uint64_t now_ms)
{
    return record_number(slice_of(entry.data + REVOCATION_HEADER_BYTES - 8, 8)) < now_ms;
}

static int compare_series(const struct revocation *r, struct slice entry)
{
    return memcmp(r->bytes, entry.data, REVOCATION_SERIES_BYTES);
}

/* ---- the set ---- */

/* True if the entry fits once its predecessor, and the lists that expired before `now_ms`, are
 * dropped. */
static bool fits(const struct revocations *set, struct slice entry, uint64_t now_ms)
{
    size_t count = 1, bytes = entry.length;
    for (uint32_t i = 0; i < set->count; i++) {
        const struct revocation *r = set->list[i];
        if (compare_series(r, entry) != 0 && !has_expired(r->entry, now_ms)) {
            count++;
            bytes += r->entry.length;
        }
    }
    return count <= REVOCATIONS_MAX && bytes <= REVOCATIONS_BYTES_MAX;
}

enum revocation_verdict revocations_judge(const struct revocations *set, struct slice entry,
                                          uint64_t now_ms)
{
    if (!revocation_is_valid(entry))
        return REVOCATION_NO_ROOM;
    for (uint32_t i = 0; i < set->count; i++) {
        if (compare_series(set->list[i], entry) == 0 &&
            memcmp(set->list[i]->bytes, entry.data, REVOCATION_HEADER_BYTES) >= 0)
            return REVOCATION_KNOWN;
    }
    /* An expired list does not displace other expired lists, or the members would offer them in
     * turns for ever. */
    return fits(set, entry, has_expired(entry, now_ms) ? 0 : now_ms) ? REVOCATION_NEW
                                                                     : REVOCATION_NO_ROOM;
}

static void drop(struct revocations *set, uint32_t at, struct state *owner)
{
    if (owner != NULL)
        ledger_remove(owner, &set->list[at]->record);
    free(set->list[at]);
    for (set->count--; at < set->count; at++)
        set->list[at] = set->list[at + 1];
}

static struct revocation *insert(struct revocations *set, struct slice entry)
{
    struct revocation *r = check_malloc(sizeof *r + entry.length);
    uint32_t at = set->count++;
    record_init(&r->record, RECORD_REVOCATION);
    r->change = ++set->changes;
    r->entry = slice_of(memcpy(r->bytes, entry.data, entry.length), entry.length);
    for (; at > 0 && compare_series(set->list[at - 1], entry) > 0; at--)
        set->list[at] = set->list[at - 1];
    return set->list[at] = r;
}

enum revocation_verdict revocations_add(struct revocations *set, struct slice entry,
                                        uint64_t now_ms, struct state *owner)
{
    enum revocation_verdict verdict = revocations_judge(set, entry, now_ms);
    if (verdict != REVOCATION_NEW)
        return verdict;
    for (uint32_t i = set->count; i-- > 0;) {
        if (compare_series(set->list[i], entry) == 0 ||
            (has_expired(set->list[i]->entry, now_ms) && !fits(set, entry, 0)))
            drop(set, i, owner);
    }
    struct revocation *r = insert(set, entry);
    if (owner != NULL)
        ledger_touch(&owner->ledger, &r->record);
    return verdict;
}

const struct revocation *revocations_after(const struct revocations *set, uint64_t change)
{
    const struct revocation *next = NULL;
    for (uint32_t i = 0; change < set->changes && i < set->count; i++) {
        const struct revocation *r = set->list[i];
        if (r->change > change && (next == NULL || r->change < next->change))
            next = r;
    }
    return next;
}

void revocations_release(struct revocations *set)
{
    while (set->count > 0)
        drop(set, set->count - 1, NULL);
}

/* ---- in the state ---- */

const struct revocations *state_revocations(const struct state *s)
{
    return &s->revocations;
}

void revocation_put_key(const struct revocation *r, struct buffer *key)
{
    buffer_put(key, r->bytes, REVOCATION_SERIES_BYTES);
}

void revocation_put_value(const struct revocation *r, struct buffer *value)
{
    buffer_put(value, r->bytes, r->entry.length);
}

/* Keys are loaded in ascending order, so no series occurs twice. */
struct record *revocation_load(struct state *s, struct slice key, struct slice value)
{
    if (revocations_judge(&s->revocations, value, 0) != REVOCATION_NEW ||
        !slice_equal(key, slice_of(value.data, REVOCATION_SERIES_BYTES)))
        return NULL;
    return &insert(&s->revocations, value)->record;
}
