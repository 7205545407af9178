/* quota.c - the quotas and their records. See quota.h. */
#include "coordd/state/quota.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "coordd/state/path.h"
#include "coordd/state/who.h"
#include "libcoord/base/check.h"
#include "libcoord/base/tally.h"

enum { KEY_WHO = 2 }; /* marks a pattern; a path's key is empty or starts with 1 */

const char *quota_kind_name(enum quota_kind kind)
{
    static const char *const names[] = {"nodes",       "bytes", "sessions", "watches", "rate",
                                        "connections", "waits", "memory",   "lists"};
    return names[kind];
}

enum quota_scope quota_scope_of(enum quota_kind kind)
{
    return kind <= QUOTA_BYTES || kind == QUOTA_LISTS ? QUOTA_PATH : QUOTA_WHO;
}

static struct quota *of_name(const struct avl_node *a)
{
    return container_of_or_null(a, struct quota, by_name);
}

static int compare_name(const void *key, const struct avl_node *a)
{
    const struct quota *q = container_of(a, struct quota, by_name);
    const struct slice *name = key;
    return q->scope == QUOTA_PATH ? path_compare(*name, q->name) : slice_compare(*name, q->name);
}

struct quota *quota_find(const struct state *s, enum quota_scope scope, struct slice name)
{
    return of_name(avl_find(&s->quotas.of[scope], &name, compare_name));
}

struct quota *quota_first(const struct state *s, enum quota_scope scope)
{
    return of_name(avl_first(&s->quotas.of[scope]));
}

struct quota *quota_next(const struct quota *q)
{
    return of_name(avl_next(&q->by_name));
}

struct quota *quota_along(const struct state *s, struct slice path, const struct quota *previous)
{
    struct quota *q = NULL;
    for (size_t n = previous == NULL ? 1 : previous->name.length + 1; q == NULL && n <= path.length;
         n++) {
        if (n == 1 || n == path.length || path.data[n] == '/')
            q = quota_find(s, QUOTA_PATH, slice_of(path.data, n));
    }
    return q;
}

/* Looks the patterns up in the order of who_rank, instead of trying to match each quota. */
const struct quota *quota_of_principal(const struct state *s, struct slice principal)
{
    uint8_t pattern[WHO_BYTES_MAX + 1];
    if (s->quotas.of[QUOTA_WHO].count == 0 || who_is_operator(principal))
        return NULL;
    const struct quota *q = quota_find(s, QUOTA_WHO, principal);
    if (q == NULL && who_is_known(principal)) {
        size_t length = principal.length < WHO_BYTES_MAX ? principal.length : WHO_BYTES_MAX;
        memcpy(pattern, principal.data, length);
        for (size_t n = length + 1; q == NULL && n > 0; n--) {
            pattern[n - 1] = '*';
            q = quota_find(s, QUOTA_WHO, slice_of(pattern, n));
        }
        if (q == NULL)
            q = quota_find(s, QUOTA_WHO, slice_of_string("known"));
    }
    return q != NULL ? q : quota_find(s, QUOTA_WHO, slice_of_string("anyone"));
}

uint64_t quotas_within(const struct state *s, struct slice top)
{
    uint64_t count = 0;
    for (const struct quota *q =
             of_name(avl_at_least(&s->quotas.of[QUOTA_PATH], &top, compare_name));
         q != NULL && path_within(q->name, top); q = quota_next(q))
        count++;
    return count;
}

const char *quota_check_name(enum quota_scope scope, struct slice name)
{
    const char *why = NULL;
    if (scope == QUOTA_WHO)
        return who_check(name);
    return path_check(name, &limits_hard, &why) == ERR_OK ? NULL : why;
}

const char *quota_check_limit(enum quota_scope scope, uint32_t kind, uint64_t limit)
{
    if (kind >= QUOTA_KINDS)
        return "limits: unknown kind";
    if (limit != QUOTA_NONE && quota_scope_of(kind) != scope)
        return scope == QUOTA_PATH ? "limits: a path takes only nodes, bytes and lists"
                                   : "limits: a principal takes no nodes, bytes or lists";
    return kind == QUOTA_RATE && limit == 0 ? "rate: must be at least 1" : NULL;
}

bool quota_has_limit(const uint64_t limits[QUOTA_KINDS])
{
    for (int kind = 0; kind < QUOTA_KINDS; kind++) {
        if (limits[kind] != QUOTA_NONE)
            return true;
    }
    return false;
}

/* ---- records ---- */

struct quota *quota_add(struct state *s, enum quota_scope scope, struct slice name)
{
    struct quota *q = check_calloc(1, sizeof *q + name.length + 1);
    record_init(&q->record, RECORD_QUOTA);
    memcpy(q->text, name.data, name.length);
    q->name = slice_of(q->text, name.length);
    q->scope = scope;
    CHECK(avl_insert(&s->quotas.of[scope], &q->by_name, &name, compare_name) == NULL);
    if (scope == QUOTA_PATH) {
        quota_count(s, name, q->used);
        q->lists_count = acl_count_within(s, name);
    }
    return q;
}

void quota_free(struct state *s, struct quota *q)
{
    avl_remove(&s->quotas.of[q->scope], &q->by_name);
    free(q);
}

void quota_free_all(struct state *s)
{
    for (uint32_t scope = 0; scope < QUOTA_SCOPES; scope++) {
        for (struct quota *q; (q = quota_first(s, scope)) != NULL;)
            quota_free(s, q);
    }
    tallies_clear(&s->quotas.tallies);
}

void quota_put_key(const struct quota *q, struct buffer *key)
{
    if (q->scope == QUOTA_PATH) {
        path_put_key(key, q->name);
        return;
    }
    buffer_put_u8(key, KEY_WHO);
    buffer_put(key, q->name.data, q->name.length);
}

/* Returns how many limits the record has. A quota that level 3 supports gets that level's
 * encoding. */
static int stored_kinds_count(const uint64_t limits[QUOTA_KINDS])
{
    int count = QUOTA_KINDS;
    while (count > QUOTA_FIRST_KINDS && limits[count - 1] == QUOTA_NONE)
        count--;
    return count;
}

void quota_put_value(const struct quota *q, struct buffer *value)
{
    for (int kind = 0; kind < stored_kinds_count(q->limits); kind++)
        buffer_put_u64(value, q->limits[kind]);
}

static struct record *load_named(struct state *s, enum quota_scope scope, struct slice name,
                                 struct slice value)
{
    struct reader r = reader_of(value);
    uint64_t limits[QUOTA_KINDS];
    for (uint32_t kind = 0; kind < QUOTA_KINDS; kind++) {
        limits[kind] = r.left > 0 ? reader_u64(&r) : QUOTA_NONE;
        if (quota_check_limit(scope, kind, limits[kind]) != NULL)
            return NULL;
    }
    if (value.length != (size_t)stored_kinds_count(limits) * sizeof limits[0] || r.failed ||
        quota_check_name(scope, name) != NULL || s->quotas.of[scope].count == QUOTAS_MAX ||
        quota_find(s, scope, name) != NULL)
        return NULL;
    struct quota *q = quota_add(s, scope, name);
    memcpy(q->limits, limits, sizeof limits);
    return &q->record;
}

struct record *quota_load(struct state *s, struct slice key, struct slice value)
{
    if (key.length > 0 && key.data[0] == KEY_WHO)
        return load_named(s, QUOTA_WHO, slice_of(key.data + 1, key.length - 1), value);
    struct buffer path = BUFFER_INIT;
    path_from_key(&path, key);
    struct record *r = load_named(s, QUOTA_PATH, buffer_slice(&path), value);
    buffer_release(&path);
    return r;
}
