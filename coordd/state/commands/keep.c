/* keep.c - keeps, renews, releases and expires kept locks; see coordd/state/keep.h. */
#include "coordd/state/commands/family.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/sequencer.h"
#include "coordd/state/session.h"
#include "coordd/state/text.h"
#include "libcoord/base/check.h"

static enum err command_keep_clock(struct step *step, const Coord__V1__KeepClock *c)
{
    struct keeps *keeps = &step->state->keeps;
    if (c == NULL || c->clock_ms < keeps->clock.clock_ms || c->clock_ms > KEEP_CLOCK_MS_MAX ||
        c->wall_ms > KEEP_CLOCK_MS_MAX)
        return step_refuse(step, ERR_INVALID, "clock: is missing or out of range");
    keeps->clock = (struct keep_clock){c->clock_ms, c->wall_ms};
    keeps->has_clock = step->out->keep_clock_set = true;
    ledger_touch(&step->state->ledger, &keeps->record);
    return ERR_OK;
}

static enum err find_kept(struct step *step, const char *sequencer, struct claim **ret)
{
    enum err e = sequencer_find(step->state, slice_of_string(sequencer), ret, &step->why);
    if (e == ERR_OK && (*ret)->session->keep == NULL)
        return step_refuse(step, ERR_LOCK_HELD,
                           "sequencer: the lock is not kept; a running client holds it");
    return e;
}

static enum err find_own(struct step *step, const Coord__V1__Keep *c, struct claim **ret)
{
    const struct state *s = step->state;
    struct claim *claim = *ret = claim_of_handle(step->session, c->handle);
    if (claim == NULL || !claim_is_held(claim) ||
        !slice_equal(lock_path(claim->lock), slice_of_string(c->path)))
        return step_refuse(step, ERR_NOT_HELD, "handle: does not hold this lock");
    if (claim->revoked)
        return step_refuse(step, ERR_NOT_HELD, "handle: the lock was taken by force");
    if (claim->lock->node->ephemeral != NULL)
        return step_refuse(step, ERR_EPHEMERAL,
                           "path: the lock of an ephemeral node cannot be kept");
    if (state_keeps_count(s) >= KEEPS_MAX)
        return step_refuse(step, ERR_QUOTA,
                           "keep: the cell has reached its limit of 10000 kept locks");
    if (keeps_of_lock(claim->lock) >= KEEPS_PER_LOCK_MAX)
        return step_refuse(step, ERR_QUOTA,
                           "keep: the lock has reached its limit of 256 kept holders");
    if (s->sessions.count >= s->limits.sessions)
        return step_refuse(step, ERR_QUOTA, "sessions: the cell has too many");
    return quota_judge_keep(step);
}

static void detach(struct step *step, struct claim *claim)
{
    static const uint8_t nonce[STATE_NONCE_BYTES], secret[STATE_SECRET_BYTES];
    struct state *s = step->state;
    struct session_terms terms = {.keeps = true,
                                  .nonce = nonce,
                                  .secret = secret,
                                  .pid = claim->session->pid,
                                  .host = slice_of_string(claim->session->host),
                                  .principal = slice_of_string(step->command->principal)};
    struct session *session = sessions_add(s, ++s->sessions_opened, &terms);
    CHECK(session != NULL);
    session->opened_ms = s->time_ms;
    session->highest = claim->seq;
    lock_move(s, claim, session);
    if (claim->mode == COORD__V1__LOCK_MODE__LOCK_SHARED) { /* invariant KP2 of state/keep.h */
        claim->generation = step_revision(step);
        claim->lock->vacated = true;
        command_settle_lock(step, claim->lock, false);
    }
}

static enum err command_keep(struct step *step, const Coord__V1__Keep *c)
{
    struct state *s = step->state;
    struct claim *claim = NULL;
    enum err e = c->handle != 0 ? find_own(step, c, &claim) : find_kept(step, c->sequencer, &claim);
    if (e == ERR_OK)
        e = command_keep_clock(step, c->clock);
    if (e != ERR_OK)
        return e;
    CHECK(claim != NULL);
    if (c->handle != 0)
        detach(step, claim);
    struct session *session = claim->session;
    if (c->keep_ms != 0)
        session->ttl_ms = (uint32_t)c->keep_ms;
    keep_set_end(s, session->keep, s->keeps.clock.clock_ms + session->ttl_ms);
    keep_set_note(session->keep, slice_of_string(c->note));
    session->keep->until_ms = s->time_ms + session->ttl_ms;
    ledger_touch(&s->ledger, &session->record);
    step_audit_admin(step, session);
    step_answer_grant(step, claim);
    return ERR_OK;
}

static enum err command_release_kept(struct step *step, const Coord__V1__ReleaseKept *c)
{
    struct claim *claim;
    enum err e = find_kept(step, c->sequencer, &claim);
    if (e != ERR_OK)
        return e;
    step_audit_admin(step, claim->session);
    command_close_session(step, claim->session, STATE_SESSION_ENDED);
    return ERR_OK;
}

static enum err command_expire_kept(struct step *step, const Coord__V1__ExpireKept *c)
{
    const struct keep_end *end = state_keep_of(step->state, c->session);
    if (end == NULL || end->ends_ms != c->ends_ms)
        return step_refuse(step, ERR_BAD_GENERATION, "ends_ms: the lock was released or renewed");
    command_close_session(step, sessions_find(step->state, c->session), STATE_SESSION_EXPIRED);
    return ERR_OK;
}

void command_break_kept(struct step *step, struct session *session)
{
    step_audit_admin(step, session);
    command_mark_killed(step, session); /* so that its lock delay applies */
    command_close_session(step, session, STATE_SESSION_ENDED);
}

/* ---- checks ---- */

static enum err check_kept(const char *path, const char *sequencer, const struct checking *k)
{
    struct sequencer parsed;
    if (!sequencer_parse(slice_of_string(sequencer), &parsed) ||
        !slice_equal(parsed.path, slice_of_string(path)))
        return no(k, ERR_INVALID, "sequencer: does not name a lock of this path");
    return ERR_OK;
}

static enum err check_release_kept(const Coord__V1__ReleaseKept *c, const struct checking *k)
{
    return check_kept(c->path, c->sequencer, k);
}

static enum err check_keep(const Coord__V1__Keep *c, const struct checking *k)
{
    struct slice note = slice_of_string(c->note);
    if (note.length > KEEP_NOTE_BYTES_MAX)
        return no(k, ERR_TOO_LARGE, "note: is longer than 256 bytes");
    if (!text_is_utf8(note))
        return no(k, ERR_INVALID, "note: is not UTF-8");
    if (c->keep_ms > KEEP_MS_MAX || (c->keep_ms == 0 && c->handle != 0))
        return no(k, ERR_INVALID, "keep_ms: must be between 1 ms and 30 days");
    if (c->handle == 0)
        return check_kept(c->path, c->sequencer, k);
    if (k->command->session == 0 || c->sequencer[0] != '\0')
        return no(k, ERR_INVALID, "handle: needs a session, and excludes a sequencer");
    return check_path(c->path, k);
}

/* ---- rights ---- */

static enum err may_keep(struct step *step, const Coord__V1__Keep *c)
{
    return need(step, c->path, ACL_LOCK);
}

/* Releasing needs the right to lock, because a sequencer is no secret: readers see it, and others
 * can guess it. */
static enum err may_release_kept(struct step *step, const Coord__V1__ReleaseKept *c)
{
    return need(step, c->path, ACL_LOCK);
}

/* ---- write sets ---- */

/* A Keep changes no content, but a later ForceUnlock may then pass the lock on. */
static void touch_keep(const struct touching *t, const Coord__V1__Keep *c)
{
    if (c->handle != 0)
        touch_lock(t, slice_of_string(c->path), false);
}

static void touch_release_kept(const struct touching *t, const Coord__V1__ReleaseKept *c)
{
    touch_lock(t, slice_of_string(c->path), false);
}

static void touch_expire_kept(struct touching *t, const Coord__V1__ExpireKept *c)
{
    touch_session(t, c->session, false);
}

/* ---- weights ---- */

static uint64_t weigh_expire_kept(const struct weighing *w, const Coord__V1__ExpireKept *c)
{
    return weight_of_session(w->state, c->session);
}

COMMAND(keep, Keep, check_keep, may_keep, touch_keep, weigh_nothing, command_keep, 3,
        SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL, ENDS_GRANTS, RATE_COUNTED,
        AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(release_kept, ReleaseKept, check_release_kept, may_release_kept, touch_release_kept,
        weigh_nothing, command_release_kept, 3, SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED,
        QUEUE_RESERVE, ENDS_NOTHING, RATE_EXEMPT, AUDITED_AS_WRITE, 7);

COMMAND(keep_clock, KeepClock, check_nothing, may_always, touch_nothing, weigh_nothing,
        command_keep_clock, 3, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(expire_kept, ExpireKept, check_nothing, may_always, touch_expire_kept, weigh_expire_kept,
        command_expire_kept, 3, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, 7);
