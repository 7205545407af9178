/* log_model.c - see log_model.h. */
#include "tests/unit/storage/log_model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/unit/storage/fixture.h"

static void drop(struct effect *effects, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (effects[i].kind == EFFECT_PERSIST_ENTRY)
            blob_unref(effects[i].entry.value);
}

static void raise(uint64_t *number, uint64_t to)
{
    *number = to > *number ? to : *number;
}

static void take_over(struct log_model *m, const struct effect *e)
{
    switch (e->kind) {
    case EFFECT_PERSIST_PROMISE:
        raise(&m->promised, e->ballot);
        break;
    case EFFECT_PERSIST_LEASE:
        raise(&m->lease, e->lease_ms);
        break;
    case EFFECT_PERSIST_FLOOR:
        raise(&m->floor, e->last_slot);
        raise(&m->last, e->last_slot);
        break;
    default:
        if (e->entry.slot <= m->floor)
            break;
        m->log[e->entry.slot % LOG_MODEL_SLOTS_MAX] =
            (struct log_version){e->entry.ballot, e->entry.value->length};
        raise(&m->last, e->entry.slot);
    }
}

static struct effect draw_entry(struct prng *prng, uint64_t slot, uint64_t ballot)
{
    uint64_t bytes = prng_chance(prng, 1, 8) ? prng_below(prng, 60000) : prng_between(prng, 1, 900);

    return (struct effect){.kind = EFFECT_PERSIST_ENTRY,
                           .entry = {.slot = slot,
                                     .ballot = ballot,
                                     .kind = 5,
                                     .value = fixture_value(slot, (uint32_t)bytes),
                                     .chosen = slot - 1}};
}

uint32_t log_model_draw(const struct log_model *m, struct prng *prng, bool promises,
                        struct effect ret[LOG_MODEL_EFFECTS_MAX])
{
    uint64_t ballot = m->promised, last = m->last;
    uint32_t count = 0;

    if (promises || ballot == 0 || prng_chance(prng, 1, 3)) {
        ballot += prng_between(prng, 1, 70000);
        ret[count++] = (struct effect){.kind = EFFECT_PERSIST_PROMISE, .ballot = ballot};
    }
    if (promises)
        return count;
    if (prng_chance(prng, 1, 20))
        ret[count++] =
            (struct effect){.kind = EFFECT_PERSIST_LEASE, .lease_ms = (uint32_t)m->lease + 7};
    if (last > m->floor + 2 * LOG_MODEL_KEEPS) {
        /* At times the state came from another member. */
        last = prng_chance(prng, 1, 5) ? last + 5 : last;
        ret[count++] =
            (struct effect){.kind = EFFECT_PERSIST_FLOOR,
                            .last_slot = last == m->last ? last - LOG_MODEL_KEEPS : last};
    }
    for (uint64_t n = prng_between(prng, 1, 2); n > 0; n--) {
        bool again = last > m->floor + 3 && prng_chance(prng, 1, 5);

        ret[count++] = draw_entry(prng, again ? last : ++last, ballot);
    }
    return count;
}

void log_model_note(struct log_model *m, const struct effect *effects, uint32_t count,
                    enum store_result result)
{
    CHECK(m->unsure_count == 0);
    memcpy(m->unsure, effects, count * sizeof *effects);
    if (result == STORE_OK)
        for (uint32_t i = 0; i < count; i++)
            take_over(m, &effects[i]);
    if (result == STORE_OK || result == STORE_FULL)
        drop(m->unsure, count);
    else
        m->unsure_count = count;
}

static bool take(void *context, const struct log_entry *entry)
{
    struct log_model *found = context;

    found->log[entry->slot % LOG_MODEL_SLOTS_MAX] =
        (struct log_version){entry->ballot, entry->value->length};
    return true;
}

static bool is_same(const struct log_model *a, const struct log_model *b)
{
    bool same = a->promised == b->promised && a->lease == b->lease && a->floor == b->floor &&
                a->last == b->last;

    for (uint64_t slot = a->floor + 1; same && slot <= a->last; slot++) {
        uint64_t at = slot % LOG_MODEL_SLOTS_MAX;

        same = a->log[at].ballot == b->log[at].ballot && a->log[at].bytes == b->log[at].bytes;
    }
    return same;
}

static int describe(const struct log_model *m, char *to, size_t bytes)
{
    return snprintf(to, bytes, "promised %llu lease %llu floor %llu last %llu",
                    (unsigned long long)m->promised, (unsigned long long)m->lease,
                    (unsigned long long)m->floor, (unsigned long long)m->last);
}

bool log_model_check(struct log_model *m, struct store *s, char *why, size_t why_bytes)
{
    struct log_model *found = check_calloc(1, sizeof *found);
    struct log_model *with = check_malloc(sizeof *with); /* the commit that failed */
    struct replica_durable d;
    bool read, there = false;

    store_durable(s, &d);
    found->promised = d.promised;
    found->lease = d.longest_lease_ms;
    found->floor = d.floor;
    found->last = d.last_slot;
    read = store_read(s, 1, UINT64_MAX, 0, take, found) == STORE_OK;
    *with = *m;
    for (uint32_t i = 0; i < m->unsure_count; i++)
        take_over(with, &m->unsure[i]);
    if (read && is_same(found, with)) {
        *m = *with;
        there = true;
    } else if (read && is_same(found, m)) {
        there = true;
    } else if (read) {
        char is[120], was[120];

        (void)describe(found, is, sizeof is);
        (void)describe(m, was, sizeof was);
        snprintf(why, why_bytes, "found %s; acknowledged %s", is, was);
    } else {
        snprintf(why, why_bytes, "cannot read: %s", store_why(s));
    }
    log_model_release(m);
    free(found);
    free(with);
    return there;
}

void log_model_release(struct log_model *m)
{
    drop(m->unsure, m->unsure_count);
    m->unsure_count = 0;
}
