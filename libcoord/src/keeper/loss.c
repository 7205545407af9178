/* loss.c - decides whether the result of a leader's work means that the leadership is lost.
 *
 * A call often fails before the session learns of the outage or of its own end. So the lock's state
 * alone does not tell. */
#include <stdio.h>

#include "libcoord/src/keeper/keeper.h"

/* A cell counts as silent if it does not answer within SILENT_MS and two round trips. It gets less
 * time if last_unanswered says that it was too slow. */
enum { SILENT_MS = 450, SILENT_AGAIN_MS = 100 };

/* Returns the reason that note_unanswered recorded last, if it did so during the term. */
static enum unanswered last_unanswered(coord_session *s, int64_t term_began_ns)
{
    pthread_mutex_lock(&s->mutex);
    enum unanswered why = s->unanswered_ns >= term_began_ns ? s->unanswered : UNANSWERED_NONE;
    pthread_mutex_unlock(&s->mutex);
    return why;
}

/* Returns whether the cell answers a quorum read in time. A leader without a quorum still answers
 * other reads for a moment. A refusal is an answer too. The thread's error detail is kept. */
static bool cell_answers(const coord_lock *lock, int64_t within_ms)
{
    coord_session *s = coord_lock_session(lock);
    coord_read_options quorum = COORD_READ_OPTIONS_INIT;
    quorum.freshness = COORD_QUORUM;
    coord_stat stat;
    char detail[DETAIL_BYTES];
    (void)snprintf(detail, sizeof detail, "%s", coord_error_detail());
    int64_t patience_ms = within_ms + 2 * (int64_t)s->client->round_trip_ms;
    coord_error e = coord_stat_get_with(s, lock->node->path, &quorum, patience_ms, &stat, NULL);
    detail_set("%s", detail);
    return e != COORD_ERR_TIMEOUT && e != COORD_ERR_CANCELLED && e != COORD_ERR_EXPIRED;
}

bool work_was_interrupted(const coord_lock *lock, coord_error e, int64_t term_began_ns)
{
    return e == COORD_ERR_MAYBE_APPLIED &&
           last_unanswered(coord_lock_session(lock), term_began_ns) == UNANSWERED_CANCELLED;
}

bool work_means_loss(const coord_lock *lock, coord_error e, bool is_stopped, int64_t term_began_ns)
{
    coord_session *s = coord_lock_session(lock);
    if (e == COORD_ERR_JEOPARDY || e == COORD_ERR_EXPIRED || e == COORD_ERR_STALE_SEQUENCER)
        return true;
    if (is_stopped) /* nobody campaigns again, and the caller wants the result of a last write */
        return false;
    if (e == COORD_ERR_CANCELLED) /* the cell gives that answer to a session that was killed */
        return atomic_load(&s->is_killed);
    if (atomic_load(&s->calls.interrupted)) /* the session would refuse the next campaign */
        return false;
    if (e != COORD_ERR_TIMEOUT && e != COORD_ERR_MAYBE_APPLIED && e != COORD_ERR_UNAVAILABLE)
        return false;
    enum unanswered why = last_unanswered(s, term_began_ns);
    if (why == UNANSWERED_IN_OUTAGE)
        return true;
    int64_t asked_ns = now_ns();
    return !cell_answers(lock, why == UNANSWERED_TOO_SLOW ? SILENT_AGAIN_MS : SILENT_MS) ||
           session_had_outage(s, asked_ns); /* the answer may be from a new leader */
}
