/* command.c - exactly once, then to the handler. See command.h and session.h. */
#include "coordd/state/command.h"

#include "coordd/state/hand_over.h"
#include "coordd/state/lock.h"
#include "coordd/state/semaphore.h"
#include "coordd/state/session.h"
#include "coordd/state/transient.h"

/* The number was applied before, or was passed over. */
static void repeat(struct step *step, const struct session *session)
{
    uint64_t seq = step->command->seq;
    const struct kept *kept = kept_find(session, seq);
    if (kept != NULL) {
        step_answer_again(step, kept_answer(kept));
        return;
    }
    const struct claim *claim = claim_of_seq(session, seq);
    if (claim != NULL && !claim_is_held(claim))
        return; /* in line: the answer comes with the grant */
    step_answer_unapplied(step, ERR_MAYBE_APPLIED,
                          "seq: was skipped, or its answer is no longer stored; not applied now");
}

/* Is this a number to apply? If not, it has been dealt with. */
static bool admit(struct step *step)
{
    struct state *s = step->state;
    const Coord__V1__Command *c = step->command;
    struct session *session = sessions_find(s, c->session);
    if (session == NULL || session->keep != NULL || session->zookeeper) {
        step_answer_unapplied(step, ERR_EXPIRED, "session: ended or expired; not applied");
        return false;
    }
    if (c->seq == 0) {
        step_answer_unapplied(step, ERR_INVALID, "seq: 0 in a session");
        return false;
    }
    /* Whoever asks for seq still wants its answer. */
    kept_trim(s, session, c->lowest < c->seq ? c->lowest : c->seq);
    if (c->answered_below != 0)
        kept_trim_between(s, session, c->answered_above,
                          c->answered_below < c->seq ? c->answered_below : c->seq);
    if (c->seq <= session->highest) {
        repeat(step, session);
        return false;
    }
    session->highest = c->seq;
    ledger_touch(&s->ledger, &session->record);
    step->session = session;
    return true;
}

void command_apply(struct state *s, struct state_output *out, const Coord__V1__Command *command,
                   uint32_t index)
{
    struct step step;
    struct refusal refusal = {.why = ""};
    uint32_t events_before = out->events_count;
    step_begin(&step, s, out, command, index);
    hand_over_see_batch(s); /* also one that began in this batch: it was not the last */
    if (command->session != 0 && !admit(&step))
        return;
    versions_begin_command(s, &step);
    enum err e = command_check(command, &s->limits, &refusal);
    step.why = refusal.why;
    if (refusal.part > 0)
        command_transaction_failed(&step, refusal.part);
    bool killed = step.session != NULL && step.session->killed;
    bool was_held = step.session != NULL && session_hold(step.session) != STATE_HOLD_NONE;
    if (e == ERR_OK && killed && command_traits(command)->when_killed == KILLED_REFUSED)
        e = step_refuse_for(&step, ERR_CANCELLED, REASON_SESSION_KILLED,
                            "session: is being ended by force");
    if (e == ERR_OK && has_acls(s))
        e = command_authorize(&step);
    if (e == ERR_OK)
        e = command_kind(command)->apply(&step, command->create);
    if (!list_empty(&s->gates_due))
        semaphore_admit(&step);
    if (s->unlocked.length > 0)
        transient_sweep(s, &step);
    if (!step.answered)
        step_answer(&step, e);
    const struct session *after = step.session;
    if (was_held && after != NULL && session_hold(after) == STATE_HOLD_NONE)
        step_session_note(&step, STATE_SESSION_RESTORED, after->id, after->ttl_ms);
    if (step.changed)
        history_add(s, out->events + events_before, out->events_count - events_before);
    if (out->audits_writes && e == ERR_OK)
        step_audit_write(&step);
    s->versions.step = NULL;
}
