/* proxy.c - a client that may reach its cell through a load balancer.
 *
 * A given endpoint that is not the address of a member counts as a proxy. It may as well be another
 * name of one member, so the rules for a proxy must cost little if it is none:
 *
 *   - A new connection may reach another server, so one that is of no use is replaced (spares.c).
 *   - A new stream may reach another server too (session_link.c).
 *   - A firewall may drop all packets to the members' own addresses. Sessions wait for these only
 *     once, and briefly. Then they ask the proxy's server to forward (route.h). */
#include <string.h>

#include "libcoord/src/inner.h"

enum {
    MEMBER_WAIT_MS_MIN = 10, /* for each later attempt: a refusal names its reason */
};

void proxies_mark(struct coord_client *c)
{
    bool any = false;
    for (struct list *at = c->conns.next; at != &c->conns; at = at->next) {
        struct conn *conn = container_of(at, struct conn, link);
        bool given = false;
        for (uint32_t i = 0; i < c->given_count; i++)
            given |= strcmp(c->endpoints->list[i], conn->text) == 0;
        conn->is_proxy = given && conn->member == 0;
        any |= conn->is_proxy;
    }
    c->has_proxy = any;
}

bool proxy_is_used(const struct coord_client *c)
{
    return c->has_proxy || c->forwarder != NULL;
}

int64_t proxy_member_deadline(struct conn *conn)
{
    struct coord_client *c = conn->client;
    if (!proxy_is_used(c) || conn->is_proxy || conn == c->forwarder)
        return NEVER_NS;
    int_least64_t until_ns = 0;
    int64_t first_ns = now_ns() + ms_to_ns(CONN_DIRECT_MS + 3 * (int64_t)c->round_trip_ms);
    if (atomic_compare_exchange_strong(&c->members_until_ns, &until_ns, first_ns))
        return first_ns;
    return ns_max(until_ns, now_ns() + ms_to_ns(MEMBER_WAIT_MS_MIN));
}

void proxy_member_reached(struct conn *conn)
{
    if (!conn->is_proxy && conn != conn->client->forwarder &&
        atomic_load(&conn->client->members_until_ns) != 0)
        atomic_store(&conn->client->members_until_ns, 0);
}

bool proxy_is_only_way(const struct conn *conn)
{
    return conn->is_proxy && atomic_load(&conn->client->members_until_ns) != 0;
}

bool proxy_hides(const struct conn *member)
{
    int64_t until_ns = member->client->members_until_ns;
    return member->heard_ns == 0 && until_ns != 0 && until_ns <= now_ns();
}
