/* remote.c - the connection to one server, which all sessions and calls of the client share, and
 * when it is replaced.
 *
 * A failed connection is replaced at its next use. The callers pace their attempts. */
#include "libcoord/base/check.h"
#include "libcoord/src/search/inner.h"

/* A refused client keeps its connection this long unless the server has another address, so that it
 * costs the server few handshakes. */
enum { REFUSAL_KEPT_MS = 1000 };
enum {
    LED_KEPT_MS = 500,  /* a dead end causes no hedge this soon after the leader answered */
    ELECTION_MS = 1500, /* the time that the servers get to elect the next leader */
};

static int64_t age_ns(const struct remote *r)
{
    return r->search->now_ns - r->connections[0].since_ns;
}

/* ---- using it ---- */

void remote_renew(struct remote *r)
{
    r->number++;
    r->connections[0].since_ns = r->search->now_ns;
    r->asked_ns = r->led_ns = r->hedges.silent_ns = 0;
    r->is_doubted = r->is_misled = r->has_turned_away = false;
}

/* Dials unless the connection is usable. A full connection is replaced too: proxies allow about 100
 * streams on each, and sessions keep theirs open. */
static void ensure_connection(struct remote *r)
{
    struct dialled *c = &r->connections[0];
    if (c->state == DIAL_NONE || c->state == DIAL_OVER || c->is_full || r->is_doubted) {
        if (r->heard_ns < c->since_ns) /* a stopped server still accepts connections */
            (void)search_order(r, SEARCH_NEXT_ADDRESS);
        (void)search_order(r, SEARCH_DIAL);
        *c = (struct dialled){.state = DIAL_QUEUED};
        remote_renew(r);
    }
    hedges_back_up(r);
}

uint32_t remote_use(struct remote *r)
{
    ensure_connection(r);
    r->users_count++;
    return r->number;
}

uint32_t remote_ask(struct remote *r)
{
    uint32_t connection = remote_use(r);
    if (r->asked_ns <= r->heard_ns)
        r->asked_ns = r->search->now_ns;
    return connection;
}

void remote_hang_up(struct remote *r, uint32_t slot)
{
    if (r->connections[slot].state != DIAL_NONE)
        search_order(r, SEARCH_HANG_UP)->slot = slot;
    r->connections[slot] = (struct dialled){.since_ns = r->connections[slot].since_ns};
    if (slot == 0)
        hedges_stop(r);
}

void remote_leave(struct remote *r)
{
    CHECK(r->users_count > 0);
    r->users_count--;
    if (r->search->is_closed) /* the call may have begun after search_close */
        remote_hang_up(r, 0);
}

void remote_close_if_unused(struct remote *r)
{
    if (r->users_count == 0)
        remote_hang_up(r, 0);
    /* Only errands are left. Drop the stream of KeepAlives, or a standby would keep forwarding
     * it. */
    else if (r->users_count == r->errands_count)
        (void)search_order(r, SEARCH_END_BEATS);
}

struct search_order *remote_begin_errand(struct remote *r, enum errand errand)
{
    struct search_order *order = search_order(r, SEARCH_BEGIN_ERRAND);
    order->errand = errand;
    r->errands_count++;
    return order;
}

void remote_end_errand(struct remote *r, enum errand errand)
{
    search_order(r, SEARCH_END_ERRAND)->errand = errand;
    r->errands_count--;
    remote_leave(r);
}

void remote_begin_beats(struct remote *r)
{
    ensure_connection(r);
    r->beats_heard_ns = r->search->now_ns;
}

/* ---- answers ---- */

/* A message on an earlier connection is ignored, because it proves nothing about the current
 * one. */
void remote_heard(struct remote *r, uint32_t connection)
{
    if (r->number == connection)
        r->heard_ns = r->search->now_ns;
}

void remote_beats_heard(struct remote *r)
{
    r->heard_ns = r->beats_heard_ns = r->search->now_ns;
}

void remote_led(struct remote *r, uint32_t connection)
{
    if (r->number != connection)
        return;
    r->is_misled = false;
    r->led_ns = r->search->now_ns;
    r->hedges.silent_ns = 0;
}

void remote_refused(struct remote *r, uint32_t connection, bool has_other_address)
{
    if (r->number == connection && (has_other_address || age_ns(r) >= ms_to_ns(REFUSAL_KEPT_MS)))
        r->is_doubted = true;
}

/* During an election no server has a leader, and new handshakes would only delay the Attach. So a
 * proxy's connection that has forwarded before is kept for ELECTION_MS. */
static bool may_await_election(struct remote *r)
{
    if (r->dead_end_ns <= r->led_ns)
        r->dead_end_ns = r->search->now_ns;
    return r->forwards && r->led_ns != 0 && r->hedges.silent_ns == 0 &&
           r->search->now_ns - r->dead_end_ns < ms_to_ns(ELECTION_MS);
}

/* Returns when to replace a proxy's connection that has missed the leader. That is not urgent if
 * the members' own addresses may work, or if the proxy has just passed another stream of this
 * connection to the leader. */
static int64_t kept_until_ns(const struct remote *r)
{
    int64_t kept_ns = forwarder_is_only_route(r) ? 0 : hedges_interval_ns(r);
    return ns_max(r->connections[0].since_ns + kept_ns, r->led_ns + ms_to_ns(LED_KEPT_MS));
}

void remote_misled(struct remote *r, uint32_t connection)
{
    if (r->number == connection && r->is_proxy && !may_await_election(r)) {
        r->is_misled = true;
        hedges_want(r, kept_until_ns(r));
    }
}

/* ---- silence ---- */

static bool is_ready(const struct remote *r)
{
    return r->connections[0].state == DIAL_READY;
}

/* A tunnel or firewall may drop all that is sent. A PING would find that out, but a lease may be
 * over by then, so a silent connection is replaced. More often the server is slow, and new
 * connections would not help it. So a connection stays if it is new, or if another of its streams
 * has had an answer. A proxy's connection gets hedges, which may reach a better server. */
void remote_doubt(struct remote *r, uint32_t connection, int64_t since_ns)
{
    int64_t now_ns = r->search->now_ns;
    if (r->number != connection)
        return;
    bool is_silent = r->heard_ns < since_ns;
    if (is_silent && r->is_proxy) {
        r->hedges.silent_ns = ns_max(r->hedges.silent_ns, since_ns);
        /* A forwarder gets a moment to show that only the leader is slow. */
        hedges_want(r, now_ns + ns_min((now_ns - since_ns) / 4, ms_to_ns(SEARCH_ATTEMPT_MS)));
    } else if (is_silent && is_ready(r) && age_ns(r) >= ms_to_ns(SEARCH_TRUSTED_MS)) {
        r->is_doubted = true;
    }
    /* The KeepAlives may end at another server than the streams that are heard. */
    if (r->is_proxy && r->beats_heard_ns < since_ns)
        (void)search_order(r, SEARCH_END_BEATS);
}

/* The silence counts from the oldest unanswered call, because this call's deadline may have been
 * short. A connection that is not ready has its own timeouts. */
void remote_unanswered(struct remote *r, uint32_t connection)
{
    if (!is_ready(r))
        r->asked_ns = 0; /* a wait for a connection does not count as silence */
    else if (r->search->now_ns - r->asked_ns >= ms_to_ns(SEARCH_SILENCE_MS))
        remote_doubt(r, connection, r->asked_ns);
}

void remote_failed(struct remote *r)
{
    r->failed_ns = r->search->now_ns;
}

bool remote_failed_lately(const struct remote *r)
{
    return r->failed_ns > r->heard_ns &&
           r->search->now_ns - r->failed_ns < ms_to_ns(SEARCH_AVOIDED_MS);
}

void remote_broke(struct remote *r)
{
    r->broke_ns = r->search->now_ns;
}
