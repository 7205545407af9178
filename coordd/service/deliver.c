/* deliver.c - what an applied entry had to say goes to those who wait for it. */
#include "coordd/service/access.h"
#include "coordd/service/audit.h"
#include "coordd/service/inner.h"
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
        if (l == NULL || l->expiring || !status_lease_valid(sv)) {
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
        if (s != NULL)
            deferred_answer(sv, s, answer->seq, answer->encoded);
        return;
    }
    s = batch == NULL ? NULL : streams_find(sv, batch->origins[answer->index]);
    if (s == NULL)
        return;
    if (s->kind == REPLICA_STREAM_EXECUTE)
        streams_answer(sv, s, 0, false, answer->encoded);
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
    case STATE_SESSION_KILLED: /* its next KeepAlive is answered with it */
    case STATE_SESSION_RESTORED:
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
        caches_ended(sv, note->session);
        leases_ended(sv, note->session);
        break;
    }
}

/* A session that expires, or ends after it was killed, may start delays. One scan finds all. */
static void start_delays(struct service *sv, const struct state_output *said)
{
    for (uint32_t i = 0; i < said->sessions_count; i++) {
        enum state_session_change change = said->sessions[i].change;

        if (change == STATE_SESSION_EXPIRED || change == STATE_SESSION_ENDED) {
            delays_look(sv);
            return;
        }
    }
}

static bool changes_meters(const struct state_audit *applied)
{
    const Coord__V1__Command *c = applied->command;

    return applied->kind == STATE_AUDIT_ADMIN && c->op_case == COORD__V1__COMMAND__OP_SET_QUOTA &&
           c->set_quota->who[0] != '\0';
}

/* Every event is queued before any answer of its entry: an answer never shows a
 * state whose events are still to come. */
void deliver_entry(struct service *sv, uint64_t slot, const struct state_output *said)
{
    struct list *first = list_first(&sv->in_flight);
    struct batch *batch = first == NULL ? NULL : container_of(first, struct batch, place);

    if (batch != NULL && batch->slot != slot)
        batch = NULL;
    for (uint32_t i = 0; i < said->sessions_count; i++)
        if (said->sessions[i].change == STATE_SESSION_OPENED)
            leases_opened(sv, said->sessions[i].session, said->sessions[i].ttl_ms);
    for (uint32_t i = 0; i < said->events_count; i++)
        watches_tell(sv, &said->events[i]);
    for (uint32_t i = 0; i < said->answers_count; i++)
        route(sv, &said->answers[i], batch);
    for (uint32_t i = 0; i < said->sessions_count; i++) {
        static const char *const text[] = {"opened", "ended",   "expired",
                                           "killed", "revoked", "restored"};

        effects_note(sv->out, NOTE_SESSION, said->sessions[i].session,
                     text[said->sessions[i].change]);
        session_changed(sv, &said->sessions[i], slot);
    }
    start_delays(sv, said);
    for (uint32_t i = 0; i < said->audits_count; i++) {
        audit_applied(sv, &said->audits[i]);
        if (changes_meters(&said->audits[i]))
            meters_begin(sv);
    }
    if (batch != NULL) {
        batch_queue_chosen(&sv->queue, batch, status_lease_ns(sv));
        list_remove(&batch->place);
        batch_free(batch);
    }
}
