/* session_window.c - an overloaded cell is asked for less.
 *
 * It refuses calls with THROTTLED. They wait with those that were not sent yet, and
 * after a moment go out again, until their deadline. As TCP does with a network, a
 * session begins with a small window of calls under way, which doubles while all of it
 * is answered; each wave of refusals halves it, and then it grows slowly: so the servers'
 * time goes into work, not into refusing (Jacobson 1988, congestion avoidance).
 *
 * Order: while a caller waits for its call, everybody else's are concurrent with it, so
 * it may be sent again behind them. Not so if the caller has gone on (in_order): it is
 * told of the refusal, and no Release overtakes such a write.
 *
 * Calls that wait in a lock's line are not counted. Else what lets go of something is not
 * held back, and neither are watches. */
#include "libcoord/src/session/session_internal.h"

void client_hold_init(struct client_session *s)
{
    s->window = CLIENT_WINDOW_FIRST;
}

bool client_is_held(const struct client_session *s)
{
    return s->held_until_ns > s->now_ns || s->prompt_count >= s->window;
}

bool client_hold_spares(const struct client_session *s)
{
    if (!client_is_held(s))
        return false;
    for (struct list *at = s->queue.next; at != &s->queue; at = at->next)
        if (container_of(at, struct client_call, link)->in_order)
            return false;
    return true;
}

void client_hold_accepted(struct client_session *s)
{
    if (s->window == CLIENT_WINDOW_MAX || ++s->window_answers < s->window)
        return;
    s->window_answers = 0;
    s->window += s->was_refused ? s->window / CLIENT_WINDOW_GROWTH_PART + 1 : s->window;
    if (s->window > CLIENT_WINDOW_MAX)
        s->window = CLIENT_WINDOW_MAX;
}

void client_hold_refused(struct client_session *s)
{
    if (s->held_until_ns > s->now_ns)
        return;                               /* of the same wave */
    uint32_t under_way = s->prompt_count + 1; /* what was just refused is not counted any more */
    s->window = (under_way < s->window ? under_way : s->window) / 2;
    if (s->window == 0)
        s->window = 1;
    s->window_answers = 0;
    s->was_refused = true;
    s->held_until_ns =
        s->now_ns + (int64_t)prng_between(&s->prng, ms_to_ns(CLIENT_SESSION_THROTTLED_MS) / 2,
                                          ms_to_ns(CLIENT_SESSION_THROTTLED_MS));
}
