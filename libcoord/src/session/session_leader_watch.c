/* session_leader_watch.c - leaves a silent leader as soon as it has a successor.
 *
 * A session cannot tell a dead machine from a slow leader, or from a lock that stays held. So a
 * session that waits in silence keeps its link, and meanwhile a follower is asked for the leader of
 * a later term. The answer is only a hint: it moves the link, and the lease does not depend on it.
 *
 * An open session without calls or watches asks nobody. Its next KeepAlive finds the silence. */
#include "libcoord/src/session/session_internal.h"

/* Returns whether the session can look for a successor. If its leader has named no term, no
 * other term is known to be later. */
static bool can_follow(const struct client_session *s)
{
    return s->search.endpoints_count > 1 && (s->term != 0 || s->link != CLIENT_LINK_ATTACHED);
}

static bool expects(const struct client_session *s)
{
    return s->state == CLIENT_SESSION_OPENING || s->calls_bytes > 0 || s->watches.count > 0;
}

void client_leader_watch_news(struct client_session *s, const struct client_event *event)
{
    if (event->term <= s->term || !can_follow(s) || client_over(s))
        return;
    s->term = event->term;
    client_link_move(s, event->address);
}

int64_t client_leader_watch_wake(const struct client_session *s)
{
    if (s->expects_since_ns == 0 || s->looks_out || s->link == CLIENT_LINK_NONE)
        return NEVER_NS;
    return ns_max(s->expects_since_ns, s->heard_ns) +
           ms_to_ns(CLIENT_SESSION_LOOKOUT_MS + client_link_trip_ms(s));
}

void client_leader_watch_tick(struct client_session *s, const struct client_event *event)
{
    if (!expects(s) || !can_follow(s)) {
        s->expects_since_ns = 0;
        s->looks_out = false;
    } else if (s->expects_since_ns == 0) {
        s->expects_since_ns = s->now_ns;
    } else if (event->kind == CLIENT_EVENT_TIME && client_leader_watch_wake(s) <= s->now_ns) {
        s->looks_out = true;
    }
    s->out->looks_out = s->looks_out;
}

uint64_t client_session_term(const struct client_session *s)
{
    return s->term;
}
