/* spares.c - further connections to a load balancer, while the present one is silent or of no use.
 *
 * The balancer may pass each of them to a hung member, or to none. So the present connection stays
 * in use, and spares are dialled one after the other until a server answers on one. That one
 * replaces it. */
#include "libcoord/base/check.h"
#include "libcoord/src/search/inner.h"

enum {
    SPARE_MS = 250,           /* between two, if there is no other way into the cell */
    SPARE_MORE_MS = 40,       /* for each one so far */
    SPARE_UNSURE_MS = 1000,   /* if there may be one, and at most after a quick handshake */
    SPARE_SLOW_MS = 2000,     /* at most, after a slow handshake */
    SPARE_SLOW_PART = 6,      /* of the lease: likewise */
    SPARE_HURRY_PERCENT = 40, /* of the lease: in this last part, spares are not put off */
    UNUSED_MS = 2000,         /* after the last stream was opened, unless one still stands */
    REMEMBERED_MS = 60000,    /* a slow handshake says nothing of the servers' load after that */
};

static void note_handshake(struct remote *r, const struct dialled *c)
{
    r->spares.took_ns = c->ready_ns - c->since_ns;
    r->spares.ready_ns = c->ready_ns;
}

int64_t spares_handshake_ns(const struct remote *r)
{
    bool is_recent = r->search->now_ns - r->spares.ready_ns < ms_to_ns(REMEMBERED_MS);
    return is_recent ? r->spares.took_ns : 0;
}

/* In a crowd, a slow handshake shows a lack of CPU time, and further ones would add to it. But each
 * spare may go to a hung server, so a lease must last for several. */
static int64_t slow_interval_ns(const struct remote *r)
{
    const struct client_search *s = r->search;
    int64_t most_ns = search_is_crowded(s) ? ms_to_ns(SPARE_SLOW_MS) : 0;
    if (s->sessions_count > 0)
        most_ns = ns_min(most_ns, ms_to_ns(s->ttl_ms) / SPARE_SLOW_PART);
    return ns_min(2 * spares_handshake_ns(r), most_ns);
}

static int64_t quick_interval_ns(const struct remote *r)
{
    int64_t ms = forwarder_is_only_way(r) ? SPARE_MS : SPARE_UNSURE_MS;
    ms += SPARE_MORE_MS * (int64_t)r->spares.dialled_count;
    return ms_to_ns(ns_min(ms, SPARE_UNSURE_MS));
}

static int64_t interval_ns(const struct remote *r)
{
    return ns_max(quick_interval_ns(r), slow_interval_ns(r)) + search_patience_ns(r->search, 0);
}

/* A balancer shares its turns among all clients, so in a crowd some are passed to a hung or cut-off
 * server several times in a row (SR6). */
int64_t spares_hurry_at(const struct client_search *s)
{
    return s->lease_until_ns - ms_to_ns(s->ttl_ms) * SPARE_HURRY_PERCENT / 100;
}

/* When to follow a connection that no server has answered. */
static int64_t next_dial_at(const struct remote *r, int64_t dialled_ns)
{
    int64_t until_hurry_ns = spares_hurry_at(r->search) - dialled_ns;
    return dialled_ns + ns_max(quick_interval_ns(r), ns_min(interval_ns(r), until_hurry_ns));
}

/* A forwarder greets each stream at once, however slow the leader is. */
static bool is_silent(const struct remote *r)
{
    const struct dialled *c = &r->connections[0];
    return r->spares.silent_ns > (r->forwards ? c->heard_ns : r->heard_ns) ||
           c->state != DIAL_READY;
}

static bool are_still_wanted(const struct remote *r)
{
    return !r->search->is_closed && (r->is_misled || is_silent(r)) &&
           (r->users_count > 0 || r->search->now_ns - r->spares.used_ns < ms_to_ns(UNUSED_MS));
}

void spares_stop(struct remote *r)
{
    if (!r->spares.are_wanted)
        return;
    for (uint32_t slot = 1; slot <= SEARCH_SPARES_MAX; slot++)
        remote_hang_up(r, slot);
    r->spares.are_wanted = false;
    r->spares.dialled_count = 0;
}

static void promote(struct remote *r, uint32_t slot)
{
    struct dialled *spare = &r->connections[slot];
    bool was_silent = is_silent(r);
    if (was_silent)
        r->superseded = r->number;
    note_handshake(r, spare);
    search_order(r, SEARCH_PROMOTE)->slot = slot;
    r->connections[0] = *spare;
    *spare = (struct dialled){.state = DIAL_NONE};
    remote_renew(r);
    spares_stop(r);
    if (was_silent)
        search_wake(r->search);
}

/* When a server last answered the TLS handshake of a connection that is not ready yet; or 0. */
static int64_t answered_at(const struct remote *r)
{
    int64_t at_ns = 0;
    for (uint32_t slot = 0; slot <= SEARCH_SPARES_MAX; slot++)
        if (r->connections[slot].state == DIAL_CONNECTING)
            at_ns = ns_max(at_ns, r->connections[slot].answered_ns);
    return at_ns;
}

/* That server lives. A server skips the handshake of a client that has hung up. */
static void await_answered(struct remote *r)
{
    int64_t at_ns = answered_at(r);
    if (at_ns == 0)
        return;
    for (uint32_t slot = 1; slot <= SEARCH_SPARES_MAX; slot++)
        if (r->connections[slot].answered_ns == 0 && r->connections[slot].since_ns < at_ns)
            remote_hang_up(r, slot);
    r->spares.next_ns = ns_max(r->spares.next_ns, at_ns + interval_ns(r));
}

static void dial(struct remote *r)
{
    int64_t answered_ns = answered_at(r);
    CHECK(answered_ns == 0 || r->search->now_ns - answered_ns >= ms_to_ns(SPARE_MS)); /* SR5 */
    uint32_t slot = 1 + r->spares.dialled_count++ % SEARCH_SPARES_MAX;
    if (r->heard_ns < r->connections[0].since_ns || r->spares.dialled_count > 1)
        (void)search_order(r, SEARCH_NEXT_ADDRESS);
    search_order(r, SEARCH_DIAL)->slot = slot;
    r->connections[slot] = (struct dialled){.state = DIAL_QUEUED, .since_ns = r->search->now_ns};
}

void spares_tick(struct remote *r)
{
    if (!r->spares.are_wanted)
        return;
    if (!are_still_wanted(r)) {
        const struct dialled *first = &r->connections[0];
        if (r->search->has_tls && first->ready_ns > first->since_ns)
            note_handshake(r, first);
        spares_stop(r);
        return;
    }
    bool is_queued = r->connections[0].state == DIAL_QUEUED;
    for (uint32_t slot = 1; slot <= SEARCH_SPARES_MAX; slot++) {
        is_queued |= r->connections[slot].state == DIAL_QUEUED;
        if (r->connections[slot].state == DIAL_READY) {
            promote(r, slot);
            return;
        }
    }
    await_answered(r);
    if (r->spares.next_ns > r->search->now_ns)
        return;
    if (!is_queued)
        dial(r);
    r->spares.next_ns = next_dial_at(r, r->search->now_ns);
}

void spares_want(struct remote *r, int64_t from_ns)
{
    struct spares *all = &r->spares;
    if (r->connections[0].state == DIAL_NONE || r->search->is_closed)
        return;
    all->used_ns = r->search->now_ns;
    if (!all->are_wanted)
        all->next_ns = NEVER_NS;
    all->are_wanted = true;
    if (all->dialled_count == 0)
        all->next_ns = ns_min(all->next_ns, from_ns);
}

void spares_back_up(struct remote *r)
{
    bool may_balance = r->search->has_cell ? r->is_proxy : r->search->given_count == 1;
    if (may_balance && is_silent(r))
        spares_want(r, next_dial_at(r, r->connections[0].since_ns));
}
