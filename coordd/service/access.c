/* access.c - see access.h. */
#include "coordd/service/access.h"

#include <stdio.h>
#include <string.h>

#include "coordd/service/audit.h"
#include "coordd/service/root_list.h"
#include "coordd/state/path.h"
#include "coordd/state/who.h"

static bool is_path(const char *path)
{
    const char *why;

    return path_check(slice_of_string(path), &limits_of_trees, &why) == ERR_OK;
}

bool access_denies(struct service *sv, struct client_stream *s, uint64_t seq, const char *op,
                   const char *path, enum acl_right needed)
{
    char why[ACL_WHY_BYTES];
    struct acl_verdict v;

    if (root_list_keeps_out(sv, s->principal) && !who_is_operator(slice_of_string(s->principal))) {
        streams_answer_status(sv, s, seq, true, COORD__V1__STATUS__UNAVAILABLE, ROOT_LIST_WAITS);
        return true;
    }
    if (!acl_any(sv->state) || !is_path(path))
        return false;
    v = acl_judge(sv->state, s->principal, slice_of_string(path));
    if (v.right >= needed)
        return false;
    acl_explain(v, s->principal, needed, why);
    audit_denied(sv, s->principal, op, path, v.list == NULL ? "" : v.list->text);
    streams_answer_status(sv, s, seq, true, COORD__V1__STATUS__PERMISSION, why);
    return true;
}

/* The listing of a subtree is denied only if no part of it is readable. */
static bool denies_subtree(struct service *sv, struct client_stream *s, uint64_t seq,
                           const char *op, const char *top)
{
    return is_path(top) && !acl_reads_within(sv->state, s->principal, slice_of_string(top)) &&
           access_denies(sv, s, seq, op, top, ACL_READ);
}

/* Returns true if a GetAcl request is denied. A principal that names itself in `who` may learn its
 * right at any path. */
static bool denies_acl(struct service *sv, struct client_stream *s, uint64_t seq,
                       const Coord__V1__GetAcl *asked)
{
    if (asked->subtree)
        return denies_subtree(sv, s, seq, "acl", asked->path);
    return strcmp(asked->who, s->principal) != 0 &&
           access_denies(sv, s, seq, "acl", asked->path, ACL_READ);
}

static bool denies_quota(struct service *sv, struct client_stream *s, uint64_t seq,
                         const Coord__V1__GetQuotas *asked)
{
    if (asked->path[0] != '\0')
        return access_denies(sv, s, seq, "quota", asked->path, ACL_READ);
    return asked->who[0] != '\0' && strcmp(asked->who, s->principal) != 0 &&
           access_denies(sv, s, seq, "quota", "/", ACL_NAMED_ADMIN);
}

bool access_denies_read(struct service *sv, struct client_stream *s, uint64_t seq,
                        const Coord__V1__Read *read)
{
    switch (read->op_case) {
    case COORD__V1__READ__OP_GET:
        return access_denies(sv, s, seq, "get", read->get->path, ACL_READ);
    case COORD__V1__READ__OP_STAT:
        return access_denies(sv, s, seq, "stat", read->stat->path, ACL_READ);
    case COORD__V1__READ__OP_LIST:
        return access_denies(sv, s, seq, "list", read->list->path, ACL_READ);
    case COORD__V1__READ__OP_HISTORY:
        return access_denies(sv, s, seq, "history", read->history->path, ACL_READ);
    case COORD__V1__READ__OP_CHANGES:
        return read->changes->subtree
                   ? denies_subtree(sv, s, seq, "changes", read->changes->path)
                   : access_denies(sv, s, seq, "changes", read->changes->path, ACL_READ);
    case COORD__V1__READ__OP_PAST:
        return access_denies(sv, s, seq, "past", read->past->path, ACL_READ);
    case COORD__V1__READ__OP_LOCKS:
        return denies_subtree(sv, s, seq, "locks", read->locks->path);
    case COORD__V1__READ__OP_ACL:
        return denies_acl(sv, s, seq, read->acl);
    case COORD__V1__READ__OP_QUOTA:
        return denies_quota(sv, s, seq, read->quota);
    case COORD__V1__READ__OP_CHECK:
    case COORD__V1__READ__OP_HISTORY_LIMITS:
    case COORD__V1__READ__OP_SESSIONS:
        return false;
    default: /* a kind of read without its own rule needs an admin */
        return access_denies(sv, s, seq, "read", "/", ACL_NAMED_ADMIN);
    }
}

bool access_denies_session(struct service *sv, struct client_stream *s, uint64_t session)
{
    char why[PRINCIPAL_BYTES_MAX + 80];

    if (acl_may_attach(sv->state, s->principal, session))
        return false;
    (void)snprintf(why, sizeof why, "%s cannot attach a session that another user opened",
                   s->principal);
    audit_denied(sv, s->principal, "attach", "", "");
    requests_refuse_session(sv, s, ERR_PERMISSION, why);
    return true;
}

bool access_shows_principal(const struct service *sv, const char *principal, const char *other)
{
    return !acl_any(sv->state) || strcmp(principal, other) == 0 ||
           acl_allows(sv->state, principal, slice_of_string("/"), ACL_NAMED_ADMIN);
}
