/* acl.c - the access lists and their records. See acl.h. */
#include "coordd/state/acl.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "coordd/state/path.h"
#include "coordd/state/who.h"
#include "libcoord/base/check.h"

static struct acl *list_of(const struct avl_node *a)
{
    return container_of_or_null(a, struct acl, by_path);
}

static int compare_path(const void *key, const struct avl_node *a)
{
    return path_compare(*(const struct slice *)key, container_of(a, struct acl, by_path)->path);
}

struct acl *acl_find(const struct state *s, struct slice path)
{
    return list_of(avl_find(&s->acls.by_path, &path, compare_path));
}

struct acl *acl_above(const struct state *s, struct slice path)
{
    return list_of(avl_above(&s->acls.by_path, &path, compare_path));
}

struct acl *acl_nearest(const struct state *s, struct slice path)
{
    struct acl *list;
    while ((list = acl_find(s, path)) == NULL && !path_is_root(path))
        path = path_parent(path);
    return list;
}

struct acl *acl_within(const struct state *s, struct slice top, const struct acl *previous)
{
    struct acl *list = list_of(previous == NULL ? avl_at_least(&s->acls.by_path, &top, compare_path)
                                                : avl_next(&previous->by_path));
    return list != NULL && path_within(list->path, top) ? list : NULL;
}

uint64_t acl_count_within(const struct state *s, struct slice top)
{
    uint64_t count = 0;
    for (const struct acl *l = NULL; (l = acl_within(s, top, l)) != NULL;)
        count++;
    return count;
}

uint64_t acl_bytes_within(const struct state *s, struct slice top)
{
    uint64_t bytes = 0;
    for (const struct acl *l = NULL; (l = acl_within(s, top, l)) != NULL;)
        bytes += acl_bytes(l->path, l->entries, l->entries_count);
    return bytes;
}

/* ---- changes ---- */

const char *acl_check_entry(const struct acl_entry *entries, uint32_t count)
{
    const struct acl_entry *entry = &entries[count];
    if ((uint32_t)entry->right > ACL_ADMIN)
        return "right: must be none, read, lock, write or admin";
    for (uint32_t i = 0; i < count; i++) {
        if (slice_equal(entries[i].who, entry->who))
            return "who: is in the list twice";
    }
    return who_check(entry->who);
}

size_t acl_bytes(struct slice path, const struct acl_entry *entries, uint32_t count)
{
    size_t bytes = count == 0 ? 0 : ACL_OVERHEAD_BYTES + path.length;
    for (uint32_t i = 0; i < count; i++)
        bytes += ACL_OVERHEAD_BYTES + entries[i].who.length;
    return bytes;
}

static void drop_entries(struct state *s, struct acl *list)
{
    s->acls.bytes -= acl_bytes(list->path, list->entries, list->entries_count);
    for (uint32_t i = 0; i < list->entries_count; i++)
        free((void *)(uintptr_t)list->entries[i].who.data);
    free(list->entries);
}

struct acl *acl_put(struct state *s, struct slice path, const struct acl_entry *entries,
                    uint32_t count, uint64_t revision)
{
    struct acl *list = acl_find(s, path);
    if (list == NULL) {
        list = check_calloc(1, sizeof *list + path.length + 1);
        record_init(&list->record, RECORD_ACL);
        memcpy(list->text, path.data, path.length);
        list->path = slice_of(list->text, path.length);
        avl_insert(&s->acls.by_path, &list->by_path, &path, compare_path);
        quota_charge_list(s, path, 1);
    }
    drop_entries(s, list);
    list->revision = revision;
    list->entries = check_calloc(count, sizeof *entries);
    list->entries_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct slice who = entries[i].who;
        list->entries[i].who =
            slice_of(check_strndup((const char *)who.data, who.length), who.length);
        list->entries[i].right = entries[i].right;
    }
    s->acls.bytes += acl_bytes(path, entries, count);
    return list;
}

static struct acl_entry closed_entry(void)
{
    return (struct acl_entry){slice_of_string("anyone"), ACL_NONE};
}

void acl_close_root(struct state *s)
{
    const struct slice root = slice_of_string("/");
    const struct acl_entry entry = closed_entry();
    if (acl_find(s, root) != NULL)
        return;
    ledger_touch(&s->ledger, &acl_put(s, root, &entry, 1, s->revision)->record);
    ledger_settle(s);
}

void acl_free(struct state *s, struct acl *list)
{
    drop_entries(s, list);
    quota_charge_list(s, list->path, -1);
    avl_remove(&s->acls.by_path, &list->by_path);
    free(list);
}

void acl_free_all(struct state *s)
{
    for (struct avl_node *first; (first = avl_first(&s->acls.by_path)) != NULL;)
        acl_free(s, list_of(first));
}

/* ---- records ---- */

void acl_put_value(const struct acl *list, struct buffer *value)
{
    buffer_put_u64(value, list->revision);
    for (uint32_t i = 0; i < list->entries_count; i++) {
        buffer_put_u8(value, (uint8_t)list->entries[i].right);
        buffer_put_slice(value, list->entries[i].who);
    }
}

struct reader acl_entries_of_value(struct slice value)
{
    struct reader r = reader_of(value);
    (void)reader_u64(&r);
    return r;
}

bool acl_take_entry(struct reader *r, struct acl_entry *ret_entry)
{
    struct acl_entry entry = {.right = reader_u8(r)};
    entry.who = reader_slice(r);
    if (r->failed || entry.right > ACL_ADMIN)
        return false;
    *ret_entry = entry;
    return true;
}

struct record *acl_load(struct state *s, struct slice key, struct slice value)
{
    struct acl_entry entries[ACL_ENTRIES_MAX];
    struct reader r = reader_of(value);
    uint64_t revision = reader_u64(&r);
    uint32_t count = 0;
    do {
        if (!acl_take_entry(&r, &entries[count]) || acl_check_entry(entries, count) != NULL)
            return NULL;
    } while (++count < ACL_ENTRIES_MAX && r.left > 0);

    struct buffer path = BUFFER_INIT;
    struct record *loaded = NULL;
    const char *why;
    path_from_key(&path, key);
    if (reader_done(&r) && path_check(buffer_slice(&path), &limits_hard, &why) == ERR_OK &&
        acl_find(s, buffer_slice(&path)) == NULL)
        loaded = &acl_put(s, buffer_slice(&path), entries, count, revision)->record;
    buffer_release(&path);
    return loaded;
}

const char *acl_check_all(const struct state *s)
{
    size_t bytes = 0;
    for (const struct acl *l = NULL; (l = acl_within(s, slice_of_string("/"), l)) != NULL;) {
        if (l->entries_count == 0 || l->entries_count > ACL_ENTRIES_MAX)
            return "acl: number of entries";
        if (l->revision == 0 || l->revision > s->revision)
            return "acl: revision";
        bytes += acl_bytes(l->path, l->entries, l->entries_count);
    }
    const struct acl_entry closed = closed_entry();
    size_t bytes_max = ACL_BYTES_MAX + acl_bytes(slice_of_string("/"), &closed, 1);
    return bytes == s->acls.bytes && bytes <= bytes_max ? NULL : "acl: bytes";
}
