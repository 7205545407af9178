/* quota.c - sets and lists quotas. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

enum { LIMITS_MAX = COORD_QUOTA_LISTS + 1 };

/* Sets the request's field for the argument that is given. */
static coord_error take_subject(struct call *c, const char *path, const char *who, char **ret_path,
                                char **ret_who)
{
    if (path != NULL && who != NULL)
        return fail(COORD_ERR_INVALID, "who: must be NULL if a path is given");
    if (who != NULL && (who[0] == '\0' || !is_utf8(who)))
        return fail(COORD_ERR_INVALID, "who: must be UTF-8 and not empty");
    if (who != NULL)
        *ret_who = unconst(who);
    coord_error e = path == NULL ? COORD_OK : path_take(c->client, "path", path, &c->path);
    if (c->path != NULL)
        *ret_path = c->path;
    return e;
}

static coord_error set(struct call *c, coord_session *session, const char *path, const char *who,
                       const coord_quota_limit *limits, size_t count, int64_t deadline_ms)
{
    Coord__V1__QuotaLimit items[LIMITS_MAX], *pointers[LIMITS_MAX];
    Coord__V1__Quota m = COORD__V1__QUOTA__INIT;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = take_subject(c, path, who, &m.path, &m.who);
    if (e != COORD_OK)
        return e;
    if (limits == NULL)
        return fail_null("limits");
    if (count == 0 || count > LIMITS_MAX)
        return fail(COORD_ERR_INVALID, "limits_count: must be 1 to %d", LIMITS_MAX);
    for (size_t i = 0; i < count; i++) {
        coord__v1__quota_limit__init(&items[i]);
        items[i].kind = (Coord__V1__QuotaLimit__Kind)limits[i].kind;
        items[i].limit = limits[i].limit;
        pointers[i] = &items[i];
    }
    m.limits = pointers;
    m.n_limits = count;
    c->in_order = c->is_async;
    return call_write(c, WRITE_OF(SET_QUOTA, set_quota, &m), NULL);
}

coord_error coord_quota_set(coord_session *session, const char *path, const char *who,
                            const coord_quota_limit *limits, size_t limits_count,
                            int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, set(&c, session, path, who, limits, limits_count, deadline_ms));
}

coord_error coord_quota_set_async(coord_session *session, const char *path, const char *who,
                                  const coord_quota_limit *limits, size_t limits_count,
                                  int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, set(c, session, path, who, limits, limits_count, deadline_ms));
}

/* Copies a quota. Programs may index tables by the kinds in `limits`, so newer kinds are
 * stored after `limits_count`, up to an entry of the kind LIMITS_MAX. Unknown kinds are left
 * out. */
static void take_quota(coord_quota *q, const Coord__V1__Quota *from)
{
    size_t count = 0;
    if (from->who[0] != '\0')
        q->who = check_strdup(from->who);
    else
        q->path = check_strdup(from->path);
    q->limits = check_calloc(from->n_limits + 1, sizeof *q->limits);
    for (uint32_t kind = 0; kind < LIMITS_MAX; kind++) {
        for (size_t i = 0; i < from->n_limits; i++) {
            const Coord__V1__QuotaLimit *l = from->limits[i];
            if ((uint32_t)l->kind == kind)
                q->limits[count++] = (coord_quota_limit){(coord_quota_kind)kind, l->limit, l->used};
        }
        if (kind == COORD_QUOTA_RATE)
            q->limits_count = count;
    }
    q->limits[count].kind = (coord_quota_kind)LIMITS_MAX;
}

const coord_quota_limit *coord_quota_limit_of(const coord_quota *quota, coord_quota_kind kind)
{
    if (quota == NULL)
        return NULL;
    for (const coord_quota_limit *l = quota->limits; (int)l->kind != LIMITS_MAX; l++) {
        if (l->kind == kind)
            return l;
    }
    return NULL;
}

static bool take_listing(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_QUOTA)
        return false;
    coord_quota_listing *l = check_calloc(1, sizeof *l);
    l->count = answer->quota->n_quotas;
    l->quotas = check_calloc(l->count, sizeof *l->quotas);
    l->revision = answer->revision;
    for (size_t i = 0; i < l->count; i++)
        take_quota(&l->quotas[i], answer->quota->quotas[i]);
    c->result.quotas = l;
    return true;
}

static coord_error list(struct call *c, coord_session *session, const char *path, const char *who,
                        int64_t deadline_ms)
{
    Coord__V1__GetQuotas m = COORD__V1__GET_QUOTAS__INIT;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = take_subject(c, path, who, &m.path, &m.who);
    return e == COORD_OK ? call_read(c, READ_OF(QUOTA, quota, &m), take_listing) : e;
}

coord_error coord_quotas(coord_session *session, const char *path, const char *who,
                         int64_t deadline_ms, coord_quota_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.quotas = ret_listing)};
    return call_run(&c, list(&c, session, path, who, deadline_ms));
}

coord_error coord_quotas_async(coord_session *session, const char *path, const char *who,
                               int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, list(c, session, path, who, deadline_ms));
}

void coord_quota_listing_free(coord_quota_listing *listing)
{
    if (listing == NULL)
        return;
    for (size_t i = 0; i < listing->count; i++) {
        free(listing->quotas[i].path);
        free(listing->quotas[i].who);
        free(listing->quotas[i].limits);
    }
    free(listing->quotas);
    free(listing);
}
