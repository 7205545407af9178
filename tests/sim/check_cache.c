/* check_cache.c - see check_cache.h. */
#include "tests/sim/check_cache.h"

#include <inttypes.h>

#include "libcoord/base/hash.h"
#include "tests/sim/check_access.h"
#include "tests/sim/client.h"
#include "tests/sim/paths.h"
#include "tests/sim/sim.h"

static bool shows(const Coord__V1__Answer *a, const struct model_version *v)
{
    bool alive = v != NULL && v->alive;
    if (a->status != COORD__V1__STATUS__OK || a->body_case != COORD__V1__ANSWER__BODY_CONTENT)
        return a->status == COORD__V1__STATUS__NO_NODE && !alive;
    const Coord__V1__Stat *stat = a->content->stat;
    struct slice content = slice_of(a->content->data.data, a->content->data.len);
    return alive && stat != NULL && stat->instance == v->instance &&
           stat->content_generation == v->content_generation &&
           stat->children_generation == v->children_generation &&
           stat->children_count == v->children_count && stat->owner_session == v->owner &&
           content.length == v->content_length && hash_bytes(0, content) == v->content_hash;
}

/* As it was when the last was shown to anybody, or at any time since. */
static bool is_good(const struct sim *s, uint32_t path, const Coord__V1__Answer *a)
{
    uint32_t known = model_find(&s->model, path_text(path));
    if (known == UINT32_MAX)
        return shows(a, NULL);
    if (shows(a, model_at(&s->model, known, s->acknowledged_revision)))
        return true;
    const struct model_path *p = &s->model.paths[known];
    for (uint32_t i = p->versions_count; i-- > 0;)
        if (p->versions[i].revision > s->acknowledged_revision && shows(a, &p->versions[i]))
            return true;
    return false;
}

void check_cache(struct client *c)
{
    struct sim *s = c->sim;
    int64_t now_ns = host_now_ns(c->host);
    for (uint32_t path = 0; path < PATHS_COUNT; path++) {
        const Coord__V1__Answer *a = client_session_cached(c->session, path_text(path), now_ns);
        if (a == NULL)
            continue;
        s->journal.counts[COUNT_CACHED_READS]++;
        check_access_shown(s, c->index, "a cached read", path_text(path), s->acknowledged_revision);
        if (is_good(s, path, a))
            continue;
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "client %" PRIu32 " uses a copy of %s of revision %" PRIu64
                     ", but it has changed, and revision %" PRIu64 " has been shown",
                     c->index, path_text(path), a->revision, s->acknowledged_revision);
    }
}
