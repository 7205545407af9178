/* renewals.c - answers KeepAlives and waiting cache requests, while the leader has its own lease.
 * With distrusts_clocks, a KeepAlive needs a quorum round instead, and no cache lease is granted.
 *
 * The leader's lease can lapse between two heartbeats. KeepAlives then wait for the next heartbeat
 * if it is due within RENEWAL_WAIT_MS, and otherwise ask for a round. On a session's stream, they
 * do not queue behind deferred reads. */
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"

/* A session that is being killed, or has a revoked lock, gets no renewal. So its lease runs out at
 * the client even if the client ignores the revocation. */
Coord__V1__Status renewals_renew(struct service *sv, struct lease *l)
{
    switch (state_session_hold(sv->state, l->session)) {
    case STATE_HOLD_NONE:
        leases_renew(sv, l);
        return COORD__V1__STATUS__OK;
    case STATE_HOLD_REVOKED:
        return COORD__V1__STATUS__NOT_HELD;
    case STATE_HOLD_KILLED:
        break;
    }
    return COORD__V1__STATUS__CANCELLED;
}

bool renewals_may_answer(const struct service *sv)
{
    return !sv->config->distrusts_clocks && status_lease_valid(sv);
}

static bool is_authentic(const struct service *sv, const Coord__V1__Beat *beat)
{
    return state_session_authentic(sv->state, beat->session,
                                   slice_of(beat->secret.data, beat->secret.len));
}

static void answer(struct service *sv, struct client_stream *s, uint64_t session, uint64_t stamp,
                   bool authentic)
{
    struct lease *l = leases_find(sv, session);
    Coord__V1__BeatAnswer a = COORD__V1__BEAT_ANSWER__INIT;

    if (l != NULL && l->expiring)
        return; /* the session's expiry has begun, and is not applied yet */
    a.session = session;
    a.stamp = stamp;
    a.status = l != NULL && authentic ? renewals_renew(sv, l) : COORD__V1__STATUS__EXPIRED;
    streams_beat_answer(sv, s, &a);
}

void renewals_answer(struct service *sv, struct client_stream *s, const Coord__V1__Beat *beat)
{
    answer(sv, s, beat->session, beat->stamp, is_authentic(sv, beat));
}

/* ---- waiting ---- */

void renewals_renew_unanswered(struct service *sv, uint64_t session, ProtobufCBinaryData secret)
{
    struct lease *l = leases_find(sv, session);

    if (l != NULL && !l->expiring &&
        state_session_authentic(sv->state, session, slice_of(secret.data, secret.len)))
        (void)renewals_renew(sv, l);
}

void renewals_want_lease(struct service *sv)
{
    sv->lease_awaited = true;
    if (status_heartbeat_at(sv) - sv->now_ns > ms_to_ns(RENEWAL_WAIT_MS))
        service_want_lease(sv);
}

static void wait_for_lease(struct service *sv, struct client_stream *s)
{
    if (list_empty(&s->renewal.place))
        list_append(&sv->renewals, &s->renewal.place);
    renewals_want_lease(sv);
}

/* With distrusts_clocks the KeepAlive is not answered. The client sends it again on a KeepAlive
 * stream. */
void renewals_beat(struct service *sv, struct client_stream *s, const Coord__V1__Beat *beat)
{
    if (renewals_may_answer(sv)) {
        renewals_answer(sv, s, beat);
        return;
    }
    renewals_renew_unanswered(sv, beat->session, beat->secret);
    if (!sv->config->distrusts_clocks) {
        s->renewal.has_beat = true;
        s->renewal.beat_stamp = beat->stamp;
        s->renewal.is_authentic = is_authentic(sv, beat);
        wait_for_lease(sv, s);
    }
}

void renewals_cache_later(struct service *sv, struct client_stream *s, uint64_t stamp)
{
    s->renewal.cache_stamp = stamp;
    wait_for_lease(sv, s);
}

/* Answers the stream's waiting KeepAlive and cache request. Requests left over from an earlier term
 * are skipped, because their stream is closing. */
static void serve(struct service *sv, struct client_stream *s)
{
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    bool has_beat = s->renewal.has_beat;

    cache.stamp = s->renewal.cache_stamp;
    s->renewal.has_beat = false;
    s->renewal.cache_stamp = 0;
    if (has_beat && !s->closing && !step_down_gathered(sv))
        answer(sv, s, s->session, s->renewal.beat_stamp, s->renewal.is_authentic);
    if (cache.stamp != 0 && !s->closing && !sv->handing_over)
        caches_request(sv, s, &cache);
}

void renewals_serve(struct service *sv)
{
    struct list *first;

    /* While lease_awaited is set, keep asking: the awaited heartbeat may not renew the lease. */
    if (list_empty(&sv->renewals) && !sv->lease_awaited)
        return;
    if (!renewals_may_answer(sv)) {
        renewals_want_lease(sv);
        return;
    }
    budget_next_turn(&sv->budget);
    while ((first = list_first(&sv->renewals)) != NULL && budget_take(&sv->budget, WORK_SEND)) {
        list_remove(first);
        serve(sv, container_of(first, struct client_stream, renewal.place));
    }
}
