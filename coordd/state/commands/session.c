/* session.c - open, end and expire sessions; hand their leases over. */
#include <string.h>

#include "coordd/state/commands/family.h"
#include "coordd/state/hand_over.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/session.h"
#include "coordd/state/text.h"
#include "libcoord/base/check.h"

static struct session *open_new(struct step *step, const Coord__V1__OpenSession *c)
{
    struct state *s = step->state;
    struct session_terms terms = {.nonce = c->nonce.data,
                                  .secret = c->secret.data,
                                  .ttl_ms = c->ttl_ms,
                                  .pid = c->pid,
                                  .zookeeper = c->zookeeper,
                                  .host = slice_of_string(c->host),
                                  .principal = slice_of_string(step->command->principal)};
    struct session *session = sessions_add(s, ++s->sessions_opened, &terms);
    CHECK(session != NULL);
    session->opened_ms = s->time_ms;
    session->witnessed = c->witnessed;
    ledger_touch(&s->ledger, &session->record);
    step_session_note(step, STATE_SESSION_OPENED, session->id, session->ttl_ms);
    return session;
}

/* Asked twice with one nonce, it is one session; the terms are those of the
 * first time. */
static enum err command_open_session(struct step *step, const Coord__V1__OpenSession *c)
{
    struct state *s = step->state;
    struct session *session = sessions_find_nonce(s, c->nonce.data);
    if (session == NULL) {
        if (s->sessions.count >= s->limits.sessions)
            return step_refuse(step, ERR_QUOTA, "sessions: the cell has too many");
        if (quota_judge_session(step) != ERR_OK)
            return ERR_QUOTA;
        session = open_new(step, c);
    } else if (session->zookeeper != c->zookeeper) {
        return step_refuse(step, ERR_INVALID, "nonce: belongs to a session of another protocol");
    }
    coord__v1__session_opened__init(&step->opened);
    step->opened.session = session->id;
    step->opened.secret.data = session->secret;
    step->opened.secret.len = sizeof session->secret;
    step->opened.ttl_ms = session->ttl_ms;
    step->opened.held = session_hold(session) != STATE_HOLD_NONE;
    step->answer.body_case = COORD__V1__ANSWER__BODY_OPENED;
    step->answer.opened = &step->opened;
    return ERR_OK;
}

/* With the lock on it, which only this session can hold or wait for. */
static void delete_ephemeral(struct step *step, struct node *node)
{
    struct lock *lock = node->lock;
    bool was_free = lock == NULL || lock->holders_count == 0;
    if (lock != NULL) {
        struct list *first;
        while ((first = list_first(&lock->line)) != NULL)
            lock_leave(step->state, container_of(first, struct claim, place));
        while ((first = list_first(&lock->holders)) != NULL)
            lock_leave(step->state, container_of(first, struct claim, place));
        lock_settled(step->state, lock);
    }
    step_remove_node(step, node, was_free);
}

/* Who waited is not answered: that the session is gone says it. */
void command_close_session(struct step *step, struct session *session,
                           enum state_session_change how)
{
    struct avl_node *first;
    bool died = how == STATE_SESSION_EXPIRED || session->killed;
    while ((first = avl_first(&session->ephemerals)) != NULL)
        delete_ephemeral(step, container_of(first, struct ephemeral, by_instance)->node);
    command_leave_locks(step, session, died);
    step_session_note(step, how, session->id, session->ttl_ms);
    sessions_remove(step->state, session);
}

static enum err command_end_session(struct step *step, const Coord__V1__EndSession *c)
{
    (void)c;
    command_close_session(step, step->session, STATE_SESSION_ENDED);
    step->session = NULL; /* and with it goes the place to keep the answer */
    return ERR_OK;
}

static enum err command_expire_session(struct step *step, const Coord__V1__ExpireSession *c)
{
    if (c->ballot < step->state->leader_ballot)
        return step_refuse(step, ERR_NOT_LEADER, "ballot: of an earlier leader");
    struct session *session = sessions_find(step->state, c->session);
    if (session == NULL)
        return step_refuse(step, ERR_EXPIRED, "session: ended or expired before");
    command_close_session(step, session, STATE_SESSION_EXPIRED);
    return ERR_OK;
}

static enum err command_begin_caching(struct step *step, const Coord__V1__BeginCaching *c)
{
    struct session *session = sessions_find(step->state, c->session);
    if (session == NULL)
        return step_refuse(step, ERR_EXPIRED, "session: ended or expired before");
    session->caches = true;
    ledger_touch(&step->state->ledger, &session->record);
    return ERR_OK;
}

static enum err command_drop_witness(struct step *step, const Coord__V1__DropWitness *c)
{
    struct session *session = sessions_find(step->state, c->session);
    if (session == NULL)
        return step_refuse(step, ERR_EXPIRED, "session: ended or expired before");
    session->witnessed = false;
    ledger_touch(&step->state->ledger, &session->record);
    return ERR_OK;
}

static enum err command_hand_over(struct step *step, const Coord__V1__HandOver *c)
{
    if (c->ballot < step->state->leader_ballot)
        return step_refuse(step, ERR_NOT_LEADER, "ballot: of an earlier leader");
    hand_over_give(step->state, c);
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_open(const Coord__V1__OpenSession *c, const struct checking *k)
{
    if (c->nonce.len != STATE_NONCE_BYTES)
        return no(k, ERR_INVALID, "nonce: not 16 bytes");
    if (c->secret.len != STATE_SECRET_BYTES)
        return no(k, ERR_INVALID, "secret: not 16 bytes");
    if (c->ttl_ms < k->limits->session_ttl_min_ms)
        return no(k, ERR_INVALID, "ttl_ms: too short");
    if (c->ttl_ms > k->limits->session_ttl_max_ms)
        return no(k, ERR_INVALID, "ttl_ms: too long");
    struct slice host = slice_of_string(c->host);
    if (host.length > STATE_HOST_BYTES_MAX)
        return no(k, ERR_TOO_LARGE, "host: too long");
    if (!text_is_utf8(host))
        return no(k, ERR_INVALID, "host: not UTF-8");
    return ERR_OK;
}

static enum err check_expire(const Coord__V1__ExpireSession *c, const struct checking *k)
{
    return check_session_id(c->session, k);
}

static enum err check_drop_witness(const Coord__V1__DropWitness *c, const struct checking *k)
{
    return check_session_id(c->session, k);
}

static enum err check_begin_caching(const Coord__V1__BeginCaching *c, const struct checking *k)
{
    return check_session_id(c->session, k);
}

/* In order, so that what is left can be looked up. */
static enum err check_hand_over(const Coord__V1__HandOver *c, const struct checking *k)
{
    for (size_t i = 1; i < c->n_leases; i++) {
        if (c->leases[i - 1]->session >= c->leases[i]->session)
            return no(k, ERR_INVALID, "leases: not in the order of their sessions");
    }
    for (size_t i = 0; i < c->n_delays; i++) {
        enum err e = check_path(c->delays[i]->path, k);
        if (e != ERR_OK)
            return e;
        if (i > 0 && slice_compare(slice_of_string(c->delays[i - 1]->path),
                                   slice_of_string(c->delays[i]->path)) >= 0)
            return no(k, ERR_INVALID, "delays: not in the order of their paths");
    }
    return ERR_OK;
}

/* ---- write sets ---- */

static void touch_end_session(struct touching *t, const Coord__V1__EndSession *c)
{
    (void)c;
    touch_session(t, t->session, true);
}

static void touch_expire(struct touching *t, const Coord__V1__ExpireSession *c)
{
    touch_session(t, c->session, true);
}

/* ---- weights ---- */

static uint64_t weigh_end_session(const struct weighing *w, const Coord__V1__EndSession *c)
{
    (void)c;
    return weight_of_session(w->state, w->session);
}

static uint64_t weigh_expire(const struct weighing *w, const Coord__V1__ExpireSession *c)
{
    return weight_of_session(w->state, c->session);
}

COMMAND(open_session, OpenSession, check_open, may_always, touch_nothing, weigh_nothing,
        command_open_session, 1, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(end_session, EndSession, check_nothing, may_always, touch_end_session, weigh_end_session,
        command_end_session, 1, SESSION_REQUIRED, KILLED_ALLOWED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_SESSION, RATE_EXEMPT, AUDITED_AS_WRITE, 7);

COMMAND(expire_session, ExpireSession, check_expire, may_always, touch_expire, weigh_expire,
        command_expire_session, 1, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_EXPIRED_SESSION, RATE_COUNTED, AUDITED_AS_WRITE, 7);

COMMAND(begin_caching, BeginCaching, check_begin_caching, may_always, touch_nothing, weigh_nothing,
        command_begin_caching, 1, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(drop_witness, DropWitness, check_drop_witness, may_always, touch_nothing, weigh_nothing,
        command_drop_witness, 4, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(hand_over, HandOver, check_hand_over, may_always, touch_nothing, weigh_nothing,
        command_hand_over, 1, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
