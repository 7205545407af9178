/* renewals.c - answers KeepAlives and cache requests once the leader is confirmed (confirm_soon).
 *
 * On a session's stream, they do not queue behind deferred reads. */
#include "coordd/service/inner.h"

/* A session that is being killed, or has not acknowledged a revoked lock, gets no renewal. So its
 * lease runs out at the client even if the client ignores the revocation. */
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
    return confirm_by_lease(sv) && status_lease_valid(sv);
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

/* Returns the stream's renewal that a request may join. The first never waits for a later round
 * than it did, so further requests cannot put it off. */
static struct renewal *wait_for_confirmation(struct service *sv, struct client_stream *s)
{
    uint64_t round = confirm_soon(sv);
    bool waits = !list_empty(&s->renewing);
    struct renewal *r = &s->renewals[waits && s->renewals[0].round != round];

    if (!waits)
        list_append(&sv->renewals, &s->renewing);
    r->round = round;
    return r;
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
        struct renewal *r = wait_for_confirmation(sv, s);

        r->has_beat = true;
        r->beat_stamp = beat->stamp;
        r->is_authentic = is_authentic(sv, beat);
    }
}

void renewals_cache_later(struct service *sv, struct client_stream *s, uint64_t stamp)
{
    wait_for_confirmation(sv, s)->cache_stamp = stamp;
}

/* Answers the stream's first KeepAlive and cache request. */
static void serve(struct service *sv, struct client_stream *s)
{
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    struct renewal r = s->renewals[0];

    s->renewals[0] = s->renewals[1];
    s->renewals[1] = (struct renewal){0};
    list_remove(&s->renewing);
    if (s->renewals[0].round != 0)
        list_append(&sv->renewals, &s->renewing);
    cache.stamp = r.cache_stamp;
    if (r.has_beat && !s->closing && !step_down_gathered(sv))
        answer(sv, s, s->session, r.beat_stamp, r.is_authentic);
    if (cache.stamp != 0 && !s->closing && !sv->handing_over)
        caches_request(sv, s, &cache, true);
}

void renewals_serve(struct service *sv)
{
    struct list *first;

    /* While lease_awaited is set, keep asking: the awaited heartbeat may not renew the lease. */
    if (sv->lease_awaited || (!list_empty(&sv->renewals) && confirm_by_lease(sv)))
        (void)confirm_soon(sv);
    if (list_empty(&sv->renewals))
        return;
    budget_next_turn(&sv->budget);
    while ((first = list_first(&sv->renewals)) != NULL) {
        struct client_stream *s = container_of(first, struct client_stream, renewing);

        /* A stream that is left over from an earlier term is closing, and its round is void. */
        if ((!s->closing && !confirm_is_done(sv, s->renewals[0].round)) ||
            !budget_take(&sv->budget, WORK_SEND))
            return;
        serve(sv, s);
    }
}
