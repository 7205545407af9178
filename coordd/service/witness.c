/* witness.c - expires a session early when its witness reports that its process is dead.
 *
 * A witness speaks only for the process that opened the session. Before any other process is
 * attached, the log records that the witness no longer counts, so every later leader knows. */
#include "coordd/service/inner.h"
#include "coordd/state/acl.h"

static void answer(struct service *sv, struct client_stream *s, Coord__V1__Status status,
                   const char *why)
{
    streams_answer_status(sv, s, 0, true, status, why);
}

/* A death report needs no leader's lease, because the state refuses this leader's expiry once a
 * later leader has begun. */
void witness_reports(struct service *sv, struct client_stream *s,
                     const Coord__V1__ReportDeath *report)
{
    struct slice secret = slice_of(report->secret.data, report->secret.len);
    struct lease *l = leases_find(sv, report->session);

    if (l == NULL || !state_session_authentic(sv->state, report->session, secret)) {
        answer(sv, s, COORD__V1__STATUS__EXPIRED, "death: no such session, or wrong secret");
    } else if (!acl_may_attach(sv->state, s->principal, report->session)) {
        answer(sv, s, COORD__V1__STATUS__PERMISSION, "death: another user opened the session");
    } else if (!state_session_witnessed(sv->state, report->session)) {
        answer(sv, s, COORD__V1__STATUS__UNSUPPORTED,
               "death: the session was opened without a witness or below feature level 4, or "
               "another process has attached it");
    } else {
        l->is_dead = true;
        if (!l->expiring)
            leases_expire(sv, l);
        answer(sv, s, COORD__V1__STATUS__OK, "");
    }
}

bool witness_delays_attach(struct service *sv, struct lease *l, const Coord__V1__Attach *asked)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__DropWitness drop = COORD__V1__DROP_WITNESS__INIT;
    struct slice nonce = slice_of(asked->nonce.data, asked->nonce.len);

    if (!state_session_witnessed(sv->state, l->session) ||
        state_session_has_nonce(sv->state, l->session, nonce))
        return false;
    drop.session = l->session;
    command.op_case = COORD__V1__COMMAND__OP_DROP_WITNESS;
    command.drop_witness = &drop;
    if (!l->drops_witness)
        l->drops_witness = service_queue_own(sv, &command);
    return true;
}
