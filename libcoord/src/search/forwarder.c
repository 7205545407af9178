/* forwarder.c - which server forwards to a member, and when the member's own address is tried
 * again.
 *
 * Once a forwarder has worked, later callers take it at once, and a probe tries the address now and
 * then. A firewall may drop all packets to the members' own addresses. So a client that uses a
 * proxy waits for those addresses only once, and then takes the proxy for all members that have
 * never answered. */
#include "libcoord/src/search/inner.h"

enum {
    PROBE_MS = 1000,
    PROBE_DOUBLINGS_MAX = 5,
    PROBE_WAIT_MS = 2000,
    MEMBER_WAIT_MS_MIN =
        10, /* each attempt waits at least this long, so that a refusal can give its reason */
};

/* ---- the members' own addresses ---- */

bool forwarder_is_used(const struct client_search *s)
{
    return s->has_proxy || s->forwarder != NULL;
}

int64_t forwarder_wait_until(struct remote *member)
{
    struct client_search *s = member->search;
    int64_t first_ns = s->now_ns + search_timeout_ns(s, SEARCH_ATTEMPT_MS);
    if (!forwarder_is_used(s))
        return first_ns;
    if (member->is_proxy || member == s->forwarder)
        return NEVER_NS;
    if (s->members_until_ns == 0)
        s->members_until_ns = first_ns;
    return ns_max(s->members_until_ns, s->now_ns + ms_to_ns(MEMBER_WAIT_MS_MIN));
}

void forwarder_not_needed(struct remote *r)
{
    struct client_search *s = r->search;
    if (r->is_proxy || r == s->forwarder)
        return;
    s->members_until_ns = 0;
    if (!s->has_proxy)
        s->forwarder = NULL;
}

bool forwarder_is_only_route(const struct remote *r)
{
    return r->is_proxy && r->search->members_until_ns != 0;
}

bool forwarder_hides(const struct remote *member)
{
    int64_t until_ns = member->search->members_until_ns;
    return member->heard_ns == 0 && until_ns != 0 && until_ns <= member->search->now_ns;
}

/* ---- choosing ---- */

static bool can_be_forwarded_to(const struct remote *member, enum route_kind kind)
{
    const struct client_search *s = member->search;
    if (!s->has_cell || s->is_byzantine || member->is_proxy)
        return false;
    if (!route_seeks_leader(kind))
        return member->member != 0;
    return forwarder_is_used(s) || member == s->named_leader;
}

/* Returns whether `r` is the only given endpoint, is a proxy that seems to be the only route, and
 * has had no broken stream since it was last heard. The client then stays with it after a failure,
 * because hedges replace a useless connection. */
static bool is_only_balancer(const struct remote *r)
{
    return r->search->given_count == 1 && forwarder_is_only_route(r) && r->broke_ns <= r->heard_ns;
}

/* A stream that seeks the leader can try other addresses, so it falls back on the last forwarder
 * only if that is the client's only balancer. */
struct remote *forwarder_choose(struct remote *member, enum route_kind kind)
{
    struct client_search *s = member->search;
    struct remote *best = NULL, *last = s->forwarder;
    if (!can_be_forwarded_to(member, kind))
        return NULL;
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        if (r != member && r->heard_ns > (best != NULL ? best->heard_ns : 0) &&
            r->heard_ns > r->forwarded_ns && !remote_failed_lately(r) && r->keeps_identity)
            best = r;
    if (best == NULL && last != NULL && last != member &&
        (!route_seeks_leader(kind) || is_only_balancer(last)))
        return last;
    return best;
}

struct remote *forwarder_remembered(struct remote *member, enum route_kind kind)
{
    const struct remote *last = member->search->forwarder;
    if (member->forwarded_ns > member->heard_ns)
        probe_begin(member);
    else if (member->heard_ns != 0 || last == NULL || !forwarder_is_only_route(last))
        return member->is_mapped ? member : NULL;
    return forwarder_choose(member, kind);
}

/* After a change of leader, many clients with a lease are forwarded at the same time. So their
 * first probes get a random delay. */
void forwarder_worked(struct remote *member, struct remote *forwarder, bool was_needed)
{
    struct client_search *s = member->search;
    if (member == forwarder)
        return;
    if (member->forwarded_ns <= member->heard_ns) {
        member->probes_count = 0;
        member->probe_ns = s->now_ns + ms_to_ns(PROBE_MS);
        if (s->sessions_count > 0)
            member->probe_ns += standby_move_delay_ns(s);
    }
    member->forwarded_ns = s->now_ns;
    member->failed_ns = 0;
    if (!was_needed)
        return;
    s->forwarder = forwarder;
    (void)forwarder_wait_until(member); /* the other members are probably out of reach too */
}

/* ---- probes ---- */

void probe_begin(struct remote *member)
{
    struct client_search *s = member->search;
    if (s->now_ns < member->probe_ns || member->probe_until_ns != 0 || s->is_closed)
        return;
    member->probes_count++;
    member->probe_ns = s->now_ns +
                       (ms_to_ns(PROBE_MS) << ns_min(member->probes_count, PROBE_DOUBLINGS_MAX)) +
                       standby_delay_ns(s);
    member->probe_until_ns = s->now_ns + search_timeout_ns(s, PROBE_WAIT_MS);
    member->probe_connection = remote_ask(member);
    (void)remote_begin_errand(member, ERRAND_PROBE);
}

int64_t probe_due_at(const struct remote *member)
{
    bool is_first = member->probes_count == 0 && member->probe_until_ns == 0;
    return is_first ? member->probe_ns : NEVER_NS;
}

void search_probe_ended(struct remote *member, bool is_answered)
{
    member->probe_until_ns = 0;
    remote_end_errand(member, ERRAND_PROBE);
    if (!is_answered)
        return;
    remote_heard(member, member->probe_connection);
    forwarder_not_needed(member);
    search_wake(member->search); /* the sessions leave the forwarder */
}

void probe_tick(struct remote *member)
{
    const struct client_search *s = member->search;
    if (member->probe_until_ns == 0 || (s->now_ns < member->probe_until_ns && !s->is_closed))
        return;
    remote_unanswered(member, member->probe_connection);
    search_probe_ended(member, false);
}
