/* command_quota.c - sets quotas, and refuses commands that would exceed them. See quota.h. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/state/command.h"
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

static const char *flaw_of(const Coord__V1__Quota *c)
{
    uint32_t named = 0;
    if ((c->path[0] == '\0') == (c->who[0] == '\0'))
        return "quota: needs either a path or who";
    if (who_is_operator(name_of(c)) || strcmp(c->who, "member:*") == 0)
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

enum err quota_check_command(const Coord__V1__Quota *c, const char **ret_why)
{
    const char *why = flaw_of(c);
    if (why == NULL)
        return ERR_OK;
    *ret_why = why;
    return ERR_INVALID;
}

/* No node changes, so the revision stays. */
enum err command_set_quota(struct step *step, const Coord__V1__Quota *c)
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

static enum err judge(struct step *step, const struct quota *q, enum quota_kind kind, uint64_t used,
                      uint64_t more)
{
    char why[STATE_PATH_BYTES_HARD + 160];
    if (more == 0 || used + more <= q->limits[kind])
        return ERR_OK;
    (void)snprintf(why, sizeof why,
                   "the quota of %s is %s=%" PRIu64 " (%" PRIu64 " used, this needs %" PRIu64
                   " more)",
                   q->text, quota_kind_name(kind), q->limits[kind], used, more);
    return step_refuse(step, ERR_QUOTA, step_keep_text(step, slice_of_string(why)));
}

/* Missing parents above the quota's path are not part of its subtree. */
static uint64_t nodes_within(const struct quota *q, const char *path, uint64_t nodes)
{
    uint64_t levels = 1;
    for (const char *c = path + q->name.length; *c != '\0'; c++)
        levels += *c == '/';
    return nodes < levels ? nodes : levels;
}

enum err quota_judge(struct step *step, const char *path, uint64_t nodes, int64_t bytes)
{
    const struct quota *q = NULL;
    enum err e = ERR_OK;
    while (e == ERR_OK && (q = quota_along(step->state, slice_of_string(path), q)) != NULL) {
        e = judge(step, q, QUOTA_NODES, q->used[QUOTA_NODES], nodes_within(q, path, nodes));
        if (e == ERR_OK && bytes > 0)
            e = judge(step, q, QUOTA_BYTES, q->used[QUOTA_BYTES], (uint64_t)bytes);
    }
    return e;
}

enum err quota_judge_session(struct step *step)
{
    const char *principal = step->command->principal;
    const struct quota *q = quota_of_principal(step->state, slice_of_string(principal));
    if (q == NULL)
        return ERR_OK;
    return judge(step, q, QUOTA_SESSIONS, quota_sessions_of(step->state, principal), 1);
}
