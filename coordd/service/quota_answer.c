/* quota_answer.c - answers GetQuotas with the limits in the state and their present usage. */
#include <stdlib.h>
#include <string.h>

#include "coordd/service/access.h"
#include "coordd/service/inner.h"
#include "coordd/state/quota.h"
#include "libcoord/base/check.h"

struct row {
    Coord__V1__Quota message; /* must be first: the row is freed through this field's address */
    Coord__V1__QuotaLimit limits[QUOTA_KINDS], *pointers[QUOTA_KINDS];
};

void service_quota_usage(const struct service *sv, const struct quota *q, const char *principal,
                         uint64_t *ret)
{
    const struct transport_status *transport = sv->config->transport;
    uint64_t used[QUOTA_KINDS] = {
        [QUOTA_NODES] = q->used[QUOTA_NODES],
        [QUOTA_BYTES] = q->used[QUOTA_BYTES],
        [QUOTA_LISTS] = q->lists_count,
        [QUOTA_SESSIONS] = quota_usage_of(sv->state, principal, USAGE_SESSIONS),
        [QUOTA_WAITS] = quota_usage_of(sv->state, principal, USAGE_WAITS),
        [QUOTA_MEMORY] = quota_usage_of(sv->state, principal, USAGE_MEMORY),
    };

    if (transport != NULL && transport->connections_of != NULL && sv->link_host == NULL)
        used[QUOTA_CONNECTIONS] = transport->connections_of(transport->context, principal);
    meters_read(sv, principal, &used[QUOTA_WATCHES], &used[QUOTA_RATE]);
    memcpy(ret, used, sizeof used);
}

static void add(const struct service *sv, Coord__V1__QuotaListing *listing, const struct quota *q,
                const char *principal)
{
    struct row *row = check_calloc(1, sizeof *row);
    Coord__V1__Quota *m = &row->message;
    uint64_t used[QUOTA_KINDS];

    service_quota_usage(sv, q, principal, used);
    coord__v1__quota__init(m);
    *(q->scope == QUOTA_PATH ? &m->path : &m->who) = (char *)(uintptr_t)q->text;
    m->limits = row->pointers;
    for (uint32_t kind = 0; kind < QUOTA_KINDS; kind++) {
        Coord__V1__QuotaLimit *l = &row->limits[kind];

        if (quota_scope_of(kind) != q->scope)
            continue;
        coord__v1__quota_limit__init(l);
        l->kind = kind;
        l->limit = q->limits[kind];
        l->used = used[kind];
        m->limits[m->n_limits++] = l;
    }
    listing->quotas[listing->n_quotas++] = m;
}

static bool is_listed_for(const struct service *sv, const char *caller, const struct quota *q)
{
    if (q->scope == QUOTA_PATH)
        return acl_allows(sv->state, caller, q->name, ACL_READ);
    return acl_allows(sv->state, caller, slice_of_string("/"), ACL_NAMED_ADMIN);
}

/* Returns what is wrong with the request, or NULL. */
static const char *collect(const struct service *sv, const char *caller,
                           const Coord__V1__GetQuotas *asked, Coord__V1__QuotaListing *listing)
{
    struct slice path = slice_of_string(asked->path), who = slice_of_string(asked->who);
    const struct quota *q = NULL;
    const char *why = NULL;

    if (path.length > 0 && who.length > 0)
        return "quota: takes a path or who, not both";
    if (path.length > 0) {
        why = quota_check_name(QUOTA_PATH, path);
        while (why == NULL && (q = quota_along(sv->state, path, q)) != NULL)
            add(sv, listing, q, "");
    } else if (who.length > 0) {
        why = quota_check_name(QUOTA_WHO, who);
        q = why == NULL ? quota_of_principal(sv->state, who) : NULL;
        if (q != NULL)
            add(sv, listing, q, asked->who);
    } else {
        for (uint32_t scope = 0; scope < QUOTA_SCOPES; scope++)
            for (q = quota_first(sv->state, scope); q != NULL; q = quota_next(q))
                if (is_listed_for(sv, caller, q))
                    add(sv, listing, q, q->text);
    }
    return why;
}

void quota_answer(struct service *sv, struct client_stream *s, uint64_t seq,
                  const Coord__V1__GetQuotas *asked)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__QuotaListing listing = COORD__V1__QUOTA_LISTING__INIT;
    const char *why;

    listing.quotas = check_calloc((size_t)QUOTA_SCOPES * QUOTAS_MAX, sizeof(Coord__V1__Quota *));
    why = collect(sv, s->principal, asked, &listing);
    answer.revision = state_revision(sv->state);
    answer.body_case = COORD__V1__ANSWER__BODY_QUOTA;
    answer.quota = &listing;
    if (why != NULL)
        streams_answer_status(sv, s, seq, true, COORD__V1__STATUS__INVALID, why);
    else
        streams_answer_message(sv, s, seq, true, &answer);
    for (size_t i = 0; i < listing.n_quotas; i++)
        free(listing.quotas[i]);
    free(listing.quotas);
}
