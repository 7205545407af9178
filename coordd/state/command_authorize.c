/* command_authorize.c - the right that each command needs: the column `authorize` of
 * command_table.h. No node is looked up here, so a denial does not tell whether one exists. */
#include <string.h>

#include "coordd/state/command.h"
#include "coordd/state/command_table.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"
#include "coordd/state/who.h"

static enum err need_at(struct step *step, struct slice path, enum acl_right needed)
{
    char why[ACL_WHY_BYTES];
    struct acl_verdict v = acl_judge(step->state, step->command->principal, path);
    if (v.right >= needed)
        return ERR_OK;
    acl_explain(v, step->command->principal, needed, why);
    step_audit_denied(step, path, v.list == NULL ? slice_of_string("") : v.list->path);
    return step_refuse(step, ERR_PERMISSION, step_keep_text(step, slice_of_string(why)));
}

static enum err need(struct step *step, const char *path, enum acl_right needed)
{
    return need_at(step, slice_of_string(path), needed);
}

/* A sequential name never has a list of its own, so its parent decides. */
static enum err may_create(struct step *step, const Coord__V1__Create *c)
{
    struct slice path = slice_of_string(c->path);
    return need_at(step, c->sequential && !path_is_root(path) ? path_parent(path) : path,
                   c->ephemeral || c->content.len > 0 ? ACL_WRITE : ACL_LOCK);
}

static enum err may_put(struct step *step, const Coord__V1__Put *c)
{
    return need(step, c->path, ACL_WRITE);
}

static enum err may_delete(struct step *step, const Coord__V1__Delete *c)
{
    return need(step, c->path, ACL_WRITE);
}

static enum err may_change(struct step *step, const Coord__V1__Change *c)
{
    if (c->op_case == COORD__V1__CHANGE__OP_CREATE)
        return may_create(step, c->create);
    return c->op_case == COORD__V1__CHANGE__OP_PUT ? may_put(step, c->put)
                                                   : may_delete(step, c->delete_);
}

static enum err may_transact(struct step *step, const Coord__V1__Transaction *t)
{
    enum err e = ERR_OK;
    uint32_t part = 0;
    for (size_t i = 0; i < t->n_checks && e == ERR_OK; i++, part++) {
        if (command_check_asks_of_node(t->checks[i]))
            e = need(step, t->checks[i]->path, ACL_READ);
    }
    for (size_t i = 0; i < t->n_changes && e == ERR_OK; i++, part++)
        e = may_change(step, t->changes[i]);
    if (e != ERR_OK)
        command_transaction_failed(step, part);
    return e;
}

static enum err may_acquire(struct step *step, const Coord__V1__Acquire *c)
{
    bool writes = c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    return need(step, c->path, writes ? ACL_WRITE : ACL_LOCK);
}

static enum err may_keep(struct step *step, const Coord__V1__Keep *c)
{
    return need(step, c->path, ACL_LOCK);
}

/* A sequencer is no secret: readers see it, and others can guess it. */
static enum err may_release_kept(struct step *step, const Coord__V1__ReleaseKept *c)
{
    return need(step, c->path, ACL_LOCK);
}

static enum err may_force(struct step *step, const Coord__V1__ForceUnlock *c)
{
    return need(step, c->path, ACL_ADMIN);
}

/* Anonymous clients share a name, but not their sessions. */
static enum err may_kill(struct step *step, const Coord__V1__KillSession *c)
{
    const struct session *target = sessions_find(step->state, c->session);
    const char *principal = step->command->principal;
    bool own =
        target != NULL && (target == step->session || (who_is_known(slice_of_string(principal)) &&
                                                       strcmp(target->principal, principal) == 0));
    return own ? ERR_OK : need(step, "/", ACL_NAMED_ADMIN);
}

static enum err may_set_acl(struct step *step, const Coord__V1__Acl *c)
{
    return need(step, c->path, ACL_NAMED_ADMIN);
}

static enum err may_set_quota(struct step *step, const Coord__V1__Quota *c)
{
    return need(step, c->path[0] == '\0' ? "/" : c->path, ACL_NAMED_ADMIN);
}

static enum err may_always(struct step *step, const void *c)
{
    (void)step;
    (void)c;
    return ERR_OK;
}

enum err command_authorize(struct step *step)
{
    switch (step->command->op_case) {
#define ROW(op, field, check, apply, write_set, authorize, ...) \
    case COORD__V1__COMMAND__OP_##op:                           \
        return authorize(step, step->command->field);
        COMMAND_TABLE(ROW)
#undef ROW
    default:
        return step_refuse(step, ERR_UNSUPPORTED, "op: unknown");
    }
}
