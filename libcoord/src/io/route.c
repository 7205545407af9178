/* route.c - see route.h. */
#include "libcoord/src/io/route.h"

#include <stdlib.h>

#include "libcoord/base/check.h"

enum { PROBE_MS = 1000, PROBE_DOUBLINGS_MAX = 5 };

static bool can_be_forwarded_to(struct conn *member, enum route_user user)
{
    const struct coord_client *c = member->client;
    if (!client_has_cell(c) || client_is_byzantine(c) || member->is_proxy)
        return false;
    if (user == ROUTE_CALL)
        return member->member != 0;
    return proxy_is_used(c) || member == c->named_leader;
}

/* On a server's UNIX socket a client shows no certificate. */
static bool keeps_identity(const struct conn *forwarder)
{
    return forwarder->client->tls == NULL || conn_has_tls(forwarder);
}

/* It stands, and spares.c replaces a connection to it that is of no use. client.mutex is held. */
static bool is_only_balancer(const struct conn *forwarder)
{
    return forwarder->client->given_count == 1 && proxy_is_only_way(forwarder) &&
           forwarder->failure_ns <= forwarder->heard_ns;
}

static struct conn *choose_forwarder(struct conn *member, enum route_user user)
{
    struct coord_client *c = member->client;
    struct conn *best = NULL;
    pthread_mutex_lock(&c->mutex);
    bool can = can_be_forwarded_to(member, user);
    for (struct list *at = c->conns.next; can && at != &c->conns; at = at->next) {
        struct conn *other = container_of(at, struct conn, link);
        if (other != member && other->heard_ns > (best != NULL ? best->heard_ns : 0) &&
            other->heard_ns > other->forwarded_ns && !conn_failed_lately(other) &&
            keeps_identity(other))
            best = other;
    }
    struct conn *last = c->forwarder;
    if (can && best == NULL && last != NULL && last != member &&
        (user == ROUTE_CALL || is_only_balancer(last)))
        best = last;
    pthread_mutex_unlock(&c->mutex);
    return best;
}

struct conn *route_remembered(struct conn *member, enum route_user user)
{
    const struct conn *last = member->client->forwarder;
    if (member->forwarded_ns > member->heard_ns)
        route_probe(member);
    else if (member->heard_ns != 0 || last == NULL || !proxy_is_only_way(last))
        return member->is_mapped ? member : NULL;
    return choose_forwarder(member, user);
}

int64_t route_wait_until(struct conn *member)
{
    const struct coord_client *c = member->client;
    if (proxy_is_used(c))
        return proxy_member_deadline(member);
    return now_ns() + ms_to_ns(CONN_DIRECT_MS + 3 * (int64_t)c->round_trip_ms);
}

/* For a client that knows no proxy, a member that accepts connections is merely slow. */
struct conn *route_after_wait(struct conn *member, struct stream *direct, enum route_user user)
{
    enum stream_reach enough = proxy_is_used(member->client) ? REACH_SERVER : REACH_SOCKET;
    return stream_reach(direct) < enough ? choose_forwarder(member, user) : NULL;
}

bool route_was_declined(struct stream *s)
{
    return !stream_has_server(s) || stream_status(s) == STATUS_UNIMPLEMENTED ||
           stream_status(s) == STATUS_FAILED_PRECONDITION;
}

struct conn *route_after_end(struct conn *member, struct stream *direct, enum route_user user)
{
    bool is_elsewhere = route_was_declined(direct) && stream_cause(direct) != CAUSE_OUTDATED;
    return is_elsewhere ? choose_forwarder(member, user) : NULL;
}

void route_worked(struct conn *member, struct conn *forwarder)
{
    if (member == forwarder)
        return;
    if (member->forwarded_ns <= member->heard_ns) {
        member->probes_count = 0;
        member->probe_ns = now_ns() + ms_to_ns(PROBE_MS);
    }
    member->forwarded_ns = now_ns();
    member->failed_ns = 0;
    member->client->forwarder = forwarder;
    (void)proxy_member_deadline(member); /* the other members are probably out of reach too */
}

void route_begin_through(struct conn *leader, struct conn *forwarder)
{
    route_worked(leader, forwarder);
    pthread_mutex_lock(&leader->client->mutex);
    leader->client->leader = leader;
    pthread_mutex_unlock(&leader->client->mutex);
}

int64_t route_probe_at(const struct conn *member)
{
    return member->client->is_short_lived && member->probes_count == 0 ? member->probe_ns
                                                                       : NEVER_NS;
}

void route_failed(struct conn *member)
{
    member->forwarded_ns = 0;
}

void route_dead_end(const struct unary_way *way)
{
    conn_misled(way->server, way->channel);
    if (!way->is_forwarded)
        return;
    conn_failed(way->server);
    route_failed(way->target);
}

/* No stream keeps a forwarder's connection open between two calls, and conn_leads would close it.
 */
void route_leads(const struct unary_way *way)
{
    conn_begun(way->server, way->channel);
    if (conn_is_leader(way->target))
        return;
    if (way->is_forwarded)
        route_begin_through(way->target, way->server);
    else
        conn_leads(way->target);
}

struct probe {
    struct coord_client *client;
    struct unary_found found;
};

static void on_probed(void *context)
{
    struct probe *p = context;
    if (p->found.answer != NULL && p->client->is_short_lived) {
        pthread_mutex_lock(&p->client->mutex);
        client_wake_sessions(p->client); /* they leave the forwarder */
        pthread_mutex_unlock(&p->client->mutex);
    }
    coord__v1__answer__free_unpacked(p->found.answer, NULL);
    free(p);
}

void route_probe(struct conn *member)
{
    int64_t now = now_ns(), patience_ms = client_patience_ms(member->client);
    int64_t pause_ns = ms_to_ns(PROBE_MS) << ns_min(member->probes_count + 1, PROBE_DOUBLINGS_MAX);
    int_least64_t due_ns = member->probe_ns;
    if (now < due_ns || !atomic_compare_exchange_strong(&member->probe_ns, &due_ns, now + pause_ns))
        return;
    member->probes_count++;
    const struct unary_search search = {.deadline_ns = now + ms_to_ns(patience_ms),
                                        .patience_ms = patience_ms,
                                        .only = member->text,
                                        .is_direct = true};
    struct probe *p = check_malloc(sizeof *p);
    p->client = member->client;
    unary_release(unary_first_begin(member->client, unary_status_request(), &search, &p->found,
                                    on_probed, p));
}
