/* session_link.c - finding the leader and staying with it.
 *
 *   NONE --pause over--> CONNECTING --up--> BEGINNING --begun--> ATTACHED
 *     ^                      |                  |                   |
 *     +--- all were tried ---+-- down, silent, redirected elsewhere +
 *
 * leader_search.h chooses the servers and the pauses. */
#include "libcoord/src/session/session_internal.h"

static void connect_to_current(struct client_session *s)
{
    s->link = CLIENT_LINK_CONNECTING;
    s->link_number++;
    s->link_since_ns = s->now_ns;
    s->excuses_count = 0;
    struct client_effect *e = client_effect_add(s, CLIENT_EFFECT_CONNECT);
    e->address = leader_search_address(&s->search);
    e->link = s->link_number;
}

void client_link_pace(struct client_session *s, uint64_t sessions_count, uint32_t quorum_trip_ms)
{
    enum { QUORUM_TRIP_MS_MAX = 1000 }; /* servers close a slower link */
    if (sessions_count == 0)
        return;
    s->cell_sessions_count = sessions_count;
    s->quorum_trip_ms = (uint32_t)ns_min(quorum_trip_ms, QUORUM_TRIP_MS_MAX);
}

uint32_t client_link_timeout_ms(const struct client_session *s, uint32_t most_ms, uint32_t part)
{
    return (s->ttl_ms / part < most_ms ? s->ttl_ms / part : most_ms) + client_link_trip_ms(s);
}

void client_link_renew(struct client_session *s)
{
    if (s->beat_since_ns == 0)
        s->beat_at_ns = s->now_ns;
}

/* Forgets the stream, so that whatever still comes from it has no effect. */
static void unlink_stream(struct client_session *s)
{
    s->expects_queue |= s->link == CLIENT_LINK_ATTACHED;
    if (s->link == CLIENT_LINK_ATTACHED)
        client_calls_unlinked(s);
    if (s->link == CLIENT_LINK_ATTACHED || s->link == CLIENT_LINK_BEGINNING)
        client_watches_unlinked(s);
    client_cache_unlinked(s);
    s->link = CLIENT_LINK_NONE;
    s->beat_since_ns = s->echo_since_ns = s->excused_until_ns = 0;
    s->transfer_ns = s->own_transfer_ns = 0;
    s->proxied = false;
    s->retry_at_ns = NEVER_NS;
}

static void connect_or_pause(struct client_session *s, bool has_next)
{
    if (has_next) {
        connect_to_current(s);
        return;
    }
    s->retry_at_ns = s->now_ns + leader_search_pause(&s->search, &s->prng);
    client_effect_add(s, CLIENT_EFFECT_DISCONNECT);
}

void client_link_drop(struct client_session *s)
{
    bool stands = s->link != CLIENT_LINK_NONE;
    unlink_stream(s);
    if (stands)
        client_effect_add(s, CLIENT_EFFECT_DISCONNECT);
}

void client_link_lost(struct client_session *s, int64_t avoid_ms)
{
    unlink_stream(s);
    connect_or_pause(s, leader_search_lost(&s->search, s->now_ns, avoid_ms));
}

void client_link_again(struct client_session *s, const char *address)
{
    leader_search_again(&s->search, address);
    unlink_stream(s);
    connect_to_current(s);
}

void client_session_locate(struct client_session *s, const struct client_session_config *config)
{
    leader_search_init(&s->search, config, &s->prng);
    s->term = config->term;
    s->retry_at_ns = 0;
    s->round_trip_ms = config->round_trip_ms;
}

void client_link_members(struct client_session *s, const Coord__V1__MemberList *list)
{
    if (leader_search_members(&s->search, list, s->proxied))
        s->out->members = list;
}

void client_link_redirect(struct client_session *s, const char *address)
{
    if (s->link == CLIENT_LINK_NONE)
        return;
    bool has_next =
        leader_search_redirect(&s->search, s->now_ns, address, s->proxied, &s->out->named_leader);
    unlink_stream(s);
    connect_or_pause(s, has_next);
}

void client_link_move(struct client_session *s, const char *address)
{
    bool begins = s->link == CLIENT_LINK_CONNECTING || s->link == CLIENT_LINK_BEGINNING;
    s->expects_queue = true;
    if (!leader_search_move(&s->search, address, begins))
        return;
    unlink_stream(s);
    connect_to_current(s);
}

void client_link_up(struct client_session *s, const struct client_event *event)
{
    if (s->link != CLIENT_LINK_CONNECTING)
        return;
    s->link = CLIENT_LINK_BEGINNING;
    s->proxied = event->proxied;
    if (event->address != NULL)
        leader_search_forwarded(&s->search, event->address);
    s->has_jury = event->of_jury;
    if (s->has_jury) /* the wait for its turn does not count */
        s->link_since_ns = s->now_ns;
    s->beats_inside = (event->alone || s->proxied) && s->beats_unheard < CLIENT_BEATS_UNHEARD_MAX;
    if (s->id == 0 && s->open_sent_ns == 0)
        s->open_sent_ns = s->now_ns;
    client_wire_begin(s);
    /* In the same message, so that no answer which the server holds for this
     * session comes before the events that belong before it. */
    s->sending = s->out->count;
    client_watches_send(s);
}

void client_link_attached(struct client_session *s)
{
    s->link = CLIENT_LINK_ATTACHED;
    leader_search_found(&s->search, s->proxied, &s->prng);
    s->search.timeout_ms = client_link_timeout_ms(s, CLIENT_SESSION_BEGIN_TIMEOUT_MS,
                                                  CLIENT_SESSION_BEGIN_TIMEOUT_PART);
    /* An Attach that is given up still takes its place in the log, and voids the next one's. */
    while (s->has_jury && s->search.timeout_ms < CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS &&
           ms_to_ns(s->search.timeout_ms) < 2 * (s->now_ns - s->link_since_ns))
        s->search.timeout_ms *= 2;
    s->beat_since_ns = 0;
    s->beat_at_ns = s->now_ns;
    s->heard_ns = s->now_ns;
}

enum { QUEUE_NS_PER_SESSION = 150000 }; /* a leader's time for one Attach and one KeepAlive */

/* Returns how much longer an answer may take after a change of leader. All sessions of the cell
 * attach then, and this one may be the last in their queue. */
static int64_t queue_ns(const struct client_session *s)
{
    if (!s->expects_queue || s->has_jury)
        return 0;
    uint64_t most = (uint64_t)ms_to_ns(s->ttl_ms / 2) / QUEUE_NS_PER_SESSION;
    return (int64_t)(s->cell_sessions_count < most ? s->cell_sessions_count : most) *
           QUEUE_NS_PER_SESSION;
}

/* A jury has no other server to turn to, and its next link costs five streams and a block. */
static int64_t beat_timeout_ns(const struct client_session *s)
{
    if (s->has_jury)
        return ms_to_ns(client_link_timeout_ms(s, CLIENT_SESSION_BEGIN_TIMEOUT_MAX_MS,
                                               CLIENT_SESSION_BEGIN_TIMEOUT_PART));
    return queue_ns(s) + ms_to_ns(client_link_timeout_ms(s, CLIENT_SESSION_BEAT_TIMEOUT_MS,
                                                         CLIENT_SESSION_BEAT_TIMEOUT_PART));
}

void client_link_keepalive(struct client_session *s, const struct client_event *event)
{
    if (event->status == ERR_NOT_LEADER) {
        /* Ignore the redirect of a server that the session has left. */
        if (s->link != CLIENT_LINK_ATTACHED || s->beat_since_ns == 0 ||
            (event->link != 0 && event->link != s->link_number))
            return;
        if (s->proxied) /* that was another stream, and the next one may reach the leader */
            s->beat_at_ns =
                ns_min(s->beat_at_ns, s->now_ns + ms_to_ns(CLIENT_SESSION_BACKOFF_MIN_MS));
        else
            client_link_redirect(s, event->address);
        return;
    }
    if (s->id == 0 || s->beat_last_ns == 0 || event->stamp > (uint64_t)s->beat_last_ns)
        return; /* this session has sent no such KeepAlive */
    if (event->status == ERR_EXPIRED) {
        client_gone(s);
        return;
    }
    if (event->status == ERR_CANCELLED) {
        client_killed(s);
        return;
    }
    bool held = event->status == ERR_NOT_HELD;
    if (event->status != ERR_OK && !held)
        return; /* as if there had been no answer */
    client_link_pace(s, event->sessions_count, event->quorum_trip_ms);
    int64_t stamp = (int64_t)event->stamp;
    if (s->beat_since_ns != 0 && stamp >= s->beat_since_ns) {
        s->beat_since_ns = 0;
        /* The leader withholds the renewal until a Release arrives, which is on its way. */
        s->beat_at_ns = s->beat_last_ns +
                        (held ? ms_to_ns(CLIENT_SESSION_BEAT_RETRY_MS) : ms_to_ns(s->ttl_ms) / 3);
        /* This answer was read late, and the next one may be too. */
        if (s->now_ns - s->beat_last_ns > beat_timeout_ns(s))
            s->beat_at_ns = s->now_ns;
        s->heard_ns = s->now_ns;
        /* A slow answer shows that the leader has not worked off its queue yet. */
        s->expects_queue &=
            s->now_ns - stamp > ms_to_ns(CLIENT_SESSION_BEAT_RETRY_MS + client_link_trip_ms(s));
    }
    if (!held)
        client_believe(s, stamp);
}

/* Returns when to send an early KeepAlive, because calls wait for a silent server. */
static int64_t probe_at(const struct client_session *s)
{
    if (s->prompt_count == 0 || s->beat_since_ns != 0)
        return NEVER_NS;
    return s->heard_ns + ms_to_ns(CLIENT_SESSION_PROBE_MS);
}

static int64_t begin_timeout_ns(const struct client_session *s)
{
    return ms_to_ns(leader_search_timeout_ms(&s->search)) + queue_ns(s);
}

/* Returns when the link is given up for silence. While a large message advances, the answer may be
 * behind it, and a new link would only begin that message again. A proxy may pass the connection's
 * other streams to another server, so they prove nothing about the session's own.
 *
 * Invariant: a session does not leave a link for silence while its own large message advances. */
static int64_t silence_at(const struct client_session *s)
{
    int64_t at = NEVER_NS;
    if (s->has_jury && s->link == CLIENT_LINK_CONNECTING)
        return at;
    if (s->link == CLIENT_LINK_CONNECTING || s->link == CLIENT_LINK_BEGINNING)
        at = ns_max(s->link_since_ns, s->proxied ? s->own_transfer_ns : s->transfer_ns) +
             begin_timeout_ns(s) + (s->has_jury ? beat_timeout_ns(s) : 0);
    else if (s->beat_since_ns != 0)
        at = ns_max(s->beat_since_ns, s->transfer_ns) + beat_timeout_ns(s);
    if (s->echo_since_ns != 0)
        at = ns_min(at, ns_max(s->echo_since_ns, s->own_transfer_ns) +
                            ms_to_ns(client_link_timeout_ms(s, CLIENT_SESSION_DEAF_MS,
                                                            CLIENT_SESSION_DEAF_PART)));
    return ns_max(at, s->excused_until_ns);
}

/* While the client did not run, its request may not have left. The server gets that time again,
 * once for each round trip. */
static void excuse(struct client_session *s, int64_t late_ns)
{
    uint32_t most = s->link == CLIENT_LINK_ATTACHED ? 1 : CLIENT_BEGIN_ROUND_TRIPS;
    if (late_ns < ms_to_ns(CLIENT_SESSION_LATE_MS) || s->excuses_count >= most)
        return;
    s->excuses_count++;
    s->excused_until_ns = s->now_ns + ns_min(late_ns, beat_timeout_ns(s));
}

static void silent(struct client_session *s)
{
    int64_t since_ns = s->link == CLIENT_LINK_ATTACHED ? s->beat_since_ns : s->link_since_ns;
    bool expected_queue = s->expects_queue;
    if (s->link != CLIENT_LINK_ATTACHED)
        leader_search_timed_out(&s->search, s->proxied);
    client_link_lost(s, s->proxied ? CLIENT_SESSION_REFUSED_MS
                                   : client_link_timeout_ms(s, CLIENT_SESSION_SUSPECT_MS,
                                                            CLIENT_SESSION_BEGIN_TIMEOUT_PART));
    /* Silence shows no change of leader. The network may have lost the other connections too. */
    s->expects_queue = expected_queue;
    /* A new stream to the next server takes the place of the silent one; if there
     * is none yet, connect_or_pause asked to drop it. Either is the last effect. */
    s->out->list[s->out->count - 1].silent_since_ns = since_ns;
}

/* Behind a proxy, a KeepAlive on another stream may be answered by a new leader while this stream
 * ends at the old one, or nowhere. Every server answers a read without a kind at once. */
static void ask_for_echo(struct client_session *s)
{
    const Coord__V1__Read nothing = COORD__V1__READ__INIT;
    s->echo_since_ns = s->now_ns;
    client_wire_message(s, CLIENT_FIELD_READ, &nothing.base, s->next_read_seq++);
}

/* Sends a KeepAlive. A repeated one goes on the separate KeepAlive stream, and so do all later ones
 * of this link. On the session's own stream, the server ignores them or they wait behind calls. */
static void beat(struct client_session *s)
{
    int64_t retry_ms = CLIENT_SESSION_BEAT_RETRY_MS + s->quorum_trip_ms;
    if (s->has_jury)
        retry_ms = ns_max(retry_ms, beat_timeout_ns(s) / NS_PER_MS / 2);
    if (s->beat_since_ns == 0) {
        s->beat_since_ns = s->now_ns;
        s->excuses_count = 0;
        if (s->proxied) /* a proxy may pass the other stream to any server */
            s->beats_inside = s->beats_unheard < CLIENT_BEATS_UNHEARD_MAX;
    } else {
        s->beats_inside = false;
    }
    if (s->beats_inside) {
        s->beats_unheard++;
        retry_ms =
            client_link_timeout_ms(s, CLIENT_SESSION_BEAT_RETRY_MS, CLIENT_SESSION_BEAT_RETRY_PART);
    }
    s->beat_last_ns = s->now_ns;
    s->beat_at_ns = s->now_ns + ms_to_ns(retry_ms) + queue_ns(s) / 2;
    client_wire_beat(s);
    if (s->proxied && !s->beats_inside && s->echo_since_ns == 0)
        ask_for_echo(s);
}

/* Returns when a jury's session sends its next KeepAlive between two links. It may stay unanswered.
 */
static int64_t unlinked_beat_at(const struct client_session *s)
{
    if (!s->has_jury || s->link == CLIENT_LINK_ATTACHED || s->state == CLIENT_SESSION_OPENING)
        return NEVER_NS;
    return s->beat_last_ns + ms_to_ns(s->ttl_ms / CLIENT_SESSION_BEAT_TIMEOUT_PART);
}

/* Only TIME shows that an answer is missing. With any other event it may be waiting to be read. */
void client_link_tick(struct client_session *s, const struct client_event *event)
{
    bool judges = event->kind == CLIENT_EVENT_TIME;
    if (judges) {
        s->own_transfer_ns = event->own_transfer_ns;
        s->transfer_ns = ns_max(event->transfer_ns, event->own_transfer_ns);
    }
    if (judges && silence_at(s) <= s->now_ns)
        excuse(s, event->late_ns);
    if (judges && silence_at(s) <= s->now_ns)
        silent(s);
    if (s->link == CLIENT_LINK_NONE && s->retry_at_ns <= s->now_ns) {
        leader_search_resume(&s->search, s->now_ns);
        connect_to_current(s);
    }
    if (unlinked_beat_at(s) <= s->now_ns) {
        s->beat_last_ns = s->now_ns;
        client_wire_beat(s);
    }
    if (s->link != CLIENT_LINK_ATTACHED)
        return;
    if ((s->beat_at_ns <= s->now_ns && (judges || s->beat_since_ns == 0)) ||
        probe_at(s) <= s->now_ns)
        beat(s);
}

int64_t client_link_wake(const struct client_session *s)
{
    int64_t at = s->link == CLIENT_LINK_NONE ? s->retry_at_ns : silence_at(s);
    if (s->link == CLIENT_LINK_ATTACHED)
        return ns_min(at, ns_min(s->beat_at_ns, probe_at(s)));
    return ns_min(at, unlinked_beat_at(s));
}
