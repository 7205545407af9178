/* deliver.c - what an applied entry had to say goes to those who wait for it.
 *
 * That may take several rounds. Until it is done the state stays as the entry left it, and reads
 * wait (deferred.c), so clients see the same order as if it took one step. */
#include "coordd/service/access.h"
#include "coordd/service/audit.h"
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "coordd/service/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"

/* The answer to an Open that came on this stream. */
static void opened(struct service *sv, struct client_stream *s, struct slice encoded)
{
    Coord__V1__Answer *answer = coord__v1__answer__unpack(NULL, encoded.length, encoded.data);
    struct client_stream *old;
    struct lease *l = NULL;

    CHECK(answer != NULL);
    if (answer->status == COORD__V1__STATUS__OK) {
        CHECK(answer->body_case == COORD__V1__ANSWER__BODY_OPENED);
        l = leases_find(sv, answer->opened->session);
        /* It needs no lease: a quorum accepted the entry after the request had arrived. */
        if (l == NULL || l->expiring || !status_in_contact(sv)) {
            streams_redirect(sv, s); /* it comes again, with the same nonce */
            goto out;
        }
        if (access_denies_session(sv, s, l->session)) /* a repeated nonce attaches, too */
            goto out;
        answer->opened->view = acl_view(sv->state, s->principal, l->session);
        old = streams_find(sv, l->stream);
        if (old != NULL && old != s)
            streams_end(sv, old, STREAM_STATUS_OK, "another stream took the session over");
        l->stream = s->id;
        s->session = l->session;
        if (!answer->opened->held)
            leases_renew(sv, l);
    }
    streams_begun(sv, s, answer);
    if (answer->status != COORD__V1__STATUS__OK)
        streams_end(sv, s, STREAM_STATUS_OK, "");
out:
    coord__v1__answer__free_unpacked(answer, NULL);
}

static void route(struct service *sv, const struct state_answer *answer, const struct batch *batch)
{
    struct client_stream *s;
    struct lease *l;

    if (answer->session != 0) {
        l = leases_find(sv, answer->session);
        s = l == NULL ? NULL : streams_find(sv, l->stream);
        if (s == NULL)
            return;
        if (s->answers_deferred > 0)
            deferred_release_answers(sv, s);
        deferred_answer(sv, s, answer->seq, answer->encoded);
        return;
    }
    s = batch == NULL ? NULL : streams_find(sv, batch->origins[answer->index]);
    if (s == NULL)
        return;
    if (s->kind == REPLICA_STREAM_EXECUTE)
        streams_answer(sv, s, 0, false, answer->encoded);
    else if (s->kind == REPLICA_STREAM_ZOOKEEPER)
        zookeeper_session_opened(sv, s, answer->encoded);
    else
        opened(sv, s, answer->encoded);
}

static void session_changed(struct service *sv, const struct state_session_note *note,
                            uint64_t slot)
{
    struct lease *l = leases_find(sv, note->session);
    struct client_stream *s = l == NULL ? NULL : streams_find(sv, l->stream);

    switch (note->change) {
    case STATE_SESSION_OPENED:
    case STATE_SESSION_RESTORED:
    case STATE_SESSION_ACKNOWLEDGED:
    case STATE_SESSION_LOCK_EXPIRED:
        break;
    case STATE_SESSION_KILLED: /* its next KeepAlive is answered with it */
        zookeeper_session_lost(sv, note->session);
        break;
    case STATE_SESSION_REVOKED:
        if (s != NULL && s->revoked_slot != slot) { /* each revoked share has a note */
            s->revoked_slot = slot;
            streams_revoked(sv, s);
            blocked_on_revoked(sv, s);
        }
        break;
    case STATE_SESSION_EXPIRED:
    case STATE_SESSION_ENDED:
        zookeeper_session_lost(sv, note->session);
        caches_ended(sv, note->session);
        leases_ended(sv, note->session);
        break;
    }
}

static bool changes_meters(const struct state_audit *applied)
{
    const Coord__V1__Command *c = applied->command;

    return applied->kind == STATE_AUDIT_ADMIN && c->op_case == COORD__V1__COMMAND__OP_SET_QUOTA &&
           c->set_quota->who[0] != '\0';
}

/* ---- the stages; each returns false if the budget did not suffice ---- */

static struct batch *batch_of(const struct service *sv)
{
    struct list *first = list_first(&sv->in_flight);
    struct batch *batch = container_of_or_null(first, struct batch, place);

    return batch != NULL && batch->slot == sv->delivery.slot ? batch : NULL;
}

/* Notes the revision at which the events have stopped, unless it has only one. */
static void set_torn(struct service *sv)
{
    struct delivery *d = &sv->delivery;
    const struct state_event *events = d->said->events;
    uint32_t at = d->next, count = d->said->events_count;
    bool several =
        at < count && (events[at].index > 0 ||
                       (at + 1 < count && events[at + 1].revision == events[at].revision));
    uint64_t revision = several ? events[at].revision : 0;

    if (revision != d->torn_revision)
        list_append_all(&sv->whole, &sv->torn);
    d->torn_revision = revision;
}

static bool deliver_events(struct service *sv)
{
    struct delivery *d = &sv->delivery;

    if (sv->watched.count == 0 && !d->may_begin_delays) {
        d->next = d->said->events_count;
        d->name_length = 0;
    }
    for (; d->next < d->said->events_count; d->next++) {
        const struct state_event *event = &d->said->events[d->next];

        if (!watches_tell(sv, event)) {
            set_torn(sv);
            return false;
        }
        /* A session that expires, or ends after it was killed, may start delays. */
        if (d->may_begin_delays &&
            (event->kind == STATE_EVENT_LOCK_FREE || event->kind == STATE_EVENT_LOCK_HELD))
            delays_look(sv, event->path);
    }
    if (d->torn_revision != 0)
        set_torn(sv);
    return true;
}

static bool deliver_answers(struct service *sv, const struct batch *batch)
{
    struct delivery *d = &sv->delivery;

    for (; d->next < d->said->answers_count; d->next++) {
        if (!budget_take(&sv->budget, WORK_CHANGE))
            return false;
        route(sv, &d->said->answers[d->next], batch);
    }
    return true;
}

static bool deliver_notes(struct service *sv)
{
    static const char *const text[] = {"opened",  "ended",    "expired",      "killed",
                                       "revoked", "restored", "acknowledged", "lock-expired"};
    struct delivery *d = &sv->delivery;

    for (; d->next < d->said->sessions_count; d->next++) {
        const struct state_session_note *note = &d->said->sessions[d->next];

        if (!budget_take(&sv->budget, WORK_SEND))
            return false;
        effects_note(sv->out, NOTE_SESSION, note->session, text[note->change]);
        session_changed(sv, note, d->slot);
    }
    return true;
}

static bool deliver_audits(struct service *sv)
{
    struct delivery *d = &sv->delivery;

    for (; d->next < d->said->audits_count; d->next++) {
        if (!budget_take(&sv->budget, WORK_SEND))
            return false;
        audit_applied(sv, &d->said->audits[d->next]);
    }
    return true;
}

static void drop_batch(struct service *sv, struct batch *batch)
{
    sv->in_flight_work -= batch->work;
    list_remove(&batch->place);
    batch_free(batch);
}

static void next_stage(struct delivery *d)
{
    d->stage++;
    d->next = 0;
}

/* Every event is queued before any answer of its entry: an answer never shows a
 * state whose events are still to come. */
static void deliver(struct service *sv)
{
    struct delivery *d = &sv->delivery;
    struct batch *batch = batch_of(sv);

    if (d->stage == DELIVERY_EVENTS && deliver_events(sv) && zookeeper_deliver(sv))
        next_stage(d);
    if (d->stage == DELIVERY_ANSWERS && deliver_answers(sv, batch))
        next_stage(d);
    if (d->stage == DELIVERY_NOTES && deliver_notes(sv))
        next_stage(d);
    if (d->stage != DELIVERY_AUDITS || !deliver_audits(sv))
        return;
    d->stage = DELIVERY_DONE;
    if (batch != NULL) {
        activity_delivered(sv, batch);
        drop_batch(sv, batch);
    }
    step_down_applied(sv, d->slot);
    slots_review_waiters(sv);
}

void service_applied(struct service *sv, uint64_t slot, const struct state_output *said)
{
    struct delivery *d = &sv->delivery;
    struct batch *batch;
    bool meters_change = false;

    *d = (struct delivery){.stage = DELIVERY_EVENTS, .said = said, .slot = slot};
    sv->activity.applied_ns = sv->now_ns;
    for (uint32_t i = 0; i < said->sessions_count; i++) {
        const struct state_session_note *note = &said->sessions[i];

        if (note->change == STATE_SESSION_OPENED)
            leases_opened(sv, note->session, note->ttl_ms);
        if (note->change == STATE_SESSION_ACKNOWLEDGED)
            revoked_start(sv, note->session, note->handle, note->generation);
        sv->activity.sessions_expired += note->change == STATE_SESSION_EXPIRED;
        d->may_begin_delays |= note->change == STATE_SESSION_EXPIRED ||
                               note->change == STATE_SESSION_ENDED ||
                               note->change == STATE_SESSION_LOCK_EXPIRED;
    }
    for (uint32_t i = 0; i < said->audits_count; i++)
        meters_change |= changes_meters(&said->audits[i]);
    if (meters_change && sv->link_host == NULL) {
        budget_spend(&sv->budget, sv->streams.count * WORK_LOOK);
        meters_begin(sv);
    }
    if ((batch = batch_of(sv)) != NULL)
        batch_queue_chosen(&sv->queue, batch, status_lease_ns(sv), status_distance_ns(sv));
    deliver(sv);
}

void service_deliver_more(struct service *sv)
{
    budget_next_turn(&sv->budget);
    deliver(sv);
    sv->looked.again |= !service_delivers(sv);
    sv->budget.unfinished = true; /* the next entry may wait to be applied, or proposed */
}

void deliver_drop_all(struct service *sv)
{
    struct list *at;

    while ((at = list_first(&sv->in_flight)) != NULL)
        drop_batch(sv, container_of(at, struct batch, place));
    sv->delivery = (struct delivery){.torn_revision = sv->delivery.torn_revision};
}
