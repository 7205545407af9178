/* history.c - sets the limits of the history, and blanks its values. See past/versions.h. */
#include "coordd/state/acl.h"
#include "coordd/state/commands/family.h"
#include "coordd/state/past/trails.h"
#include "coordd/state/path.h"

/* One Forget stops at this weight of blanked entries, or after looking at so many entries. */
enum { FORGET_BYTES_MAX = 2 * VERSIONS_TRIM_BYTES, FORGET_LOOKS_MAX = 64 * 1024 };

static bool sets_days(const Coord__V1__SetHistory *c)
{
    return c->new_days_case == COORD__V1__SET_HISTORY__NEW_DAYS_DAYS;
}

static bool sets_bytes(const Coord__V1__SetHistory *c)
{
    return c->new_bytes_case == COORD__V1__SET_HISTORY__NEW_BYTES_BYTES;
}

static enum err command_set_history(struct step *step, const Coord__V1__SetHistory *c)
{
    struct state *s = step->state;
    versions_start(s, VERSIONS_BUDGET_BYTES);
    versions_set_limits(s, sets_days(c) ? c->days : s->versions.days,
                        sets_bytes(c) ? c->bytes : s->versions.budget);
    step_audit_admin(step, NULL);
    return ERR_OK;
}

/* Earlier access lists stay, because they decide who may read the other entries. */
static bool has_value_to_blank(const struct version *v)
{
    return v->value_length > 0 && v->facts.kind != VERSION_LIST &&
           (v->facts.flags & VERSION_BLANKED) == 0;
}

static bool covers(const Coord__V1__Forget *c, struct slice path)
{
    struct slice top = slice_of_string(c->path);
    return c->subtree ? path_within(path, top) : slice_equal(path, top);
}

/* Blanks values from the cursor on. Returns the trail at which to go on, or NULL. */
static const struct trail *blank_some(struct state *s, const Coord__V1__Forget *c)
{
    uint64_t bytes = 0, looks = 0;
    struct slice first = slice_of_string(c->cursor[0] != '\0' ? c->cursor : c->path);
    for (const struct trail *t = trails_at_least(&s->versions, first);
         t != NULL && covers(c, trail_path(t)); t = trails_next(t)) {
        if (looks >= FORGET_LOOKS_MAX)
            return t;
        for (struct version *v = t->branch.oldest; v != NULL; v = v->newer, looks++) {
            if (!has_value_to_blank(v))
                continue;
            if (bytes >= FORGET_BYTES_MAX)
                return t;
            bytes += version_weight(v);
            version_blank(s, v);
        }
    }
    return NULL;
}

static enum err command_forget(struct step *step, const Coord__V1__Forget *c)
{
    struct state *s = step->state;
    const struct trail *next = blank_some(s, c);
    if (next != NULL) {
        Coord__V1__Forgetting *rest = arena_take(&s->arena, sizeof *rest);
        coord__v1__forgetting__init(rest);
        rest->cursor = (char *)step_keep_text(step, trail_path(next));
        step->answer.body_case = COORD__V1__ANSWER__BODY_FORGETTING;
        step->answer.forgetting = rest;
    }
    if (c->cursor[0] == '\0')
        versions_forgetting(s, slice_of_string(c->path), c->subtree);
    step_audit_admin(step, NULL);
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_set_history(const Coord__V1__SetHistory *c, const struct checking *k)
{
    _Static_assert(VERSIONS_DAYS_MAX == 3650 && VERSIONS_BUDGET_BYTES_MAX == 1 << 30,
                   "named in the messages");
    if (sets_days(c) && c->days > VERSIONS_DAYS_MAX)
        return no(k, ERR_INVALID, "days: the limit is 3650");
    if (sets_bytes(c) && c->bytes > VERSIONS_BUDGET_BYTES_MAX)
        return no(k, ERR_INVALID, "bytes: the limit is 1 GiB");
    return ERR_OK;
}

static enum err check_forget(const Coord__V1__Forget *c, const struct checking *k)
{
    enum err e = check_path(c->path, k);
    if (e == ERR_OK && c->cursor[0] != '\0' &&
        (check_path(c->cursor, k) != ERR_OK || !covers(c, slice_of_string(c->cursor))))
        return no(k, ERR_INVALID, "cursor: is not from an answer to this request");
    return e;
}

/* ---- rights ---- */

static enum err may_set_history(struct step *step, const Coord__V1__SetHistory *c)
{
    (void)c;
    return need(step, "/", ACL_NAMED_ADMIN);
}

static enum err may_forget(struct step *step, const Coord__V1__Forget *c)
{
    enum err e = need(step, c->path, ACL_WRITE);
    const struct acl *list = NULL;
    while (e == ERR_OK && c->subtree &&
           (list = acl_within(step->state, slice_of_string(c->path), list)) != NULL)
        e = need_at(step, list->path, ACL_WRITE);
    return e;
}

/* ---- weights ---- */

static uint64_t weigh_forget(const struct weighing *w, const Coord__V1__Forget *c)
{
    (void)w;
    (void)c;
    return FORGET_BYTES_MAX / VERSIONS_ENTRY_BYTES;
}

COMMAND(set_history, SetHistory, check_set_history, may_set_history, touch_nothing, weigh_nothing,
        command_set_history, VERSIONS_LEVEL, SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED,
        QUEUE_NORMAL, ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_ADMIN, NOT_STAMPED);

COMMAND(forget, Forget, check_forget, may_forget, touch_nothing, weigh_forget, command_forget,
        VERSIONS_LEVEL, SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL, ENDS_NOTHING,
        RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
