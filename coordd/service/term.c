/* term.c - builds what only a leader has when its term begins, and clears it when the term ends.
 *
 * Building and clearing may each take several rounds, because of the budget. The service leads only
 * between the two, and a term begins only when the previous one is cleared. The state does not
 * change while a term begins, because nothing is proposed. */
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"

static bool load_sessions(struct service *sv)
{
    struct state_session session;

    while (state_session_next(sv->state, sv->term_session, &session)) {
        if (!budget_take(&sv->budget, 2 * WORK_ITEM))
            return false;
        leases_begin(sv, &session);
        revoked_begin(sv, session.session);
        if (session.caches)
            caches_begin(sv, session.session);
        sv->term_session = session.session;
    }
    return true;
}

bool service_begin_leading(struct service *sv, uint64_t ballot)
{
    if (sv->term == TERM_ENDS)
        return false;
    if (sv->term == TERM_NONE) {
        sv->term = TERM_BEGINS;
        sv->term_session = 0;
        sv->leading_ballot = ballot;
    }
    if (!load_sessions(sv))
        return false;
    sv->term = TERM_RUNS;
    sv->leading = true;
    sv->term_round = list_empty(&sv->redirects) || confirm_by_lease(sv) ? 0 : confirm_by_round(sv);
    delays_begin(sv);
    sv->progress_at_ns = sv->now_ns + ms_to_ns(PROGRESS_MS);
    effects_note(sv->out, NOTE_SERVING, ballot_plain(ballot), "");
    meters_begin(sv);
    keeps_begin(sv);
    return true;
}

/* Drops the leader's queues in one step, without regard to the budget. */
static void drop_queues(struct service *sv)
{
    admin_drop_all(sv);
    meters_end(sv);
    deliver_drop_all(sv);
    batch_queue_clear(&sv->queue);
}

void service_end_leading(struct service *sv)
{
    sv->leading = false;
    sv->term = TERM_ENDS;
    sv->marks = (struct sweep){0};
    streams_begin_sweep(sv, &sv->dismissal);
    drop_queues(sv);
    step_down_drop(sv);
    sv->root_list_slot = sv->begin_slot = 0;
    sv->round_asked = sv->round_awaited = sv->round_awaited_last = 0;
    sv->askers = (struct askers){0};
    sv->lease_wanted = sv->lease_awaited = false;
}

static bool drop_timers(struct service *sv)
{
    return blocked_own_drop_all(sv) && leases_end(sv) && delays_end(sv) && revoked_end(sv) &&
           caches_end(sv);
}

void term_clear(struct service *sv)
{
    /* The announcement goes first, so that the clients redirected here know a changed list. */
    if (sweep_is_on(&sv->announcement) || !streams_sweep(sv, &sv->dismissal, streams_redirect))
        return;
    sv->delivery.torn_revision = 0;
    if (!drop_timers(sv))
        return;
    sv->term = TERM_NONE;
    sv->budget.unfinished |= status_established(sv); /* the next term is waiting to begin */
}

void term_release(struct service *sv)
{
    sv->budget.until = UINT64_MAX;
    drop_queues(sv);
    (void)drop_timers(sv);
}
