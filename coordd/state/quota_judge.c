/* quota_judge.c - refuses commands that would exceed a quota or a share. See quota.h.
 *
 * The messages are stored with a session's answers, so they must never change. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/state/command.h"
#include "coordd/state/path.h"
#include "coordd/state/quota.h"
#include "coordd/state/session.h"
#include "coordd/state/who.h"
#include "libcoord/base/tally.h"

enum {
    WHY_BYTES = LIMIT_PATH_BYTES + 160,
    /* This fraction (1/16) of the lists and quotas is reserved for the admins of the root. That is
     * needed because the admin of a subtree can split it, and so get several shares. */
    ROOT_RESERVE_PART = 16,
};

static enum err refuse(struct step *step, const char *why)
{
    return step_refuse(step, ERR_QUOTA, step_keep_text(step, slice_of_string(why)));
}

static enum err check_limit(struct step *step, const struct quota *q, enum quota_kind kind,
                            uint64_t used, uint64_t more)
{
    char why[WHY_BYTES];
    if (q == NULL || more == 0 || used + more <= q->limits[kind])
        return ERR_OK;
    (void)snprintf(why, sizeof why,
                   "the quota of %s is %s=%" PRIu64 " (%" PRIu64 " used, this needs %" PRIu64
                   " more)",
                   q->text, quota_kind_name(kind), q->limits[kind], used, more);
    return refuse(step, why);
}

/* ---- shares ---- */

/* A limited resource of the whole cell, and the amount that a command would add. */
struct pool {
    const char *unit;
    uint64_t total, most, more;
};

static int64_t free_after(struct pool p)
{
    return (int64_t)p.most - (int64_t)(p.total + p.more);
}

static enum err refuse_share(struct step *step, const char *holder, uint64_t own, struct pool p)
{
    char why[WHY_BYTES];
    (void)snprintf(why, sizeof why,
                   "%s has used up its share: it has %" PRIu64 " of the cell's %" PRIu64
                   " %s, and the rest is kept for others",
                   holder, own, p.most, p.unit);
    return refuse(step, why);
}

bool quota_needs_level(const Coord__V1__Command *c)
{
    return c->op_case == COORD__V1__COMMAND__OP_OPEN_SESSION ||
           c->op_case == COORD__V1__COMMAND__OP_KEEP ||
           c->op_case == COORD__V1__COMMAND__OP_SET_ACL ||
           c->op_case == COORD__V1__COMMAND__OP_SET_QUOTA;
}

bool quota_has_share(const struct state *s, const char *principal)
{
    struct slice name = slice_of_string(principal);
    return !who_is_operator(name) && (who_is_known(name) || has_acls(s));
}

static bool shares_apply(const struct step *step)
{
    return step->command->level >= QUOTA_SHARES_LEVEL &&
           quota_has_share(step->state, step->command->principal);
}

static enum err judge_own_share(struct step *step, enum usage usage, struct pool p)
{
    const char *principal = step->command->principal;
    uint64_t own = quota_usage_of(step->state, principal, usage);
    if (!shares_apply(step) || share_allows(own, free_after(p)))
        return ERR_OK;
    return refuse_share(step, principal, own, p);
}

/* Lists and quotas have no owner, so the share belongs to the largest subtree around `path` that
 * the principal administers. `count` walks that subtree, so it is called only after about three
 * quarters of the pool are used. */
static enum err judge_subtree_share(struct step *step, struct slice path, struct pool p,
                                    uint64_t (*count)(const struct state *, struct slice))
{
    if (!shares_apply(step) || share_allows(p.total, free_after(p)))
        return ERR_OK;
    const struct acl *top = acl_top_of_admin(step->state, step->command->principal, path);
    if (top == NULL || path_is_root(top->path))
        return ERR_OK;
    uint64_t own = count(step->state, top->path);
    if (share_allows(own, free_after(p)) && free_after(p) >= (int64_t)(p.most / ROOT_RESERVE_PART))
        return ERR_OK;
    return refuse_share(step, top->text, own, p);
}

/* ---- subtrees ---- */

/* Returns how many of the `nodes` new nodes lie in the quota's subtree. Missing ancestors above the
 * quota's path do not. */
static uint64_t nodes_within(const struct quota *q, const char *path, uint64_t nodes)
{
    uint64_t levels = 1;
    for (const char *c = path + q->name.length; *c != '\0'; c++)
        levels += *c == '/';
    return nodes < levels ? nodes : levels;
}

enum err quota_judge(struct step *step, const char *path, uint64_t nodes, int64_t bytes)
{
    return quota_judge_each(step, path, nodes, bytes, 0);
}

enum err quota_judge_each(struct step *step, const char *path, uint64_t nodes, int64_t bytes,
                          uint64_t node_bytes)
{
    const struct quota *q = NULL;
    enum err e = ERR_OK;
    while (e == ERR_OK && (q = quota_along(step->state, slice_of_string(path), q)) != NULL) {
        uint64_t within = nodes_within(q, path, nodes);
        int64_t more = bytes + (int64_t)(within * node_bytes);
        e = check_limit(step, q, QUOTA_NODES, q->used[QUOTA_NODES], within);
        if (e == ERR_OK && more > 0)
            e = check_limit(step, q, QUOTA_BYTES, q->used[QUOTA_BYTES], (uint64_t)more);
    }
    return e;
}

enum err quota_judge_list(struct step *step, struct slice path, bool is_new, uint64_t more_bytes)
{
    const struct state *s = step->state;
    for (const struct quota *q = NULL; is_new && (q = quota_along(s, path, q)) != NULL;) {
        if (check_limit(step, q, QUOTA_LISTS, q->lists_count, 1) != ERR_OK)
            return ERR_QUOTA;
    }
    struct pool p = {"bytes for access lists", s->acls.bytes, ACL_BYTES_MAX, more_bytes};
    return judge_subtree_share(step, path, p, acl_bytes_within);
}

enum err quota_judge_path_quota(struct step *step, struct slice path)
{
    struct pool p = {"quotas on paths", step->state->quotas.of[QUOTA_PATH].count, QUOTAS_MAX, 1};
    return judge_subtree_share(step, path, p, quotas_within);
}

/* ---- principals ---- */

enum err quota_judge_session(struct step *step)
{
    const struct state *s = step->state;
    const char *principal = step->command->principal;
    if (check_limit(step, quota_of_principal(s, slice_of_string(principal)), QUOTA_SESSIONS,
                    quota_usage_of(s, principal, USAGE_SESSIONS), 1) != ERR_OK)
        return ERR_QUOTA;
    return judge_own_share(step, USAGE_SESSIONS,
                           (struct pool){"sessions", s->sessions.count, s->limits.sessions, 1});
}

enum err quota_judge_keep(struct step *step)
{
    struct pool p = {"kept locks", state_keeps_count(step->state), KEEPS_MAX, 1};
    return quota_judge_session(step) != ERR_OK ? ERR_QUOTA : judge_own_share(step, USAGE_KEEPS, p);
}

enum err quota_judge_wait(struct step *step)
{
    const struct tally *owner = step->session->tally;
    return check_limit(step, quota_of_principal(step->state, slice_of_string(owner->name)),
                       QUOTA_WAITS, owner->counts[USAGE_WAITS], 1);
}
