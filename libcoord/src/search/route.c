/* route.c - see route.h. */
#include "libcoord/base/check.h"
#include "libcoord/src/search/inner.h"

static bool is_direct(const struct route *w)
{
    return w->kind == ROUTE_ADDRESS || (w->kind == ROUTE_SURVEY && w->target->is_mapped);
}

static void use_server(struct route *w)
{
    struct remote *r = w->server;
    if (w->kind == ROUTE_SESSION && w->is_forwarded && !r->forwards) {
        (void)search_order(r, SEARCH_END_BEATS);
        r->forwards = true;
    }
    w->connection = w->kind == ROUTE_SESSION ? remote_use(r) : remote_ask(r);
    w->is_alone = r->users_count == r->errands_count + 1;
    w->is_open = true;
}

static struct remote *standby_for(const struct route *w)
{
    return w->kind == ROUTE_SESSION ? standby_choose(w->target) : NULL;
}

/* Returns the forwarder to begin with, or NULL for the target's own address. */
static struct remote *first_choice(struct route *w)
{
    if (is_direct(w))
        return NULL;
    struct remote *forwarder = forwarder_remembered(w->target, w->kind);
    bool is_ready = forwarder != NULL ? forwarder->is_proxy || standby_is_ready(forwarder)
                                      : standby_is_ready(w->target);
    struct remote *standby = is_ready ? NULL : standby_for(w);
    return standby != NULL ? standby : forwarder;
}

void route_begin(struct route *w, struct remote *target)
{
    CHECK(!w->is_open);
    bool is_bound = w->is_bound && w->target == target;
    w->target = target;
    struct remote *forwarder = is_bound ? w->detour : first_choice(w);
    w->is_bound = false;
    w->is_by_standby = w->kind == ROUTE_SESSION && forwarder != NULL && forwarder != target &&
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

void route_renew(struct route *w)
{
    route_end(w);
    use_server(w);
}

void route_end(struct route *w)
{
    if (w->is_open)
        remote_leave(w->server);
    w->is_open = false;
}

void route_close(struct client_search *s, struct route *w)
{
    route_look_out(s, w, false);
    s->sessions_count -= w->has_lease;
    if (w->has_lease && s->sessions_count == 0)
        lookouts_tick(s);
    w->has_lease = false;
}

struct remote *route_forwarder(struct remote *target, enum route_kind kind)
{
    return forwarder_remembered(target, kind);
}

/* ---- a better route ---- */

static enum route_verdict again_through(struct route *w, struct remote *forwarder)
{
    w->is_bound = true;
    w->detour = forwarder;
    return ROUTE_AGAIN;
}

bool route_is_superseded(const struct route *w)
{
    return w->server->superseded >= w->connection;
}

/* The target has not answered in time at its own address. A session takes a ready standby, unless
 * it has reached the server or its UNIX socket. Otherwise, if the client uses no proxy or
 * forwarder, a member that accepts TCP connections counts as merely slow, and the stream stays with
 * it. */
static enum route_verdict stop_waiting(struct route *w, enum route_reach reach)
{
    bool uses_forwarder = forwarder_is_used(w->target->search);
    struct remote *forwarder = reach < REACH_LOCAL ? standby_for(w) : NULL;
    if (forwarder == NULL && reach < (uses_forwarder ? REACH_LOCAL : REACH_SOCKET))
        forwarder = forwarder_choose(w->target, w->kind);
    /* Another connection may become ready first. */
    bool asks_again = w->kind == ROUTE_SESSION && reach < REACH_LOCAL;
    w->wake_ns = asks_again ? w->target->search->now_ns + ms_to_ns(SEARCH_ATTEMPT_MS) : NEVER_NS;
    if (forwarder != NULL)
        return again_through(w, forwarder);
    bool goes_on = uses_forwarder && route_seeks_leader(w->kind) && reach != REACH_SERVER;
    return goes_on ? ROUTE_FAILS : ROUTE_STAYS;
}

/* A forwarded session moves to the leader once that has answered at its own address. */
static enum route_verdict tick_attached(struct route *w)
{
    if (w->server == w->target)
        return ROUTE_STAYS;
    if (w->target->heard_ns > ns_max(w->since_ns, w->target->forwarded_ns))
        return ROUTE_AGAIN;
    probe_begin(w->target);
    w->wake_ns = probe_due_at(w->target);
    return ROUTE_STAYS;
}

enum route_verdict route_tick(struct route *w, enum route_reach reach)
{
    if (!w->begins)
        return tick_attached(w);
    if (w->kind == ROUTE_SESSION && route_is_superseded(w))
        return w->is_forwarded ? again_through(w, w->server) : ROUTE_AGAIN;
    return w->wake_ns <= w->target->search->now_ns ? stop_waiting(w, reach) : ROUTE_STAYS;
}

/* If a forwarder declines a call for a member, the call goes to the member's own address again.
 * That address may merely have been slow. If it is unreachable, the attempt yields the reason for
 * the failure. */
enum route_verdict route_declined(struct route *w, bool is_outdated)
{
    if (w->is_forwarded && !route_seeks_leader(w->kind)) {
        w->target->forwarded_ns = 0;
        return again_through(w, NULL);
    }
    struct remote *forwarder =
        w->begins && w->may_detour && !is_outdated ? forwarder_choose(w->target, w->kind) : NULL;
    return forwarder != NULL ? again_through(w, forwarder) : ROUTE_FAILS;
}

/* ---- answers ---- */

void route_heard(struct route *w)
{
    remote_heard(w->server, w->connection);
    if (w->begins && !w->is_forwarded)
        forwarder_not_needed(w->server);
}

void route_answered(struct route *w)
{
    remote_heard(w->server, w->connection);
    forwarder_worked(w->target, w->server, true);
    forwarder_not_needed(w->server);
}

/* After a forwarded call, unused connections stay open. The forwarder's has no stream between two
 * calls, and would be closed with them. */
void route_leads(const struct route *w)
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

/* Returns the member that has taken the session, or the target if that is unknown. They may differ:
 * the forwarder may lead itself, and a standby passes a stream for a proxy on to whichever member
 * leads. */
static struct remote *leader_behind(const struct route *w, uint64_t term)
{
    if (remote_leads_term(w->server, term))
        return w->server;
    for (struct remote *r = NULL; (r = search_next(w->target->search, r)) != NULL;)
        if (w->is_by_standby && r->is_listed && remote_leads_term(r, term))
            return r;
    return w->target;
}

void route_attached(struct route *w, const struct route_lease *lease)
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

void route_dead_end(const struct route *w)
{
    remote_misled(w->server, w->connection);
    bool may_be_standby =
        w->kind == ROUTE_SESSION && !w->is_proxied && w->server->search->members_forward;
    if (may_be_standby || w->is_forwarded)
        remote_failed(w->server);
    if (w->is_forwarded)
        w->target->forwarded_ns = 0;
}

void route_turned_away(const struct route *w)
{
    w->server->has_turned_away |= w->server->number == w->connection;
}

void route_silent(const struct route *w, int64_t since_ns)
{
    remote_doubt(w->server, w->connection, since_ns);
    remote_failed(w->server);
}

void route_timed_out(const struct route *w)
{
    remote_unanswered(w->server, w->connection);
    if (route_seeks_leader(w->kind))
        remote_failed(w->server);
}

void route_none_found(struct client_search *s, int64_t since_ns)
{
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        if (r->is_proxy)
            remote_doubt(r, r->number, since_ns);
        else if (r->is_listed && remote_failed_lately(r))
            (void)forwarder_wait_until(r);
    }
}

void route_look_out(struct client_search *s, struct route *w, bool looks_out)
{
    if (looks_out && !w->looks_out)
        lookouts_join(s, w->is_open ? w->target : NULL);
    else if (!looks_out && w->looks_out)
        lookouts_leave(s);
    w->looks_out = looks_out;
}
