/* quota.c - sets and removes quotas. See coordd/state/quota.h. */
#include <string.h>

#include "coordd/state/commands/family.h"
#include "coordd/state/quota.h"
#include "coordd/state/who.h"

static enum quota_scope scope_of(const Coord__V1__Quota *c)
{
    return c->who[0] == '\0' ? QUOTA_PATH : QUOTA_WHO;
}

static struct slice name_of(const Coord__V1__Quota *c)
{
    return slice_of_string(scope_of(c) == QUOTA_PATH ? c->path : c->who);
}

static const char *error_of(const Coord__V1__Quota *c)
{
    uint32_t named = 0;
    if ((c->path[0] == '\0') == (c->who[0] == '\0'))
        return "quota: needs either a path or who";
    if (who_is_member(name_of(c)) || strcmp(c->who, "member:*") == 0)
        return "who: quotas do not apply to operators";
    for (size_t i = 0; i < c->n_limits; i++) {
        const Coord__V1__QuotaLimit *l = c->limits[i];
        const char *why = quota_check_limit(scope_of(c), l->kind, l->limit);
        if (why != NULL)
            return why;
        if (l->base.n_unknown_fields > 0)
            return "limits: has an unknown field";
        if ((named >> l->kind & 1) != 0)
            return "limits: a kind is given twice";
        named |= 1u << l->kind;
    }
    return named == 0 ? "limits: none is given" : quota_check_name(scope_of(c), name_of(c));
}

static enum err quota_check_command(const Coord__V1__Quota *c, const char **ret_why)
{
    const char *why = error_of(c);
    if (why == NULL)
        return ERR_OK;
    *ret_why = why;
    return ERR_INVALID;
}

/* Setting a quota changes no node, so it takes no revision. */
static enum err command_set_quota(struct step *step, const Coord__V1__Quota *c)
{
    struct state *s = step->state;
    struct quota *q = quota_find(s, scope_of(c), name_of(c));
    uint64_t limits[QUOTA_KINDS];
    for (int kind = 0; kind < QUOTA_KINDS; kind++)
        limits[kind] = q == NULL ? QUOTA_NONE : q->limits[kind];
    for (size_t i = 0; i < c->n_limits; i++)
        limits[c->limits[i]->kind] = c->limits[i]->limit;

    if (q == NULL) {
        _Static_assert(QUOTAS_MAX == 2048, "named in the message");
        if (!quota_has_limit(limits))
            return step_refuse(step, ERR_NO_NODE, "quota: no such quota");
        if (s->quotas.of[scope_of(c)].count == QUOTAS_MAX)
            return step_refuse(step, ERR_QUOTA,
                               "the limit is 2048 quotas on paths and 2048 on principals");
        if (scope_of(c) == QUOTA_PATH && quota_judge_path_quota(step, name_of(c)) != ERR_OK)
            return ERR_QUOTA;
        q = quota_add(s, scope_of(c), name_of(c));
    }
    if (quota_has_limit(limits)) {
        memcpy(q->limits, limits, sizeof limits);
        ledger_touch(&s->ledger, &q->record);
    } else {
        ledger_remove(s, &q->record);
        quota_free(s, q);
    }
    step_audit_admin(step, NULL);
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_quota(const Coord__V1__Quota *c, const struct checking *k)
{
    return quota_check_command(c, &k->refusal->why);
}

/* ---- rights ---- */

static enum err may_set_quota(struct step *step, const Coord__V1__Quota *c)
{
    return need(step, c->path[0] == '\0' ? "/" : c->path, ACL_NAMED_ADMIN);
}

COMMAND(set_quota, Quota, check_quota, may_set_quota, touch_nothing, weigh_nothing,
        command_set_quota, 3, SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_ADMIN, NOT_STAMPED);
