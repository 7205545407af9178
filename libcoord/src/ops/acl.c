/* acl.c - sets and reads access lists. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static coord_error check_who(const char *who)
{
    if (who == NULL || who[0] == '\0' || !is_utf8(who))
        return fail(COORD_ERR_INVALID, "who: must be UTF-8 and not empty");
    return COORD_OK;
}

static coord_error set(struct call *c, coord_session *session, const char *path,
                       const coord_acl_entry *entries, size_t count, uint64_t if_revision,
                       int64_t deadline_ms)
{
    Coord__V1__AclEntry items[COORD_ACL_ENTRIES_MAX], *pointers[COORD_ACL_ENTRIES_MAX];
    Coord__V1__Acl m = COORD__V1__ACL__INIT;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e != COORD_OK)
        return e;
    if (entries == NULL && count > 0)
        return fail_null("entries");
    if (count > COORD_ACL_ENTRIES_MAX)
        return fail(COORD_ERR_TOO_LARGE, "entries: too many; the limit is %d entries per list",
                    COORD_ACL_ENTRIES_MAX);
    for (size_t i = 0; i < count; i++) {
        if (check_who(entries[i].who) != COORD_OK)
            return COORD_ERR_INVALID;
        if ((uint32_t)entries[i].right > COORD_RIGHT_ADMIN)
            return fail(COORD_ERR_INVALID, "right: is not a coord_right");
        coord__v1__acl_entry__init(&items[i]);
        items[i].who = unconst(entries[i].who);
        items[i].right = (Coord__V1__AclEntry__Right)entries[i].right;
        pointers[i] = &items[i];
    }
    m.path = c->path;
    m.entries = pointers;
    m.n_entries = count;
    m.only_if_none = if_revision == COORD_ACL_NO_LIST;
    m.revision = m.only_if_none ? 0 : if_revision;
    c->in_order = c->is_async;
    return call_write(c, WRITE_OF(SET_ACL, set_acl, &m), NULL);
}

coord_error coord_acl_set(coord_session *session, const char *path, const coord_acl_entry *entries,
                          size_t entries_count, uint64_t if_revision, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, set(&c, session, path, entries, entries_count, if_revision, deadline_ms));
}

coord_error coord_acl_set_async(coord_session *session, const char *path,
                                const coord_acl_entry *entries, size_t entries_count,
                                uint64_t if_revision, int64_t deadline_ms,
                                coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, set(c, session, path, entries, entries_count, if_revision, deadline_ms));
}

static void take_list(coord_acl *list, const Coord__V1__Acl *from)
{
    list->path = check_strdup(from->path);
    list->revision = from->revision;
    list->entries_count = from->n_entries;
    list->entries = check_calloc(from->n_entries, sizeof *list->entries);
    for (size_t i = 0; i < from->n_entries; i++)
        list->entries[i] = (coord_acl_entry){check_strdup(from->entries[i]->who),
                                             (coord_right)from->entries[i]->right};
}

static bool take_listing(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_ACL)
        return false;
    const Coord__V1__AclListing *from = answer->acl;
    coord_acl_listing *l = check_calloc(1, sizeof *l);
    l->count = from->n_lists;
    l->lists = check_calloc(l->count, sizeof *l->lists);
    for (size_t i = 0; i < l->count; i++)
        take_list(&l->lists[i], from->lists[i]);
    l->revision = answer->revision;
    l->who = check_strdup(from->who);
    l->right = (coord_right)from->right;
    l->is_operator = from->is_operator;
    l->by_list = from->by_list[0] == '\0' ? NULL : check_strdup(from->by_list);
    l->by_entry = from->by_entry[0] == '\0' ? NULL : check_strdup(from->by_entry);
    c->result.acls = l;
    return true;
}

static coord_error get(struct call *c, coord_session *session, const char *path, const char *who,
                       bool subtree, int64_t deadline_ms)
{
    Coord__V1__GetAcl m = COORD__V1__GET_ACL__INIT;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK && who != NULL) {
        e = check_who(who);
        m.who = unconst(who);
    }
    m.path = c->path;
    m.subtree = subtree;
    return e == COORD_OK ? call_read(c, READ_OF(ACL, acl, &m), take_listing) : e;
}

coord_error coord_acl_get(coord_session *session, const char *path, const char *who,
                          int64_t deadline_ms, coord_acl_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.acls = ret_listing)};
    return call_run(&c, get(&c, session, path, who, false, deadline_ms));
}

coord_error coord_acl_get_async(coord_session *session, const char *path, const char *who,
                                int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, get(c, session, path, who, false, deadline_ms));
}

coord_error coord_acls(coord_session *session, const char *path, int64_t deadline_ms,
                       coord_acl_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.acls = ret_listing)};
    return call_run(&c, get(&c, session, path, NULL, true, deadline_ms));
}

coord_error coord_acls_async(coord_session *session, const char *path, int64_t deadline_ms,
                             coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, get(c, session, path, NULL, true, deadline_ms));
}

void coord_acl_listing_free(coord_acl_listing *listing)
{
    if (listing == NULL)
        return;
    for (coord_acl *list = listing->lists; list < listing->lists + listing->count; list++) {
        for (size_t i = 0; i < list->entries_count; i++)
            free(unconst(list->entries[i].who));
        free(list->entries);
        free(list->path);
    }
    free(listing->lists);
    free(listing->who);
    free(listing->by_list);
    free(listing->by_entry);
    free(listing);
}
