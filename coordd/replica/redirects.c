/* redirects.c - clients that come while nobody leads.
 *
 * Sent away at once they would ask one member after the other, with pauses that grow, and
 * hear of the next leader a while after everybody else. So they wait here until this member
 * knows one, but not as long as they are patient. Their first message is dropped: whoever is
 * redirected says all of it again. */
#include "coordd/replica/inner.h"
#include "libcoord/base/units.h"

/* Whom we follow leads no longer, or we shall hear so, if our link to it is down. */
static bool knows_leader(const struct replica *r)
{
    uint32_t leader = paxos_leader(r->paxos);

    for (uint32_t i = 0; i < r->config.members_count; i++)
        if (r->config.members[i].id == leader)
            return leader != r->config.self && (r->links_up >> i & 1) != 0;
    return false;
}

void redirect_link(struct replica *r, uint32_t peer, bool up)
{
    for (uint32_t i = 0; i < r->config.members_count; i++)
        if (r->config.members[i].id == peer)
            r->links_up = up ? r->links_up | 1u << i : r->links_up & ~(1u << i);
}

bool redirects_take(struct replica *r, struct client_stream *s)
{
    if (!list_empty(&s->redirects))
        return true; /* it says more */
    if (s->kind != REPLICA_STREAM_SESSION || s->begun || knows_leader(r))
        return false;
    s->redirect_until_ns = r->now_ns + ms_to_ns(REDIRECT_WAIT_MS);
    list_append(&r->redirects, &s->redirects);
    return true;
}

void redirects_tick(struct replica *r)
{
    bool known = r->leading || knows_leader(r);
    struct list *first;

    while ((first = list_first(&r->redirects)) != NULL) {
        struct client_stream *s = container_of(first, struct client_stream, redirects);

        if (!known && s->redirect_until_ns > r->now_ns)
            return;
        list_remove(first);
        streams_redirect(r, s);
    }
}

int64_t redirects_wake_at(const struct replica *r)
{
    const struct list *first = list_first(&r->redirects);

    return first == NULL ? NEVER_NS
                         : container_of(first, struct client_stream, redirects)->redirect_until_ns;
}
