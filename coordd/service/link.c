/* link.c - see link.h. */
#include "coordd/service/link.h"

#include <string.h>

#include "coordd/service/access.h"
#include "coordd/service/audit.h"
#include "coordd/service/inner.h"
#include "coordd/service/root_list.h"
#include "coordd/state/byzantine/links.h"
#include "coordd/state/epoch.h"
#include "coordd/state/quota.h"

enum {
    WHY_BYTES_MAX = 200,
    /* Once a block has sent this many bytes to a link, its further reads get THROTTLED, so that
     * their answers do not overflow the stream. */
    LINK_READS_BYTES_MAX = 2 * 1024 * 1024,
};

/* ---- life ---- */

/* The point at which a step stops must not affect what clients are told. So the budget is
 * unbounded, except between set_limit and lift_limit. */
void link_init(struct service *sv, const struct link_host *host)
{
    sv->link_host = host;
    sv->budget.turn = LINK_WORK_UNBOUNDED;
    sv->budget.until = 2 * sv->budget.turn;
    sv->progress_at_ns = sv->keeps.due_ns = sv->level_rise_at_ns = NEVER_NS;
}

void link_serve(struct service *sv, bool refuses)
{
    for (struct state_session n = {0}; state_session_next(sv->state, n.session, &n);) {
        leases_opened(sv, n.session, n.ttl_ms);
        leases_find(sv, n.session)->refuses = refuses;
        revoked_begin(sv, n.session);
    }
    sv->term = TERM_RUNS;
    sv->leading = true;
    delays_begin(sv);
}

/* ---- beginning and ending ---- */

/* Returns the link's stream, or NULL if this server lacks the link or the link has ended. */
static struct client_stream *live(const struct service *sv, uint64_t id)
{
    struct client_stream *s = streams_find(sv, id);

    return s == NULL || s->closing ? NULL : s;
}

void link_open(struct service *sv, uint64_t id, const char *principal)
{
    streams_opened(sv, &(struct replica_event){.stream = id,
                                               .stream_kind = REPLICA_STREAM_SESSION,
                                               .principal = principal});
}

void link_refuse(struct service *sv, uint64_t id, enum err e, const char *why)
{
    struct client_stream *s = live(sv, id);

    if (s != NULL && e == ERR_PERMISSION)
        audit_denied(sv, s->principal, "attach", "", "");
    if (s != NULL)
        requests_refuse_session(sv, s, e, why);
}

void link_fail(struct service *sv, uint64_t id, const char *why)
{
    struct client_stream *s = live(sv, id);

    if (s != NULL)
        streams_end(sv, s, STREAM_STATUS_INVALID_ARGUMENT, why);
}

void link_attach(struct service *sv, uint64_t id, uint64_t session, struct slice secret)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__SessionOpened opened = COORD__V1__SESSION_OPENED__INIT;
    struct lease *l = leases_find(sv, session);
    struct client_stream *s = live(sv, id), *old;

    if (l == NULL) /* link_serve has not been called yet */
        return;
    if ((old = streams_find(sv, l->stream)) != NULL)
        streams_end(sv, old, STREAM_STATUS_OK, "another link took the session over");
    opened.held = state_session_hold(sv->state, session) != STATE_HOLD_NONE;
    if (!opened.held) {
        leases_renew(sv, l);
        l->refuses = false;
    }
    if (s == NULL)
        return;
    l->stream = s->id;
    s->session = opened.session = session;
    opened.secret = (ProtobufCBinaryData){secret.length, (uint8_t *)(uintptr_t)secret.data};
    opened.ttl_ms = l->ttl_ms;
    opened.last_seq = state_session_last_seq(sv->state, session);
    opened.view = acl_view(sv->state, s->principal, session);
    opened.has_lists = acl_any(sv->state);
    answer.revision = state_revision(sv->state);
    answer.epoch = status_later_epoch(sv);
    answer.body_case = COORD__V1__ANSWER__BODY_OPENED;
    answer.opened = &opened;
    streams_begun(sv, s, &answer);
    streams_revoked(sv, s);
}

/* ---- requests ---- */

static const char *unsupported(const struct service *sv, const Coord__V1__Command *c)
{
    if (c->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_INIT ||
        c->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT)
        return "a Byzantine cell does not serve ZooKeeper's protocol";
    /* All servers must give the same answer, so this text stays. */
    if (level_needed(c) > status_members(sv)->level)
        return "op: has an unknown field";
    for (size_t i = 0; c->op_case == COORD__V1__COMMAND__OP_SET_QUOTA && i < c->set_quota->n_limits;
         i++) {
        const Coord__V1__QuotaLimit *l = c->set_quota->limits[i];

        if (l->limit != QUOTA_NONE && (l->kind == COORD__V1__QUOTA_LIMIT__KIND__RATE ||
                                       l->kind == COORD__V1__QUOTA_LIMIT__KIND__WATCHES ||
                                       l->kind == COORD__V1__QUOTA_LIMIT__KIND__MEMORY))
            return "a Byzantine cell has no quotas on rate, watches and memory";
    }
    return NULL;
}

/* Below level 8, some servers may not know the requests of that level. All must give the same
 * answer, so these requests count as unknown. */
static bool is_too_new(const struct service *sv, bool needs_level)
{
    return needs_level && status_members(sv)->level < LEVEL_REVOCATION;
}

/* True if the write is new and may grow the state. A write that an earlier link has already brought
 * keeps its answer, or its place in a queue. */
static bool takes_space(const struct service *sv, const Coord__V1__Command *c)
{
    struct slice kept;

    return !command_allowed_when_full(c) &&
           state_session_seq(sv->state, c->session, c->seq, &kept) == STATE_SEQ_NEW;
}

bool link_write(struct service *sv, uint64_t id, const Coord__V1__SessionRequest *m,
                const Coord__V1__Request *q, const char *full, Coord__V1__Command *command)
{
    struct client_stream *s = live(sv, id);
    char error[WHY_BYTES_MAX] = "";
    const char *why = error;
    enum reason reason = REASON_OTHER;
    enum err e = ERR_INVALID;

    command->seq = q->seq;
    command->lowest = m->lowest;
    command->answered_above = m->answered_above;
    command->answered_below = m->answered_below;
    if (q->seq == 0) {
        why = "seq: must be at least 1 in a write";
    } else if (!command_of_write(command, q->write) ||
               is_too_new(sv, command_traits(command)->level >= LEVEL_REVOCATION)) {
        reason = REASON_UNKNOWN_REQUEST;
        why = "write: has no kind";
    } else if (unsupported(sv, command) != NULL) {
        e = ERR_UNSUPPORTED;
        why = unsupported(sv, command);
    } else if (root_list_objection(sv, command) != NULL) {
        e = ERR_PERMISSION;
        why = root_list_objection(sv, command);
    } else {
        e = state_check_command(command, error, sizeof error);
    }
    if (e == ERR_OK && full != NULL && takes_space(sv, command)) {
        e = ERR_NO_SPACE;
        why = full;
    }
    sv->activity.writes++;
    if (e == ERR_OK) {
        level_stamp_write(sv, q->write, command);
        level_stamp(sv, command);
    }
    if (s != NULL && e == ERR_OK && activity_is_due(&sv->activity))
        activity_sample(sv, s, &command->base, command->op_case);
    if (s != NULL && e != ERR_OK)
        streams_refuse_for(sv, s, q->seq, false, (Coord__V1__Status)e, reason, why);
    return e == ERR_OK;
}

void link_stamp(const struct service *sv, Coord__V1__Command *command)
{
    level_stamp(sv, command);
}

void link_look(struct service *sv, uint64_t id, const Coord__V1__Request *q)
{
    struct client_stream *s = live(sv, id);
    bool reads = q->kind_case == COORD__V1__REQUEST__KIND_READ;

    if (s == NULL)
        return;
    if (q->kind_case == COORD__V1__REQUEST__KIND__NOT_SET)
        link_fail(sv, id, "request: has no kind");
    else if (reads && (q->read->op_case == COORD__V1__READ__OP__NOT_SET ||
                       is_too_new(sv, level_is_of_history(q->read))))
        streams_refuse_for(sv, s, q->seq, true, COORD__V1__STATUS__INVALID, REASON_UNKNOWN_REQUEST,
                           "read: has no kind");
    else if (reads && q->read->op_case == COORD__V1__READ__OP_STATUS)
        streams_answer_status(sv, s, q->seq, true, COORD__V1__STATUS__UNSUPPORTED,
                              "status: in a Byzantine cell, ask each server with Execute");
    else if (reads && streams_sent(sv, s) >= LINK_READS_BYTES_MAX)
        streams_answer_status(sv, s, q->seq, true, COORD__V1__STATUS__THROTTLED,
                              "too many answers are waiting");
    else
        requests_look_now(sv, s, q);
}

/* Brings the link's watches up to date. No transport reports when a link has drained, so a watch
 * that lags too much gets a RESYNC. */
static void settle(struct service *sv, struct client_stream *s)
{
    if (s->closing)
        return;
    if (s->missed_count > 0)
        catch_up_before_answer(sv, s);
    s->lagging = false;
    if (s->due_count > 0)
        catch_up_due(sv, s);
    deferred_review(sv, s);
}

void link_settle(struct service *sv, uint64_t id)
{
    struct client_stream *s = live(sv, id);

    if (s != NULL)
        settle(sv, s);
}

/* ---- blocks ---- */

void link_begin_block(struct service *sv, struct link_block *b, bool with_progress_marks)
{
    *b = (struct link_block){.step = ++sv->steps, .with_progress_marks = with_progress_marks};
    list_init(&b->todo);
}

void link_resume_block(struct service *sv, struct link_block *b, uint64_t work_max)
{
    sv->steps = b->step;
    b->until = sv->budget.work + work_max;
}

bool link_has_time(const struct service *sv, const struct link_block *b)
{
    return sv->budget.work < b->until;
}

static void set_limit(struct service *sv, const struct link_block *b)
{
    sv->budget.until = b->until;
}

static void lift_limit(struct service *sv)
{
    sv->budget.until = 2 * sv->budget.turn;
    sv->budget.unfinished = false;
}

/* A command without events is delivered at once, whatever the budget. So an Open is delivered
 * before its link is attached. */
void link_applied(struct service *sv, const struct link_block *b, uint64_t number,
                  const struct state_output *said)
{
    budget_spend(&sv->budget, WORK_CHANGE);
    if (said->events_count > 0)
        set_limit(sv, b);
    service_applied(sv, number, said);
    lift_limit(sv);
}

bool link_deliver(struct service *sv, const struct link_block *b)
{
    if (service_delivers(sv)) {
        set_limit(sv, b);
        service_deliver_more(sv);
        lift_limit(sv);
    }
    return !service_delivers(sv) && link_has_time(sv, b);
}

static void visit_next(struct service *sv, struct link_block *b)
{
    struct client_stream *s = container_of(b->todo.next, struct client_stream, dirty);

    list_remove(&s->dirty);
    list_append(&sv->dirty, &s->dirty);
    if (b->stage == LINKS_SETTLE) {
        budget_spend(&sv->budget, WORK_LOOK);
        settle(sv, s);
    } else {
        budget_spend(&sv->budget, WORK_ITEM + s->out.length / WORK_BYTES);
        streams_flush(sv);
    }
}

/* Only a link that was sent something in this block can lag. */
bool link_end_block(struct service *sv, struct link_block *b)
{
    while (link_has_time(sv, b)) {
        if (!list_empty(&b->todo)) {
            visit_next(sv, b);
        } else if (sweep_is_on(&sv->marks)) {
            set_limit(sv, b);
            catch_up_tick(sv);
            lift_limit(sv);
        } else if (b->stage == LINKS_FLUSH) {
            return true;
        } else if (++b->stage != LINKS_MARK) {
            list_append_all(&b->todo, &sv->dirty);
        } else if (b->with_progress_marks) {
            streams_begin_sweep(sv, &sv->marks);
        }
    }
    return false;
}

/* ---- leases ---- */

bool link_beat(struct service *sv, const char *principal, const Coord__V1__Beat *beat,
               Coord__V1__Status *ret)
{
    struct slice secret = slice_of(beat->secret.data, beat->secret.len);
    struct lease *l = leases_find(sv, beat->session);

    /* This server may not have applied the Open yet. */
    if (beat->session > state_sessions_opened(sv->state))
        return false;
    *ret = COORD__V1__STATUS__EXPIRED;
    if (l == NULL || !state_session_authentic(sv->state, beat->session, secret) ||
        strcmp(principal, state_session_principal(sv->state, beat->session)) != 0)
        return true;
    /* The timer restarts even without an answer. That only delays this server's report that the
     * lease is over. */
    *ret = renewals_renew(sv, l);
    return *ret != COORD__V1__STATUS__OK || !l->refuses;
}

bool link_lease_has_run_out(const struct service *sv)
{
    return leases_wake_at(sv) <= sv->now_ns + ms_to_ns(LEASE_SLACK_MS);
}

bool link_refuses_a_lease(const struct service *sv)
{
    for (struct avl_node *at = avl_first(&sv->leases); at != NULL; at = avl_next(at))
        if (container_of(at, struct lease, by_session)->refuses)
            return true;
    return false;
}

bool link_timer_is_over(struct service *sv, const Coord__V1__Command *command)
{
    const Coord__V1__EndLockDelay *end = command->end_lock_delay;
    struct state_delay delay;

    if (command->op_case == COORD__V1__COMMAND__OP_EXPIRE_SESSION) {
        leases_find(sv, command->expire_session->session)->refuses = true;
    } else if (command->op_case == COORD__V1__COMMAND__OP_END_LOCK_DELAY &&
               (!state_delay_at(sv->state, slice_of_string(end->path), &delay) ||
                delay.instance != end->instance || delay.generation != end->generation)) {
        delays_queued(sv, command);
        return true;
    }
    sv->link_host->over(sv->link_host->context, command);
    return false;
}

uint64_t link_lease_ms(const struct service *sv, uint64_t session)
{
    const struct lease *l = leases_find(sv, session);
    const struct keep_end *end = state_keep_of(sv->state, session);
    uint64_t time_ms = state_time_ms(sv->state);

    if (end != NULL)
        return end->ends_ms > time_ms ? end->ends_ms - time_ms : 0;
    return l == NULL ? 0 : l->ttl_ms;
}

const char *link_unavailable(struct service *sv)
{
    return state_epoch_wait(sv->state) == 0 ? NULL
                                            : EPOCH_WAITS " for the leases of the earlier epoch";
}

/* ---- without a session ---- */

void link_execute_read(struct service *sv, uint64_t stream, Coord__V1__Read *read)
{
    struct client_stream *s = streams_find(sv, stream);
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;

    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = read;
    if (read->op_case == COORD__V1__READ__OP_STATUS)
        status_answer_asked(sv, s, 0, read->status);
    else if (!epoch_wait_refuses(sv, s))
        link_look(sv, stream, &q);
}

void link_execute_refuse(struct service *sv, uint64_t stream, enum err e, const char *why)
{
    streams_answer_status(sv, streams_find(sv, stream), 0, true, (Coord__V1__Status)e, why);
}

void link_execute_answer(struct service *sv, uint64_t stream, const Coord__V1__Answer *answer)
{
    streams_answer_message(sv, streams_find(sv, stream), 0, true, answer);
}

void link_execute_status(struct service *sv, uint64_t stream)
{
    status_answer(sv, streams_find(sv, stream), 0, 0);
}

bool link_execute_denies_admin(struct service *sv, uint64_t stream, const Coord__V1__Admin *request)
{
    struct client_stream *s = streams_find(sv, stream);

    if (access_denies(sv, s, 0, "admin", "/", ACL_NAMED_ADMIN))
        return true;
    audit_admin(sv, s->principal, request, 0);
    return false;
}

bool link_execute_denies_step_down(struct service *sv, uint64_t stream, uint32_t to)
{
    struct client_stream *s = streams_find(sv, stream);

    if (access_denies(sv, s, 0, "step_down", "/", ACL_NAMED_ADMIN))
        return true;
    audit_step_down(sv, s->principal, to);
    return false;
}
