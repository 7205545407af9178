/* check_timers.c - see check_timers.h. */
#include "tests/sim/check_timers.h"

#include <inttypes.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "tests/sim/journal.h"
#include "tests/sim/scratch.h"

/* A client repeats an unanswered KeepAlive on a KeepAlive stream, so only those are followed. */
static uint32_t deferred_count(const struct replica *r, const struct replica_event *e)
{
    const struct client_stream *s =
        e->kind == REPLICA_EVENT_STREAM_MESSAGE ? streams_find(&r->service, e->stream) : NULL;
    return s != NULL && s->kind == REPLICA_STREAM_KEEPALIVE ? s->deferred_count : 0;
}

static bool is_execute(const struct replica *r, const struct replica_event *e)
{
    const struct client_stream *s =
        e->kind == REPLICA_EVENT_STREAM_MESSAGE ? streams_find(&r->service, e->stream) : NULL;
    return s != NULL && s->kind == REPLICA_STREAM_EXECUTE;
}

void check_timers_before(struct timers_check *t, const struct replica *r,
                         const struct replica_event *e)
{
    t->applied = paxos_applied(r->paxos);
    t->round = paxos_round(r->paxos);
    t->deferred_count = deferred_count(r, e);
    t->may_be_report = is_execute(r, e);
}

/* Force stops renewals on purpose, and a flipped bit may be one of the secret. */
static bool is_owed_renewal(const struct replica *r, const Coord__V1__Beat *beat)
{
    const struct lease *l = leases_find(&r->service, beat->session);
    return l != NULL && !l->expiring &&
           state_session_hold(r->state, beat->session) == STATE_HOLD_NONE &&
           state_session_authentic(r->state, beat->session,
                                   slice_of(beat->secret.data, beat->secret.len));
}

static void note(struct timers_check *t, struct waiting_beat beat)
{
    uint32_t at = 0;
    while (at < t->beats_count && t->beats[at].session != beat.session)
        at++;
    if (at == WAITING_BEATS_MAX)
        return;
    t->beats[at] = beat;
    t->beats_count += at == t->beats_count;
}

static void note_message(struct timers_check *t, const struct replica *r,
                         const struct replica_event *e)
{
    struct scratch scratch;
    scratch_init(&scratch);
    const Coord__V1__KeepAliveRequest *m = coord__v1__keep_alive_request__unpack(
        scratch_allocator(&scratch), e->bytes.length, e->bytes.data);
    for (size_t i = 0; i < m->n_beats; i++)
        if (is_owed_renewal(r, m->beats[i]))
            note(t, (struct waiting_beat){.session = m->beats[i]->session,
                                          .ballot = paxos_ballot(r->paxos),
                                          .round = t->round + 1,
                                          .arrived_ns = e->now_ns});
    scratch_release(&scratch);
}

/* False once the leader owes this KeepAlive nothing. */
static bool check_waiting_beat(struct waiting_beat *w, const struct replica *r, int64_t now_ns,
                               bool may_be_report, struct journal *j)
{
    const struct lease *l = leases_find(&r->service, w->session);
    if (l == NULL || !r->service.leading || paxos_ballot(r->paxos) != w->ballot)
        return false;
    w->majority_answered |= confirm_by_lease(&r->service)
                                ? paxos_lease_valid(r->paxos, now_ns)
                                : paxos_round_answered(r->paxos, w->round);
    bool lease_is_over = now_ns - w->arrived_ns >= ms_to_ns(l->ttl_ms);
    if (lease_is_over && w->majority_answered)
        return false;
    if (l->expiring && may_be_report && state_session_witnessed(r->state, w->session))
        return false; /* S1: its witness says that its process is dead */
    if (l->expiring)
        journal_fail(j, VERDICT_SAFETY,
                     "member %" PRIu32 " expires session %" PRIu64 " %" PRId64
                     " ms after it left its KeepAlive waiting, %s",
                     r->config.self, w->session, (now_ns - w->arrived_ns) / NS_PER_MS,
                     lease_is_over ? "and its majority has not answered" : "within its lease");
    return true;
}

void check_timers(struct timers_check *t, const struct replica *r, const struct replica_event *e,
                  struct journal *j)
{
    /* If the step applied entries, the state may not be the one that the KeepAlives met. */
    if (deferred_count(r, e) > t->deferred_count && paxos_applied(r->paxos) == t->applied)
        note_message(t, r, e);
    for (uint32_t i = t->beats_count; i-- > 0;)
        if (!check_waiting_beat(&t->beats[i], r, e->now_ns, t->may_be_report, j))
            t->beats[i] = t->beats[--t->beats_count];
}
