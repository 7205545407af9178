/* acl.c - sets and removes access lists. See coordd/state/acl.h. */
#include "coordd/state/commands/family.h"
#include "coordd/state/path.h"

static struct acl_entry entry_of(const Coord__V1__AclEntry *m)
{
    return (struct acl_entry){slice_of_string(m->who), (enum acl_right)m->right};
}

static enum err acl_check_command(const Coord__V1__Acl *c, const char **ret_why)
{
    struct acl_entry entries[ACL_ENTRIES_MAX];
    if (c->n_entries > ACL_ENTRIES_MAX) {
        _Static_assert(ACL_ENTRIES_MAX == 256, "named in the message");
        *ret_why = "entries: too many; the limit is 256 entries per list";
        return ERR_TOO_LARGE;
    }
    for (uint32_t i = 0; i < c->n_entries; i++) {
        if (c->entries[i]->base.n_unknown_fields > 0) {
            *ret_why = "entries: has an unknown field";
            return ERR_UNSUPPORTED;
        }
        entries[i] = entry_of(c->entries[i]);
        const char *why = acl_check_entry(entries, i);
        if (why != NULL) {
            *ret_why = why;
            return ERR_INVALID;
        }
    }
    return path_check(slice_of_string(c->path), &limits_hard, ret_why);
}

static bool has_entries(const struct acl *list, const struct acl_entry *entries, uint32_t count)
{
    bool same = list->entries_count == count;
    for (uint32_t i = 0; same && i < count; i++)
        same = list->entries[i].right == entries[i].right &&
               slice_equal(list->entries[i].who, entries[i].who);
    return same;
}

static enum err command_set_acl(struct step *step, const Coord__V1__Acl *c)
{
    struct state *s = step->state;
    struct slice path = slice_of_string(c->path);
    struct acl *old = acl_find(s, path);
    uint32_t count = (uint32_t)c->n_entries;
    struct acl_entry *entries = arena_take(&s->arena, count * sizeof *entries);
    for (uint32_t i = 0; i < count; i++)
        entries[i] = entry_of(c->entries[i]);

    if (!has_acls(s) && command_authorize(step) != ERR_OK)
        return ERR_PERMISSION;
    if ((c->revision != 0 && (old == NULL || old->revision != c->revision)) ||
        (c->only_if_none && old != NULL))
        return step_refuse(step, ERR_BAD_GENERATION, "revision: the access list has changed");
    if (old == NULL && count == 0)
        return step_refuse(step, ERR_NO_NODE, "path: has no access list of its own");
    if (old != NULL && has_entries(old, entries, count))
        return ERR_OK; /* unchanged, so no watch is disturbed */
    size_t freed = old == NULL ? 0 : acl_bytes(path, old->entries, old->entries_count);
    size_t bytes = acl_bytes(path, entries, count);
    _Static_assert(ACL_BYTES_MAX == 2 << 20, "named in the message");
    if (s->acls.bytes - freed + bytes > ACL_BYTES_MAX)
        return step_refuse(step, ERR_QUOTA, "the limit is 2 MiB for all access lists together");
    if (bytes > freed && quota_judge_list(step, path, old == NULL, bytes - freed) != ERR_OK)
        return ERR_QUOTA;

    uint64_t revision = step_revision(step);
    versions_listing(s, path, old);
    if (count > 0) {
        ledger_touch(&s->ledger, &acl_put(s, path, entries, count, revision)->record);
    } else {
        ledger_remove(s, &old->record);
        acl_free(s, old);
    }
    step_event(step, STATE_EVENT_ACL, path, NULL);
    step_audit_admin(step, NULL);
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_acl(const Coord__V1__Acl *c, const struct checking *k)
{
    return acl_check_command(c, &k->refusal->why);
}

/* ---- rights ---- */

static enum err may_set_acl(struct step *step, const Coord__V1__Acl *c)
{
    return need(step, c->path, ACL_NAMED_ADMIN);
}

/* ---- write sets ---- */

/* An access list also affects every path below its own. The write set is incomplete, because only
 * the caller knows which of those paths are cached. */
static void touch_acl(struct touching *t, const Coord__V1__Acl *c)
{
    t->complete = false;
    touch(t, slice_of_string(c->path), true);
}

COMMAND(set_acl, Acl, check_acl, may_set_acl, touch_acl, weigh_nothing, command_set_acl, 3,
        SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL, ENDS_NOTHING, RATE_COUNTED,
        AUDITED_AS_ADMIN, NOT_STAMPED);
