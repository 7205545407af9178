/* acl_right.c - the right of a principal at a path. See acl.h. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/machine.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"
#include "coordd/state/who.h"
#include "libcoord/base/hash.h"

bool acl_any(const struct state *s)
{
    return has_acls(s);
}

static struct acl_verdict verdict_of(const struct state *s, const struct acl *list,
                                     struct slice principal)
{
    enum { LIST_WORK = 4, ENTRIES_PER_WORK = 4 };
    struct acl_verdict v = {.right = ACL_NONE, .list = list};
    uint32_t best = 0;
    *s->work += LIST_WORK + list->entries_count / ENTRIES_PER_WORK;
    for (uint32_t i = 0; i < list->entries_count; i++) {
        uint32_t rank = who_rank(list->entries[i].who, principal);
        if (rank > best) {
            best = rank;
            v.entry = &list->entries[i];
            v.right = v.entry->right == ACL_ADMIN ? ACL_NAMED_ADMIN : v.entry->right;
        }
    }
    return v;
}

static const struct acl *list_above(const struct state *s, const struct acl *list)
{
    return path_is_root(list->path) ? NULL : acl_nearest(s, path_parent(list->path));
}

struct acl_verdict acl_judge(const struct state *s, const char *principal, struct slice path)
{
    struct slice name = slice_of_string(principal);
    if (who_is_operator(name))
        return (struct acl_verdict){.right = ACL_NAMED_ADMIN};
    const struct acl *list = acl_nearest(s, path);
    if (list == NULL)
        return (struct acl_verdict){.right = ACL_ADMIN, .byzantine = is_byzantine(s)};
    struct acl_verdict v = verdict_of(s, list, name);
    while (v.right != ACL_NAMED_ADMIN && (list = list_above(s, list)) != NULL) {
        struct acl_verdict above = verdict_of(s, list, name);
        if (above.right == ACL_NAMED_ADMIN)
            v = above;
    }
    return v;
}

bool acl_allows(const struct state *s, const char *principal, struct slice path,
                enum acl_right needed)
{
    return !has_acls(s) || acl_judge(s, principal, path).right >= needed;
}

const struct acl *acl_top_of_admin(const struct state *s, const char *principal, struct slice path)
{
    const struct acl *top = NULL;
    for (const struct acl *list = acl_nearest(s, path); list != NULL; list = list_above(s, list)) {
        if (verdict_of(s, list, slice_of_string(principal)).right == ACL_NAMED_ADMIN)
            top = list;
    }
    return top;
}

bool acl_reads_within(const struct state *s, const char *principal, struct slice top)
{
    bool reads = acl_allows(s, principal, top, ACL_READ);
    for (const struct acl *list = NULL; !reads && (list = acl_within(s, top, list)) != NULL;)
        reads = verdict_of(s, list, slice_of_string(principal)).right >= ACL_READ;
    return reads;
}

uint64_t acl_hash_readable(const struct state *s, const char *principal, struct slice top)
{
    uint64_t hash = acl_allows(s, principal, top, ACL_READ);
    for (const struct acl *list = NULL; (list = acl_within(s, top, list)) != NULL;) {
        if (list->path.length > top.length &&
            acl_allows(s, principal, list->path, ACL_READ) !=
                acl_allows(s, principal, path_parent(list->path), ACL_READ))
            hash = hash_bytes(hash, list->path);
    }
    return hash;
}

const char *acl_right_name(enum acl_right right)
{
    static const char *const names[] = {"none", "read", "lock", "write", "admin", "admin"};
    return names[right];
}

void acl_explain(struct acl_verdict v, const char *principal, enum acl_right needed,
                 char why[ACL_WHY_BYTES])
{
    if (v.list == NULL)
        (void)snprintf(why, ACL_WHY_BYTES,
                       "%s is not an operator, and no list gives it admin here: "
                       "set COORD_TLS to %s folder",
                       principal, v.byzantine ? "an operator's" : "a member's");
    else
        (void)snprintf(why, ACL_WHY_BYTES, "%s has %s, this needs %s (list of %s)", principal,
                       acl_right_name(v.right), acl_right_name(needed), v.list->text);
}

bool acl_may_attach(const struct state *s, const char *principal, uint64_t session)
{
    const struct session *found = sessions_find(s, session);
    const char *owner = found == NULL ? "" : found->principal;
    return strcmp(owner, principal) == 0 || !who_is_certified_user(slice_of_string(owner));
}

uint64_t acl_view(const struct state *s, const char *principal, uint64_t session)
{
    struct slice name = slice_of_string(principal);
    const struct session *found = sessions_find(s, session);
    struct slice opener = found == NULL ? name : slice_of_string(found->principal);
    if (slice_equal(name, opener) || (who_is_operator(name) && who_is_operator(opener)))
        return 0;
    return who_is_operator(name) ? 1 : hash_bytes(0, name) | 2;
}
