/* leader_watches.c - clients that ask a follower for the next leader (AwaitLeader).
 *
 * A leader whose machine has died tells its clients nothing, so a follower does. A waiting stream
 * causes no messages. It counts among the server's streams, which are bounded. A member that stays
 * without a leader may be cut off itself, so it sends its clients away to ask another. */
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"

/* Returns the current leader's ballot, or 0 if this member neither leads nor follows a leader. */
static uint64_t present_term(const struct service *sv)
{
    return sv->leading || status_follows(sv) ? status_ballot(sv) : 0;
}

static void answer(struct service *sv, struct client_stream *s)
{
    Coord__V1__Redirect redirect = COORD__V1__REDIRECT__INIT;

    redirect.term = present_term(sv);
    redirect.leader = redirect.term != 0 ? status_leader(sv) : 0;
    streams_redirect_to(sv, s, redirect);
}

void leader_watches_add(struct service *sv, struct client_stream *s, uint64_t after_term)
{
    list_remove(&s->redirects);
    s->known_term = present_term(sv);
    s->redirect_until_ns = sv->now_ns + ms_to_ns(REDIRECT_WAIT_MS);
    if (sv->leading || s->known_term > after_term)
        answer(sv, s);
    else
        list_append(&sv->leader_watches, &s->redirects);
}

static struct client_stream *oldest(const struct service *sv)
{
    return container_of_or_null(list_first(&sv->leader_watches), struct client_stream, redirects);
}

int64_t leader_watches_wake_at(const struct service *sv)
{
    const struct client_stream *s = oldest(sv);

    if (s == NULL)
        return NEVER_NS;
    if (present_term(sv) > s->known_term)
        return sv->now_ns;
    return ns_max(s->redirect_until_ns,
                  status_leader_heard_ns(sv) + status_lease_ns(sv) + ms_to_ns(REDIRECT_WAIT_MS));
}

void leader_watches_tick(struct service *sv)
{
    while (leader_watches_wake_at(sv) <= sv->now_ns && budget_left(&sv->budget)) {
        struct client_stream *s = oldest(sv);

        list_remove(&s->redirects);
        answer(sv, s);
    }
}
