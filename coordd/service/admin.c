/* admin.c - queues Admin requests for the replica and sends their answers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/service/access.h"
#include "coordd/service/audit.h"
#include "coordd/service/inner.h"
#include "libcoord/base/check.h"

enum { ADMIN_BYTES_MAX = 4096 /* a larger request gets TOO_LARGE */ };

static void drop_first(struct admin_queue *q)
{
    coord__v1__admin__free_unpacked(q->waiting[0].request, NULL);
    free(q->waiting[0].principal);
    q->count--;
    memmove(q->waiting, q->waiting + 1, q->count * sizeof *q->waiting);
}

void admin_drop_all(struct service *sv)
{
    while (sv->admin.count > 0)
        drop_first(&sv->admin);
}

static void enqueue(struct admin_queue *q, uint64_t round, const struct client_stream *s,
                    const Coord__V1__Admin *request)
{
    uint8_t bytes[ADMIN_BYTES_MAX];
    size_t length = coord__v1__admin__pack(request, bytes);
    Coord__V1__Admin *copy = coord__v1__admin__unpack(NULL, length, bytes);

    CHECK(copy != NULL);
    q->waiting[q->count++] =
        (struct admin_request){.stream = s->id,
                               .request = copy,
                               .round = round,
                               .principal = check_strndup(s->principal, strlen(s->principal))};
    q->asked = true;
}

/* Returns true, and answers with PERMISSION, if the principal may not rejoin as this seat. member:0
 * has the certificate that all seats share. `anonymous` passes, because a server that admits it
 * also accepts links from anybody. */
static bool denies_seat(struct service *sv, struct client_stream *s, uint32_t seat)
{
    char owner[sizeof "member:4294967295"], why[PRINCIPAL_BYTES_MAX + 80];

    (void)snprintf(owner, sizeof owner, "member:%u", seat);
    if (strcmp(s->principal, owner) == 0 || strcmp(s->principal, "member:0") == 0 ||
        strcmp(s->principal, "anonymous") == 0)
        return false;
    (void)snprintf(why, sizeof why, "seat %u needs the certificate of %s, not that of %s", seat,
                   owner, s->principal);
    audit_denied(sv, s->principal, "rejoin", "", "");
    streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__PERMISSION, why);
    return true;
}

static bool joins(const Coord__V1__Admin *request)
{
    return request->op_case == COORD__V1__ADMIN__OP_JOIN ||
           request->op_case == COORD__V1__ADMIN__OP_REJOIN;
}

void admin_asked(struct service *sv, struct client_stream *s, const Coord__V1__Admin *request)
{
    bool holds = request->op_case == COORD__V1__ADMIN__OP_HOLD;

    /* The token authorizes a join, and the certificate a rejoin. */
    if (request->op_case == COORD__V1__ADMIN__OP_REJOIN &&
        denies_seat(sv, s, request->rejoin->seat))
        return;
    if ((holds || sv->leading) && !joins(request) &&
        access_denies(sv, s, 0, "admin", "/", ACL_NAMED_ADMIN))
        return;
    if (holds) {
        audit_admin(sv, s->principal, request, 0);
        sv->admin.hold_stream = s->id;
        sv->admin.asked = true;
    } else if (!sv->leading || sv->handing_over) {
        streams_redirect(sv, s);
    } else if (coord__v1__admin__get_packed_size(request) > ADMIN_BYTES_MAX) {
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__TOO_LARGE,
                              "admin: the request is too large");
    } else if (sv->admin.count == ADMIN_WAITING_MAX) {
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__THROTTLED,
                              "too many member requests are waiting");
    } else {
        enqueue(&sv->admin, confirm_now(sv), s, request);
    }
}

void service_admin_noticed(struct service *sv)
{
    struct client_stream *s = streams_find(sv, sv->admin.hold_stream);

    if (s != NULL)
        status_answer(sv, s, 0, 0);
    sv->admin.hold_stream = 0;
    sv->admin.asked = false;
}

static struct client_stream *first_stream(const struct service *sv)
{
    CHECK(sv->admin.count > 0);
    return streams_find(sv, sv->admin.waiting[0].stream);
}

const Coord__V1__Admin *service_admin_first(struct service *sv)
{
    while (sv->admin.count > 0 && first_stream(sv) == NULL)
        drop_first(&sv->admin);
    if (sv->admin.count == 0 || !confirm_is_done(sv, sv->admin.waiting[0].round))
        return NULL;
    return sv->admin.waiting[0].request;
}

void service_admin_ordered(struct service *sv, uint64_t slot)
{
    first_stream(sv)->last_slot = slot;
}

void service_admin_refuse(struct service *sv, enum err why, const char *text)
{
    if (why == ERR_PERMISSION)
        audit_denied(sv, first_stream(sv)->principal, "join", "", "");
    streams_answer_status(sv, first_stream(sv), 0, true, (Coord__V1__Status)why, text);
    drop_first(&sv->admin);
}

static void answer_join(struct service *sv, struct client_stream *s)
{
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Joined joined = COORD__V1__JOINED__INIT;
    struct buffer list = BUFFER_INIT;

    cell_encode(status_members(sv), &list);
    joined.list = (ProtobufCBinaryData){.len = list.length, .data = list.data};
    joined.cell_name = (char *)(uintptr_t)sv->config->cell_name;
    joined.state_bytes = state_bytes(sv->state);
    answer.revision = state_revision(sv->state);
    answer.body_case = COORD__V1__ANSWER__BODY_JOINED;
    answer.joined = &joined;
    streams_answer_message(sv, s, 0, true, &answer);
    buffer_release(&list);
}

void service_admin_done(struct service *sv, uint32_t invited)
{
    struct client_stream *s = first_stream(sv);

    audit_admin(sv, sv->admin.waiting[0].principal, sv->admin.waiting[0].request, invited);
    if (s != NULL && joins(sv->admin.waiting[0].request))
        answer_join(sv, s);
    else if (s != NULL)
        status_answer(sv, s, 0, invited);
    drop_first(&sv->admin);
}
