/* list.c - paged lists of children, locks and sessions. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/candidacy.h"
#include "libcoord/src/ops/ops.h"

/* A name is shown as it came, but an answer without one is not an error here. */
static char *copy(const char *s)
{
    return check_strdup(s != NULL ? s : "");
}

/* ---- children ---- */

char *name_of(const struct call *c, const Coord__V1__Stat *child)
{
    const char *path = child->path;
    if (child->zookeeper)
        path_note_listed(c->client, path);
    const char *slash = strrchr(path, '/');
    return copy(slash != NULL ? slash + 1 : path);
}

static bool take_children(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_LISTING)
        return false;
    const Coord__V1__Listing *from = answer->listing;
    coord_listing *l = check_calloc(1, sizeof *l);
    l->entries = check_calloc(from->n_children, sizeof *l->entries);
    l->count = from->n_children;
    l->revision = answer->revision;
    l->more = from->more;
    for (size_t i = 0; i < l->count; i++) {
        l->entries[i].name = name_of(c, from->children[i]);
        stat_take(&l->entries[i].stat, from->children[i]);
    }
    c->result.listing = l;
    return true;
}

static coord_error read_page(struct call *c, const char *path, const char *after, uint32_t limit,
                             coord_freshness freshness)
{
    if (after != NULL && strchr(after, '/') != NULL)
        return fail(COORD_ERR_INVALID, "after: must be a name without /");
    if (after != NULL && !is_utf8(after))
        return fail(COORD_ERR_INVALID, "after: is not UTF-8");
    coord_error e = path_take(c->client, "path", path, &c->path);
    if (e != COORD_OK)
        return e;
    Coord__V1__List m = COORD__V1__LIST__INIT;
    m.path = c->path;
    if (after != NULL)
        m.after = unconst(after);
    m.limit = limit;
    return op_read(c, READ_OF(LIST, list, &m), freshness, take_children);
}

static coord_error list(struct call *c, coord_session *session, const char *path, const char *after,
                        uint32_t limit, const coord_read_options *options, int64_t deadline_ms)
{
    coord_freshness freshness = COORD_LEASE;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = read_options_check(options, &freshness);
    return e != COORD_OK ? e : read_page(c, path, after, limit, freshness);
}

coord_error coord_list(coord_session *session, const char *path, const char *after, uint32_t limit,
                       int64_t deadline_ms, coord_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.listing = ret_listing)};
    return call_run(&c, list(&c, session, path, after, limit, NULL, deadline_ms));
}

coord_error coord_list_async(coord_session *session, const char *path, const char *after,
                             uint32_t limit, int64_t deadline_ms, coord_done_callback *done,
                             void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, list(c, session, path, after, limit, NULL, deadline_ms));
}

coord_error coord_list_with(coord_session *session, const char *path, const char *after,
                            uint32_t limit, const coord_read_options *options, int64_t deadline_ms,
                            coord_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.listing = ret_listing)};
    return call_run(&c, list(&c, session, path, after, limit, options, deadline_ms));
}

coord_error coord_list_with_async(coord_session *session, const char *path, const char *after,
                                  uint32_t limit, const coord_read_options *options,
                                  int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, list(c, session, path, after, limit, options, deadline_ms));
}

static coord_error list_stale(struct call *c, coord_client *client, const char *path,
                              const char *after, uint32_t limit, int64_t deadline_ms)
{
    coord_error e = call_begin_client(c, client, deadline_ms);
    return e != COORD_OK ? e : read_page(c, path, after, limit, COORD_STALE);
}

coord_error coord_list_stale(coord_client *client, const char *path, const char *after,
                             uint32_t limit, int64_t deadline_ms, coord_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.listing = ret_listing)};
    return call_run(&c, list_stale(&c, client, path, after, limit, deadline_ms));
}

coord_error coord_list_stale_async(coord_client *client, const char *path, const char *after,
                                   uint32_t limit, int64_t deadline_ms, coord_done_callback *done,
                                   void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, list_stale(c, client, path, after, limit, deadline_ms));
}

void coord_listing_free(coord_listing *listing)
{
    if (listing == NULL)
        return;
    for (size_t i = 0; i < listing->count; i++)
        free((char *)(uintptr_t)listing->entries[i].name);
    free(listing->entries);
    free(listing);
}

/* ---- locks ---- */

/* Callers index coord_claim, so it cannot grow. A parallel array follows the claims instead. */
static coord_kept *kept_of(coord_claim *claims, size_t count)
{
    return (coord_kept *)(void *)(claims + count);
}

const coord_kept *coord_lock_info_kept(const coord_lock_info *lock, size_t index)
{
    if (lock == NULL || index >= lock->holders_count)
        return NULL;
    const coord_kept *kept = &kept_of(lock->holders, lock->holders_count)[index];
    return kept->sequencer != NULL ? kept : NULL;
}

static coord_claim *take_claims(Coord__V1__LockClaim **from, size_t count)
{
    coord_claim *claims = check_calloc(count, sizeof *claims + sizeof(coord_kept));
    for (size_t i = 0; i < count; i++) {
        const Coord__V1__KeptLock *kept = from[i]->kept;
        if (kept != NULL)
            kept_of(claims, count)[i] = (coord_kept){copy(kept->sequencer), copy(kept->principal),
                                                     copy(kept->note), kept->until_ms};
        claims[i] = (coord_claim){
            .session = from[i]->session,
            .handle = from[i]->handle,
            .since_ms = from[i]->since_ms,
            .generation = from[i]->generation,
            .lease_left_ms = from[i]->lease_left_ms,
            .pid = from[i]->pid,
            .host = copy(from[i]->host),
            .exclusive = from[i]->mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE,
            .revoking = from[i]->revoking,
            .awaits_permits = from[i]->awaits_permits,
            .candidate = candidacy_of_claim(from[i]),
        };
    }
    return claims;
}

bool take_locks(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_LOCKS)
        return false;
    const Coord__V1__LockListing *from = answer->locks;
    coord_lock_listing *l = check_calloc(1, sizeof *l);
    l->locks = check_calloc(from->n_locks, sizeof *l->locks);
    l->count = from->n_locks;
    l->claims_omitted = from->claims_omitted;
    l->more = from->more;
    l->revision = answer->revision;
    for (size_t i = 0; i < l->count; i++) {
        const Coord__V1__LockState *lock = from->locks[i];
        l->locks[i] = (coord_lock_info){
            .path = copy(lock->path),
            .sequencer = copy(lock->sequencer),
            .holders = take_claims(lock->holders, lock->n_holders),
            .holders_count = lock->n_holders,
            .waiters = take_claims(lock->waiters, lock->n_waiters),
            .waiters_count = lock->n_waiters,
            .delay_left_ms = lock->delay_left_ms,
        };
    }
    c->result.locks = l;
    return true;
}

static coord_error list_locks(struct call *c, coord_session *session, const char *path,
                              const char *after, uint32_t limit, int64_t deadline_ms)
{
    char *behind = NULL;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK && after != NULL)
        e = path_take(c->client, "after", after, &behind);
    if (e != COORD_OK)
        return e;
    Coord__V1__ListLocks m = COORD__V1__LIST_LOCKS__INIT;
    m.path = c->path;
    if (behind != NULL)
        m.after = behind;
    m.limit = limit;
    c->state = behind;
    return call_read(c, READ_OF(LOCKS, locks, &m), take_locks);
}

coord_error coord_locks(coord_session *session, const char *path, const char *after, uint32_t limit,
                        int64_t deadline_ms, coord_lock_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.locks = ret_listing)};
    return call_run(&c, list_locks(&c, session, path, after, limit, deadline_ms));
}

coord_error coord_locks_async(coord_session *session, const char *path, const char *after,
                              uint32_t limit, int64_t deadline_ms, coord_done_callback *done,
                              void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, list_locks(c, session, path, after, limit, deadline_ms));
}

static void claims_free(coord_claim *claims, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        coord_kept *kept = &kept_of(claims, count)[i];
        free(kept->sequencer);
        free(kept->principal);
        free(kept->note);
        free(claims[i].host);
    }
    free(claims);
}

void coord_lock_listing_free(coord_lock_listing *listing)
{
    if (listing == NULL)
        return;
    for (size_t i = 0; i < listing->count; i++) {
        coord_lock_info *l = &listing->locks[i];
        free(l->path);
        free(l->sequencer);
        claims_free(l->holders, l->holders_count);
        claims_free(l->waiters, l->waiters_count);
    }
    free(listing->locks);
    free(listing);
}

/* ---- sessions ---- */

static bool take_sessions(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_SESSIONS)
        return false;
    const Coord__V1__SessionListing *from = answer->sessions;
    coord_session_listing *l = check_calloc(1, sizeof *l);
    l->sessions = check_calloc(from->n_sessions, sizeof *l->sessions);
    l->count = from->n_sessions;
    l->more = from->more;
    l->revision = answer->revision;
    for (size_t i = 0; i < l->count; i++) {
        const Coord__V1__SessionInfo *s = from->sessions[i];
        l->sessions[i] = (coord_session_info){
            .session = s->session,
            .opened_ms = s->opened_ms,
            .lease_left_ms = s->lease_left_ms,
            .ttl_ms = s->ttl_ms,
            .pid = s->pid,
            .ephemerals_count = s->ephemerals_count,
            .locks_count = s->locks_count,
            .waits_count = s->waits_count,
            .host = copy(s->host),
            .principal = copy(s->principal),
            .killed = s->killed,
            .kept = s->kept,
        };
    }
    c->result.sessions = l;
    return true;
}

static coord_error list_sessions(struct call *c, coord_session *session, uint64_t after,
                                 uint32_t limit, int64_t deadline_ms)
{
    coord_error e = call_begin(c, session, deadline_ms);
    if (e != COORD_OK)
        return e;
    Coord__V1__ListSessions m = COORD__V1__LIST_SESSIONS__INIT;
    m.after = after;
    m.limit = limit;
    return call_read(c, READ_OF(SESSIONS, sessions, &m), take_sessions);
}

coord_error coord_sessions(coord_session *session, uint64_t after, uint32_t limit,
                           int64_t deadline_ms, coord_session_listing **ret_listing)
{
    if (ret_listing == NULL)
        return fail_null("ret_listing");
    struct call c = {.ret = RETURNS(.sessions = ret_listing)};
    return call_run(&c, list_sessions(&c, session, after, limit, deadline_ms));
}

coord_error coord_sessions_async(coord_session *session, uint64_t after, uint32_t limit,
                                 int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, list_sessions(c, session, after, limit, deadline_ms));
}

struct probe {
    uint64_t id;
    bool found;
};

static bool take_probe(struct call *c, const Coord__V1__Answer *answer)
{
    struct probe *p = c->state;
    if (answer->body_case != COORD__V1__ANSWER__BODY_SESSIONS)
        return false;
    p->found = answer->sessions->n_sessions > 0 && answer->sessions->sessions[0]->session == p->id;
    return true;
}

static coord_error probed(struct call *c, coord_error e)
{
    const struct probe *p = c->state;
    return e != COORD_OK || p->found ? e : fail(COORD_ERR_NO_NODE, "id: no such session");
}

static coord_error probe_session(struct call *c, coord_session *session, uint64_t id,
                                 int64_t deadline_ms)
{
    coord_error e = call_begin(c, session, deadline_ms);
    if (e != COORD_OK)
        return e;
    if (id == 0)
        return fail(COORD_ERR_INVALID, "id: must not be 0");
    Coord__V1__ListSessions m = COORD__V1__LIST_SESSIONS__INIT;
    struct probe *p = call_state(c, sizeof *p);
    p->id = id;
    m.after = id - 1;
    m.limit = 1;
    m.probes = true;
    call_then(c, probed);
    return call_read(c, READ_OF(SESSIONS, sessions, &m), take_probe);
}

coord_error coord_session_exists(coord_session *session, uint64_t id, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, probe_session(&c, session, id, deadline_ms));
}

coord_error coord_session_exists_async(coord_session *session, uint64_t id, int64_t deadline_ms,
                                       coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, probe_session(c, session, id, deadline_ms));
}

void coord_session_listing_free(coord_session_listing *listing)
{
    if (listing == NULL)
        return;
    for (size_t i = 0; i < listing->count; i++) {
        free(listing->sessions[i].host);
        free(listing->sessions[i].principal);
    }
    free(listing->sessions);
    free(listing);
}
