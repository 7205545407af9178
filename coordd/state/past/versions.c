/* versions.c - the entries of the history, and their records. See versions.h. */
#include "coordd/state/past/versions.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "coordd/state/past/trails.h"
#include "coordd/state/path.h"
#include "coordd/state/text.h"
#include "libcoord/base/check.h"
#include "libcoord/base/varint.h"

enum { MALLOC_BYTES = 8 + 8 }; /* what malloc adds to a block, on average */

_Static_assert(sizeof(struct version) + sizeof(struct trail) + sizeof(struct fork) +
                       3 * (size_t)MALLOC_BYTES <=
                   VERSIONS_ENTRY_BYTES,
               "HI1: an entry's weight covers its memory");
_Static_assert((int)VERSION_GRANT == (int)COORD__V1__PAST_CHANGE__KIND__GRANT, "one table");

AVL_BY_NUMBER(compare_serial, struct version, by_serial, serial)
AVL_BY_NUMBER(compare_revision, struct version, by_serial, facts.revision)
AVL_BY_NUMBER(compare_time, struct version, by_serial, facts.time_ms)

struct version *version_above_serial(const struct versions *all, uint64_t serial)
{
    return version_of(avl_above(&all->by_serial, &serial, compare_serial));
}

struct version *version_above_revision(const struct versions *all, uint64_t revision)
{
    return version_of(avl_above(&all->by_serial, &revision, compare_revision));
}

struct version *version_above_time(const struct versions *all, uint64_t time_ms)
{
    return version_of(avl_above(&all->by_serial, &time_ms, compare_time));
}

struct version *version_before(const struct versions *all, const struct version *v)
{
    return version_of(v == NULL ? avl_last(&all->by_serial) : avl_previous(&v->by_serial));
}

struct slice version_principal(const struct version *v)
{
    return slice_of(v->data, v->principal_length);
}

struct slice version_host(const struct version *v)
{
    return slice_of(v->data + v->principal_length, v->host_length);
}

struct slice version_value(const struct version *v)
{
    return slice_of(v->data + v->principal_length + v->host_length, v->value_length);
}

bool version_replaced_content(const struct version *v)
{
    return v->facts.kind == VERSION_WRITTEN || v->facts.kind == VERSION_DELETED;
}

uint64_t version_weight(const struct version *v)
{
    return (uint64_t)VERSIONS_ENTRY_BYTES + v->trail->length + v->principal_length +
           v->host_length + v->value_length;
}

static uint8_t *put_text(uint8_t *out, struct slice text)
{
    if (text.length > 0)
        memcpy(out, text.data, text.length);
    return out + text.length;
}

static struct version *attach(struct versions *all, uint64_t serial, const struct version_facts *f,
                              const struct version_texts *t)
{
    struct version *v =
        check_malloc(sizeof *v + t->principal.length + t->host.length + t->value.length);
    *v = (struct version){.serial = serial,
                          .facts = *f,
                          .value_length = (uint32_t)t->value.length,
                          .principal_length = (uint16_t)t->principal.length,
                          .host_length = (uint16_t)t->host.length};
    record_init(&v->record, RECORD_VERSION);
    put_text(put_text(put_text(v->data, t->principal), t->host), t->value);
    CHECK(avl_insert(&all->by_serial, &v->by_serial, &serial, compare_serial) == NULL);
    trails_add(all, t->path, v);
    return v;
}

void version_add(struct state *s, const struct version_facts *f, const struct version_texts *t)
{
    CHECK(!s->undo.open); /* HI6 */
    ledger_touch(&s->ledger, &attach(&s->versions, ++s->versions.serials_given, f, t)->record);
}

static void detach(struct versions *all, struct version *v)
{
    avl_remove(&all->by_serial, &v->by_serial);
    trails_remove(all, v);
    free(v);
}

void version_remove(struct state *s, struct version *v)
{
    ledger_remove(s, &v->record);
    detach(&s->versions, v);
}

/* The value keeps its length, because the entry cannot move to a smaller block. */
void version_blank(struct state *s, struct version *v)
{
    memset(v->data + v->principal_length + v->host_length, 0, v->value_length);
    v->facts.flags |= VERSION_BLANKED;
    ledger_touch(&s->ledger, &v->record);
}

void versions_free_all(struct state *s)
{
    while (s->versions.top != NULL)
        detach(&s->versions, s->versions.top->oldest);
}

/* ---- records ---- */

static void put_numbers(struct buffer *value, const uint64_t *numbers, size_t count)
{
    size_t before = value->length;
    uint8_t *first = buffer_extend(value, count * VARINT_BYTES_MAX), *out = first;
    for (size_t i = 0; i < count; i++)
        out = varint_put(out, numbers[i]);
    value->length = before + (size_t)(out - first);
}

static void take_numbers(struct reader *r, uint64_t *const *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        *numbers[i] = varint_take(r);
}

static void put_entry(const struct version *v, struct buffer *value)
{
    const struct version_facts *f = &v->facts;
    const uint64_t numbers[] = {f->revision,   f->time_ms,    f->from,
                                f->from_ms,    f->numbers[0], f->numbers[1],
                                f->numbers[2], f->numbers[3], f->session};
    buffer_put(value, (uint8_t[]){f->kind, f->flags, f->run, f->end}, 4);
    buffer_put_u32(value, f->pid);
    put_numbers(value, numbers, sizeof numbers / sizeof numbers[0]);
    buffer_put_slice(value, trail_path(v->trail));
    buffer_put_slice(value, version_principal(v));
    buffer_put_slice(value, version_host(v));
    buffer_put_slice(value, version_value(v));
}

static struct record *load_entry(struct state *s, struct slice key, struct slice value)
{
    struct reader r = reader_of(value);
    struct version_facts f = {0};
    struct version_texts t;
    const char *why;
    uint64_t *const numbers[] = {&f.revision,   &f.time_ms,    &f.from,
                                 &f.from_ms,    &f.numbers[0], &f.numbers[1],
                                 &f.numbers[2], &f.numbers[3], &f.session};

    f.kind = reader_u8(&r);
    f.flags = reader_u8(&r);
    f.run = reader_u8(&r);
    f.end = reader_u8(&r);
    f.pid = reader_u32(&r);
    take_numbers(&r, numbers, sizeof numbers / sizeof numbers[0]);
    t.path = reader_slice(&r);
    t.principal = reader_slice(&r);
    t.host = reader_slice(&r);
    t.value = reader_slice(&r);
    if (!reader_done(&r) || key.length != 8 || f.kind == 0 || f.kind > VERSION_GRANT ||
        !text_fits(t.principal, STATE_PRINCIPAL_BYTES_MAX) ||
        !text_fits(t.host, STATE_HOST_BYTES_MAX) ||
        path_check(t.path, &limits_hard, &why) != ERR_OK ||
        (f.kind == VERSION_DELETED && path_is_root(t.path)))
        return NULL;
    return &attach(&s->versions, record_number(key), &f, &t)->record;
}

static void put_terms(const struct versions *v, struct buffer *value)
{
    const uint64_t numbers[] = {v->days,   v->budget,  v->ceiling,  v->since,      v->since_ms,
                                v->purged, v->settled, v->settling, v->settling_ms};
    put_numbers(value, numbers, sizeof numbers / sizeof numbers[0]);
    for (const struct lapse *l = v->lapses; l < v->lapses + v->lapses_count; l++)
        put_numbers(value, (uint64_t[]){l->from, l->to, l->from_ms, l->to_ms}, 4);
}

static struct record *load_terms(struct versions *v, struct slice value)
{
    struct reader r = reader_of(value);
    uint64_t *const numbers[] = {&v->days,    &v->budget,   &v->ceiling,
                                 &v->since,   &v->since_ms, &v->purged,
                                 &v->settled, &v->settling, &v->settling_ms};

    take_numbers(&r, numbers, sizeof numbers / sizeof numbers[0]);
    while (r.left > 0 && !r.failed && v->lapses_count < VERSIONS_LAPSES_MAX) {
        struct lapse *l = &v->lapses[v->lapses_count++];
        take_numbers(&r, (uint64_t *const[]){&l->from, &l->to, &l->from_ms, &l->to_ms}, 4);
    }
    if (!reader_done(&r) || v->days > VERSIONS_DAYS_MAX || v->budget > VERSIONS_BUDGET_BYTES_MAX)
        return NULL;
    record_init(&v->record, RECORD_VERSION);
    return &v->record;
}

void version_put_key(const struct state *s, const struct record *r, struct buffer *key)
{
    if (r != &s->versions.record)
        record_put_number(key, container_of(r, struct version, record)->serial);
}

void version_put_value(const struct state *s, const struct record *r, struct buffer *value)
{
    if (r == &s->versions.record)
        put_terms(&s->versions, value);
    else
        put_entry(container_of(r, struct version, record), value);
}

struct record *version_load(struct state *s, struct slice key, struct slice value)
{
    return key.length == 0 ? load_terms(&s->versions, value) : load_entry(s, key, value);
}

void versions_put_meta(const struct versions *v, struct buffer *value)
{
    buffer_put_u64(value, v->serials_given);
    buffer_put_u64(value, v->aged);
    buffer_put_u64(value, v->wall_ms);
    buffer_put_u64(value, v->cutoff_ms);
    buffer_put_u64(value, (uint64_t)v->run.count << 32 | v->run.last_s);
}

void versions_load_meta(struct versions *v, struct reader *r)
{
    v->started = true;
    v->serials_given = reader_u64(r);
    v->aged = reader_u64(r);
    v->wall_ms = reader_u64(r);
    v->cutoff_ms = reader_u64(r);
    v->run.last_s = reader_u32(r);
    v->run.count = reader_u32(r);
}

/* ---- invariants ---- */

static bool follows(const struct version *v, const struct version *before)
{
    return before->facts.revision <= v->facts.revision && before->facts.time_ms <= v->facts.time_ms;
}

const char *versions_check(const struct state *s)
{
    const struct versions *all = &s->versions;
    const struct version *before = NULL;
    uint64_t bytes = 0;

    if (all->started != (all->record.kind == RECORD_VERSION))
        return "history: lacks its record";
    if (all->since > s->revision || all->purged > all->serials_given ||
        all->aged > all->serials_given)
        return "history: begins in the future";
    for (const struct version *v = version_of(avl_first(&all->by_serial)); v != NULL;
         before = v, v = version_of(avl_next(&v->by_serial))) {
        if (v->serial > all->serials_given || v->facts.revision > s->revision ||
            v->facts.time_ms > s->time_ms)
            return "history: an entry lies in the future"; /* HI2 */
        if (before != NULL && !follows(v, before))
            return "history: the entries are out of order"; /* HI2 */
        bytes += version_weight(v);
    }
    if (bytes > all->ceiling)
        return "history: above its budget"; /* HI1 */
    if (all->staged != NULL)
        return "history: a transaction has left entries behind"; /* HI6 */
    if (bytes != trails_bytes(all) || !trails_are_sound(all))
        return "history: the sums of a branch"; /* HI3 */
    return NULL;
}
