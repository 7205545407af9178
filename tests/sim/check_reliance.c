/* check_reliance.c - see check_reliance.h. */
#include "tests/sim/check_reliance.h"

#include <inttypes.h>

#include "coordd/replica/inner.h"
#include "tests/sim/check_keep.h"
#include "tests/sim/check_session.h"
#include "tests/sim/inside.h"
#include "tests/sim/sim.h"

static bool is_newest_leader(const struct server *n)
{
    return n->replica != NULL && n->replica->service.leading && !n->flipped &&
           n->replica->service.leading_ballot == n->sim->truth.barrier &&
           n->sim->swarm.wild_clocks == 0;
}

static const struct server *newest_leader(const struct sim *s)
{
    uint32_t id = ballot_member(s->truth.barrier);

    return id != 0 && is_newest_leader(&s->servers[id - 1]) ? &s->servers[id - 1] : NULL;
}

/* By how much a timer of the leader can end before the client's, if the leader's clock is faster
 * by rate_ppm from now on. Not positive: it cannot. */
static int64_t shortfall_ns(const struct server *n, int64_t until_ns, int64_t relied_ns)
{
    const struct sim *s = n->sim;

    return relied_ns + relied_ns / PPM * s->swarm.rate_ppm -
           (until_ns - clock_local(&n->clock, s->now_ns));
}

static void check_session_timer(const struct server *n, const struct client *c, int64_t relied_ns)
{
    struct sim *s = n->sim;
    int64_t until_ns = 0;
    enum inside_timer timer = inside_session_timer(&n->replica->service, c->id, &until_ns);

    if (timer != INSIDE_TIMER_RUNS) {
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "client %" PRIu32 " believes in session %" PRIu64 ", which member %" PRIu32
                     " ends",
                     c->index, c->id, n->id);
        return;
    }
    int64_t short_ns = shortfall_ns(n, until_ns, relied_ns);
    if (short_ns > 0)
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "client %" PRIu32 " may believe in session %" PRIu64 " for %" PRId64
                     " us longer than member %" PRIu32 " waits",
                     c->index, c->id, short_ns / NS_PER_US, n->id);
}

static void check_copies(const struct server *n, const struct client *c)
{
    int64_t relied_ns = session_caches_for_ns(c);

    if (relied_ns <= 0)
        return;
    for (uint32_t path = 0; path < PATHS_COUNT; path++) {
        struct slice name = slice_of_string(path_text(path));

        if (session_has_copy(c, name) &&
            shortfall_ns(n, caches_guards_until(&n->replica->service, c->id, name), relied_ns) > 0)
            journal_fail(&n->sim->journal, VERDICT_SAFETY,
                         "client %" PRIu32 " may use its copy of %s longer than member %" PRIu32
                         " holds back a change",
                         c->index, path_text(path), n->id);
    }
}

static void check_client(const struct server *n, const struct client *c)
{
    int64_t relied_ns =
        c->session == NULL ? 0 : client_session_safe_ns(c->session, host_now_ns(c->host));

    if (relied_ns <= 0 || c->id == 0)
        return;
    const struct model_session *known = model_session(&n->sim->model, c->id);
    if (known != NULL && !known->alive && !known->expired)
        return; /* a process of that session has asked for its end */
    check_session_timer(n, c, relied_ns);
    check_copies(n, c);
}

/* The leader's state must have the latest renewal, and its clock is read as of its last step. */
static void check_kept_locks(const struct server *n)
{
    struct sim *s = n->sim;

    if (state_keeps_count(n->replica->state) == 0 ||
        paxos_applied(n->replica->paxos) != s->model.slot)
        return;
    check_walls(n);
    for (const struct model_session *k = s->model.sessions;
         k < s->model.sessions + s->model.sessions_count; k++)
        if (k->alive && k->keep_ms != 0)
            check_keep_lasts(s, k->asked_ns, k->keep_ms,
                             keeps_left_ms(&n->replica->service, k->id) + 1);
}

void check_reliance_on(const struct server *n)
{
    if (!is_newest_leader(n))
        return;
    for (uint32_t i = 0; i < n->sim->swarm.clients; i++)
        check_client(n, &n->sim->clients[i]);
    check_kept_locks(n);
}

void check_reliance_of(const struct client *c)
{
    const struct server *n = newest_leader(c->sim);

    if (n != NULL)
        check_client(n, c);
}

static bool has_changed(const struct model *m, uint32_t path, uint64_t revision)
{
    static const struct model_version absent;
    const struct model_version *then = model_at(m, path, revision), *now = model_now(m, path);

    then = then != NULL && then->alive ? then : &absent;
    now = now != NULL && now->alive ? now : &absent;
    return then->instance != now->instance || then->content_generation != now->content_generation ||
           then->children_generation != now->children_generation;
}

static void check_unguarded(const struct server *n, const char *path)
{
    struct sim *s = n->sim;

    for (const struct model_session *k = s->model.sessions;
         k < s->model.sessions + s->model.sessions_count; k++)
        if (k->alive && caches_guards_until(&n->replica->service, k->id, slice_of_string(path)) >
                            clock_local(&n->clock, s->now_ns))
            journal_fail(&s->journal, VERDICT_SAFETY,
                         "member %" PRIu32 " changes %s while session %" PRIu64 " may have a copy",
                         n->id, path, k->id);
}

void check_reliance_chosen(struct sim *s, uint64_t revision)
{
    const struct server *n = newest_leader(s);

    if (n == NULL || s->model.revision == revision || n->replica->service.caches.cachers.count == 0)
        return;
    /* Nobody caches a transient node or its parent, so a new leader does not wait to remove it. */
    if (n->replica->service.caches.unknown_count > 0 && s->swarm.transient_ppm != 0)
        return;
    for (uint32_t path = 0; path < s->model.paths_count; path++)
        if (has_changed(&s->model, path, revision))
            check_unguarded(n, s->model.paths[path].text);
}
