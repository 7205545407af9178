/* way.c - see way.h. */
#include "libcoord/base/check.h"
#include "libcoord/src/search/inner.h"

static bool is_direct(const struct way *w)
{
    return w->kind == WAY_ADDRESS || (w->kind == WAY_SURVEY && w->target->is_mapped);
}

static void use_server(struct way *w)
{
    struct remote *r = w->server;
    if (w->kind == WAY_SESSION && w->is_forwarded && !r->forwards) {
        (void)search_order(r, SEARCH_END_BEATS);
        r->forwards = true;
    }
    w->connection = w->kind == WAY_SESSION ? remote_use(r) : remote_ask(r);
    w->is_alone = r->users_count == r->errands_count + 1;
    w->is_open = true;
}

static struct remote *standby_for(const struct way *w)
{
    return w->kind == WAY_SESSION ? standby_choose(w->target) : NULL;
}

/* NULL: the target's own address. */
static struct remote *first_choice(struct way *w)
{
    if (is_direct(w))
        return NULL;
    struct remote *forwarder = forwarder_remembered(w->target, w->kind);
    bool is_ready = forwarder != NULL ? forwarder->is_proxy || standby_is_ready(forwarder)
                                      : standby_is_ready(w->target);
    struct remote *standby = is_ready ? NULL : standby_for(w);
    return standby != NULL ? standby : forwarder;
}

void way_begin(struct way *w, struct remote *target)
{
    CHECK(!w->is_open);
    bool is_bound = w->is_bound && w->target == target;
    w->target = target;
    struct remote *forwarder = is_bound ? w->detour : first_choice(w);
    w->is_bound = false;
    w->is_by_standby = w->kind == WAY_SESSION && forwarder != NULL && forwarder != target &&
                       !forwarder->is_proxy && target->search->members_forward &&
                       standby_is_ready(forwarder);
    w->is_forwarded = forwarder != NULL;
    w->server = w->is_forwarded ? forwarder : target;
    w->member = target->member;
    w->is_proxied = w->server->is_proxy;
    w->begins = true;
    w->may_detour = !w->is_forwarded && !is_bound && !is_direct(w);
    w->since_ns = target->search->now_ns;
    use_server(w);
    w->wake_ns = w->may_detour ? forwarder_wait_until(target) : NEVER_NS;
}

void way_renew(struct way *w)
{
    way_end(w);
    use_server(w);
}

void way_end(struct way *w)
{
    if (w->is_open)
        remote_leave(w->server);
    w->is_open = false;
}

void way_close(struct client_search *s, struct way *w)
{
    way_look_out(s, w, false);
    s->sessions_count -= w->has_lease;
    if (w->has_lease && s->sessions_count == 0)
        lookouts_tick(s);
    w->has_lease = false;
}

struct remote *way_forwarder(struct remote *target, enum way_kind kind)
{
    return forwarder_remembered(target, kind);
}

/* ---- a better way ---- */

static enum way_verdict again_through(struct way *w, struct remote *forwarder)
{
    w->is_bound = true;
    w->detour = forwarder;
    return WAY_AGAIN;
}

bool way_is_superseded(const struct way *w)
{
    return w->server->superseded >= w->connection;
}

/* For a client that knows no proxy, a member that accepts connections is merely slow. */
static enum way_verdict stop_waiting(struct way *w, enum way_reach reach)
{
    bool uses_forwarder = forwarder_is_used(w->target->search);
    struct remote *forwarder = reach < REACH_LOCAL ? standby_for(w) : NULL;
    if (forwarder == NULL && reach < (uses_forwarder ? REACH_LOCAL : REACH_SOCKET))
        forwarder = forwarder_choose(w->target, w->kind);
    /* Another connection may become ready first. */
    bool asks_again = w->kind == WAY_SESSION && reach < REACH_LOCAL;
    w->wake_ns = asks_again ? w->target->search->now_ns + ms_to_ns(SEARCH_DIRECT_MS) : NEVER_NS;
    if (forwarder != NULL)
        return again_through(w, forwarder);
    bool goes_on = uses_forwarder && way_seeks_leader(w->kind) && reach != REACH_SERVER;
    return goes_on ? WAY_FAILS : WAY_STAYS;
}

/* A forwarded session moves to the leader once that has answered at its own address. */
static enum way_verdict tick_attached(struct way *w)
{
    if (w->server == w->target)
        return WAY_STAYS;
    if (w->target->heard_ns > ns_max(w->since_ns, w->target->forwarded_ns))
        return WAY_AGAIN;
    probe_begin(w->target);
    w->wake_ns = probe_due_at(w->target);
    return WAY_STAYS;
}

enum way_verdict way_tick(struct way *w, enum way_reach reach)
{
    if (!w->begins)
        return tick_attached(w);
    if (w->kind == WAY_SESSION && way_is_superseded(w))
        return w->is_forwarded ? again_through(w, w->server) : WAY_AGAIN;
    return w->wake_ns <= w->target->search->now_ns ? stop_waiting(w, reach) : WAY_STAYS;
}

/* A call for a member goes to its own address again. That may merely be slow, and otherwise yields
 * the reason for the failure. */
enum way_verdict way_declined(struct way *w, bool is_outdated)
{
    if (w->is_forwarded && !way_seeks_leader(w->kind)) {
        w->target->forwarded_ns = 0;
        return again_through(w, NULL);
    }
    struct remote *forwarder =
        w->begins && w->may_detour && !is_outdated ? forwarder_choose(w->target, w->kind) : NULL;
    return forwarder != NULL ? again_through(w, forwarder) : WAY_FAILS;
}

/* ---- answers ---- */

void way_heard(struct way *w)
{
    remote_heard(w->server, w->connection);
    if (w->begins && !w->is_forwarded)
        forwarder_not_needed(w->server);
}

void way_answered(struct way *w)
{
    remote_heard(w->server, w->connection);
    forwarder_worked(w->target, w->server, true);
    forwarder_not_needed(w->server);
}

/* No stream keeps a forwarder's connection open between two calls, so no connection is closed. */
void way_leads(const struct way *w)
{
    struct client_search *s = w->target->search;
    remote_led(w->server, w->connection);
    if (s->leader == w->target)
        return;
    if (w->is_forwarded)
        search_set_leader_behind(s, w->target, w->server);
    else
        search_set_leader(s, w->target);
}

/* The forwarder may lead itself. And it passes a stream for a proxy on to whichever member leads.
 */
static struct remote *leader_behind(const struct way *w, uint64_t term)
{
    if (remote_leads_term(w->server, term))
        return w->server;
    for (struct remote *r = NULL; (r = search_next(w->target->search, r)) != NULL;)
        if (w->is_by_standby && r->is_listed && remote_leads_term(r, term))
            return r;
    return w->target;
}

void way_attached(struct way *w, const struct way_lease *lease)
{
    struct client_search *s = w->target->search;
    bool returns = w->has_lease;
    if (lease != NULL) {
        w->target = leader_behind(w, lease->term);
        standby_attached(w, lease);
    }
    forwarder_worked(w->target, w->server, !w->is_by_standby);
    remote_led(w->server, w->connection);
    if (lease != NULL)
        lookouts_attached(s, lease->term, w->target, returns);
    search_set_leader(s, w->target);
    w->begins = false;
    w->wake_ns = w->server != w->target ? probe_due_at(w->target) : NEVER_NS;
}

/* ---- failures ---- */

void way_dead_end(const struct way *w)
{
    remote_misled(w->server, w->connection);
    bool may_be_standby =
        w->kind == WAY_SESSION && !w->is_proxied && w->server->search->members_forward;
    if (may_be_standby || w->is_forwarded)
        remote_failed(w->server);
    if (w->is_forwarded)
        w->target->forwarded_ns = 0;
}

void way_turned_away(const struct way *w)
{
    w->server->has_turned_away |= w->server->number == w->connection;
}

void way_silent(const struct way *w, int64_t since_ns)
{
    remote_doubt(w->server, w->connection, since_ns);
    remote_failed(w->server);
}

void way_timed_out(const struct way *w)
{
    remote_unanswered(w->server, w->connection);
    if (way_seeks_leader(w->kind))
        remote_failed(w->server);
}

void way_none_found(struct client_search *s, int64_t since_ns)
{
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        if (r->is_proxy)
            remote_doubt(r, r->number, since_ns);
        else if (r->is_listed && remote_failed_lately(r))
            (void)forwarder_wait_until(r);
    }
}

void way_look_out(struct client_search *s, struct way *w, bool looks_out)
{
    if (looks_out && !w->looks_out)
        lookouts_join(s, w->is_open ? w->target : NULL);
    else if (!looks_out && w->looks_out)
        lookouts_leave(s);
    w->looks_out = looks_out;
}
