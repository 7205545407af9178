/* hedges.c - further connections to a load balancer, while the present one is silent or reaches no
 * leader.
 *
 * The balancer may pass each of them to a hung server too. So the present connection stays in use,
 * and hedges are dialled at intervals. The first hedge that becomes ready replaces it. */
#include "libcoord/src/search/inner.h"

enum {
    HEDGE_MORE_MS = 40, /* each hedge adds this to the time until the next */
    /* The longest hedges_interval_ns, without round trips. It applies from the start if the
     * members' own addresses may work. */
    HEDGE_MS_MAX = 1000,
};

int64_t hedges_interval_ns(const struct remote *r)
{
    int64_t ms = forwarder_is_only_route(r) ? SEARCH_ATTEMPT_MS : HEDGE_MS_MAX;
    ms += HEDGE_MORE_MS * (int64_t)r->hedges.dialled_count;
    return search_timeout_ns(r->search, ns_min(ms, HEDGE_MS_MAX));
}

/* True if the connection is not ready, or has been silent since somebody began to wait. A session's
 * forwarder sends its response headers at once, however slow the leader is, so any bytes from it
 * count. */
static bool is_silent(const struct remote *r)
{
    const struct dialled *c = &r->connections[0];
    return r->hedges.silent_ns > (r->forwards ? c->heard_ns : r->heard_ns) ||
           c->state != DIAL_READY;
}

static bool are_still_wanted(const struct remote *r)
{
    return !r->search->is_closed && (r->is_misled || is_silent(r)) &&
           (r->users_count > 0 ||
            r->search->now_ns - r->hedges.used_ns < ms_to_ns(SEARCH_LINGER_MS));
}

void hedges_stop(struct remote *r)
{
    if (!r->hedges.are_wanted)
        return;
    for (uint32_t slot = 1; slot <= SEARCH_HEDGES_MAX; slot++)
        remote_hang_up(r, slot);
    r->hedges.are_wanted = false;
    r->hedges.dialled_count = 0;
}

static void promote(struct remote *r, uint32_t slot)
{
    struct dialled *hedge = &r->connections[slot];
    bool was_silent = is_silent(r);
    if (was_silent)
        r->superseded = r->number;
    search_order(r, SEARCH_PROMOTE)->slot = slot;
    r->connections[0] = *hedge;
    *hedge = (struct dialled){.state = DIAL_NONE};
    remote_renew(r);
    hedges_stop(r);
    if (was_silent)
        search_wake(r->search);
}

static void dial(struct remote *r)
{
    uint32_t slot = 1 + r->hedges.dialled_count++ % SEARCH_HEDGES_MAX;
    if (r->heard_ns < r->connections[0].since_ns || r->hedges.dialled_count > 1)
        (void)search_order(r, SEARCH_NEXT_ADDRESS);
    search_order(r, SEARCH_DIAL)->slot = slot;
    r->connections[slot] = (struct dialled){.state = DIAL_QUEUED, .since_ns = r->search->now_ns};
}

void hedges_tick(struct remote *r)
{
    if (!r->hedges.are_wanted)
        return;
    if (!are_still_wanted(r)) {
        hedges_stop(r);
        return;
    }
    bool is_queued = r->connections[0].state == DIAL_QUEUED;
    for (uint32_t slot = 1; slot <= SEARCH_HEDGES_MAX; slot++) {
        is_queued |= r->connections[slot].state == DIAL_QUEUED;
        if (r->connections[slot].state == DIAL_READY) {
            promote(r, slot);
            return;
        }
    }
    if (r->hedges.next_ns > r->search->now_ns)
        return;
    if (!is_queued)
        dial(r);
    r->hedges.next_ns = r->search->now_ns + hedges_interval_ns(r);
}

void hedges_want(struct remote *r, int64_t from_ns)
{
    struct hedges *all = &r->hedges;
    if (r->connections[0].state == DIAL_NONE || r->search->is_closed)
        return;
    all->used_ns = r->search->now_ns;
    if (!all->are_wanted)
        all->next_ns = NEVER_NS;
    all->are_wanted = true;
    if (all->dialled_count == 0)
        all->next_ns = ns_min(all->next_ns, from_ns);
}

void hedges_back_up(struct remote *r)
{
    bool may_balance = r->search->has_cell ? r->is_proxy : r->search->given_count == 1;
    if (may_balance && is_silent(r))
        hedges_want(r, r->connections[0].since_ns + hedges_interval_ns(r));
}
