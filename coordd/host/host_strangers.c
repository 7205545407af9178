/* host_strangers.c - refuses the certificate of a seat that the process does not know, such as that
 * of a removed server.
 *
 * A new server must get in before it is known. So such a certificate may still ask for the status
 * and for the list of cells (cell_listing.h), as every certificate may, and it may try to join. A
 * join needs a token, and a rejoin needs the seat in the leader's settings. */
#include "coord/v1/coord.pb-c.h"
#include "coordd/host/host_inner.h"
#include "coordd/state/who.h"

bool host_lists_seat(const struct host *h, uint32_t seat)
{
    if (h->driver.rpc == NULL)
        return false;
    const struct cell_member *members = host_members(h)->members;
    for (const struct cell_member *m = members; m < members + CELL_MEMBERS_MAX; m++)
        if (m->id != 0 && member_seat(m) == seat)
            return true;
    return false;
}

/* member:0 has the certificate that all seats share. A Byzantine cell gives members no rights. */
bool host_is_stranger(void *host, const char *principal)
{
    const struct host *h = host;
    if (h->options.knows_seat == NULL || !who_is_member(slice_of_string(principal)))
        return false;
    uint32_t seat = who_seat(principal);
    return seat != 0 && !host_identity(h)->byzantine &&
           !h->options.knows_seat(h->options.context, seat);
}

static bool is_for_newcomers(const Coord__V1__ExecuteRequest *m)
{
    switch (m->request_case) {
    case COORD__V1__EXECUTE_REQUEST__REQUEST_READ:
        return m->read->op_case == COORD__V1__READ__OP_STATUS && !m->read->status->activity;
    case COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN:
        return m->admin->op_case == COORD__V1__ADMIN__OP_JOIN ||
               m->admin->op_case == COORD__V1__ADMIN__OP_REJOIN;
    default:
        return false;
    }
}

void host_mark_stranger(struct host *h, struct replica_event *event)
{
    enum { REQUEST_BYTES_MAX = 4096 };
    if (!host_is_stranger(h, event->principal))
        return;
    Coord__V1__ExecuteRequest *m =
        event->stream_kind == REPLICA_STREAM_EXECUTE && event->bytes.length <= REQUEST_BYTES_MAX
            ? coord__v1__execute_request__unpack(NULL, event->bytes.length, event->bytes.data)
            : NULL;
    bool is_allowed = m != NULL && is_for_newcomers(m);
    coord__v1__execute_request__free_unpacked(m, NULL);
    if (is_allowed)
        return;
    event->refusal = HOST_STRANGER_TEXT;
    (void)host_audit_refusal(h, "call", event->principal, event->refusal);
}
