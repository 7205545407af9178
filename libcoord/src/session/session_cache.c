/* session_cache.c - reads without asking: when what a session keeps may be used.
 *
 * The leader lets nobody change what a client keeps before that client has forgotten it, or
 * its cache lease has run out. Like belief in the session it counts from before it was asked
 * for. All that concerns it comes on the session's stream, in order: an answer that may be
 * kept, and later the Invalidate that ends it. So without the stream nothing is kept.
 *
 * If the lease was over for a moment, the leader may have counted on that: what is kept is
 * forgotten when the next one begins. It is renewed while it is of use, and runs out in
 * silence when nobody reads. */
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/session/session_internal.h"

enum { PPM = 1000000 };

static void forget_all(struct client_session *s)
{
    cache_clear(&s->caching.cache);
    s->caching.flushes = true;
    s->caching.epoch++;
}

void client_cache_off(struct client_session *s)
{
    forget_all(s);
    s->caching.until_ns = 0;
}

/* The next stream begins with that nothing is kept. Not with its first message: that may
 * be on its way for long, and come when all is over. */
void client_cache_unlinked(struct client_session *s)
{
    struct client_caching *c = &s->caching;
    client_cache_off(s);
    *c = (struct client_caching){
        .cache = c->cache, .epoch = c->epoch, .flushes = true, .known = c->known};
}

void client_cache_want(struct client_session *s, struct client_call *c, const Coord__V1__Read *read)
{
    if (!read->cache || read->op_case != COORD__V1__READ__OP_GET)
        return;
    c->cache_path = check_strdup(read->get->path);
    s->caching.wanted = true;
}

void client_cache_answered(struct client_session *s, const struct client_call *c,
                           const Coord__V1__Answer *answer, bool cached)
{
    struct client_caching *k = &s->caching;
    if (c->cache_path == NULL || c->cache_epoch != k->epoch || s->now_ns >= k->until_ns ||
        !client_may_tell(s))
        return;
    bool full = k->cache.count == CACHE_ENTRIES_MAX; /* then the cell vouches for no more */
    if (full || (cached && !cache_put(&k->cache, slice_of_string(c->cache_path), answer)))
        forget_all(s); /* it begins anew, with what is read next */
}

void client_cache_invalidate(struct client_session *s, const Coord__V1__Invalidate *i)
{
    cache_drop(&s->caching.cache, slice_of_string(i->path));
    s->caching.invalidated = i->number;
    s->caching.acknowledges = true;
}

void client_cache_lease(struct client_session *s, const Coord__V1__CacheLease *lease)
{
    struct client_caching *c = &s->caching;
    if (lease->stamp == 0 || c->asked_ns == 0 || lease->stamp > (uint64_t)c->asked_ns)
        return; /* none that was asked for */
    if (s->now_ns >= c->until_ns && c->cache.count > 0)
        forget_all(s);
    int64_t lease_ns = ms_to_ns(lease->lease_ms) / (PPM + s->rate_ppm) * (PPM - s->rate_ppm);
    c->until_ns = ns_max(c->until_ns, (int64_t)lease->stamp + lease_ns);
}

const Coord__V1__Answer *client_session_cached(struct client_session *s, const char *path,
                                               int64_t now_ns)
{
    struct client_caching *c = &s->caching;
    if (now_ns >= c->until_ns || s->state != CLIENT_SESSION_SAFE || now_ns >= s->belief_until_ns ||
        s->closing)
        return NULL;
    const Coord__V1__Answer *kept = cache_find(&c->cache, slice_of_string(path));
    c->used |= kept != NULL;
    return kept;
}

/* What was used since the last time is worth another lease. */
static bool asks(struct client_session *s)
{
    struct client_caching *c = &s->caching;
    if (s->now_ns < c->ask_ns || s->state != CLIENT_SESSION_SAFE || s->closing ||
        !(c->wanted || c->used))
        return false;
    if (s->now_ns >= c->until_ns && c->cache.count > 0)
        forget_all(s);
    c->wanted = c->used = false;
    c->asked_ns = s->now_ns;
    c->known = true;
    c->ask_ns = s->now_ns + ms_to_ns(CLIENT_SESSION_CACHE_ASK_MS);
    return true;
}

void client_cache_send(struct client_session *s)
{
    struct client_caching *c = &s->caching;
    if (s->link != CLIENT_LINK_ATTACHED)
        return;
    bool asked = asks(s);
    bool flushes = c->flushes && c->known; /* else no server knows of any */
    if (!asked && !c->acknowledges && !flushes)
        return;
    Coord__V1__CacheRequest m = COORD__V1__CACHE_REQUEST__INIT;
    m.stamp = asked ? (uint64_t)c->asked_ns : 0;
    m.invalidated = c->invalidated;
    m.flush = flushes;
    c->acknowledges = c->flushes = false;
    client_wire_cache(s, &m);
}

/* To ask again while there is time, if by then it was used. */
int64_t client_cache_wake(const struct client_session *s)
{
    const struct client_caching *c = &s->caching;
    if (c->cache.count == 0 || s->now_ns >= c->until_ns)
        return NEVER_NS;
    return c->ask_ns > s->now_ns ? c->ask_ns : s->now_ns + ms_to_ns(CLIENT_SESSION_CACHE_ASK_MS);
}
