/* step_down.c - the clients' side of a hand-over: answers the StepDown request, and builds the
 * HandOver entry from the remaining leases and delays. The replica's hand_over.c drives it. */
#include <stdio.h>
#include <stdlib.h>

#include "coordd/service/access.h"
#include "coordd/service/audit.h"
#include "coordd/service/inner.h"
#include "coordd/service/status_paxos.h"
#include "libcoord/base/check.h"

/* The limit on the size of all delays in a HandOver entry, because an entry that is too large for a
 * message would reach nobody. Further delays are left out, and the next leader restarts their
 * timers. */
enum {
    DELAYS_BYTES_MAX = 1024 * 1024,
    DELAY_BYTES = 32 /* the estimated size of a delay without its path */
};

static bool refuses_heir(struct service *sv, struct client_stream *s, uint32_t heir)
{
    const char *why = status_why_no_heir(sv, heir);
    char message[128];

    if (why == NULL)
        return false;
    snprintf(message, sizeof message, "to: member %u cannot take over: %s", heir, why);
    streams_refuse_for(sv, s, 0, true, COORD__V1__STATUS__UNAVAILABLE, REASON_NO_SUCCESSOR,
                       message);
    return true;
}

/* Refuses the StepDown request and returns true if no member can take over, or if `heir` cannot.
 * `heir` is 0 for any member. */
static bool refuses(struct service *sv, struct client_stream *s, uint32_t heir)
{
    if (!status_in_contact(sv) || mask_count(cell_mask(status_members(sv), MEMBER_VOTER)) == 1) {
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__UNAVAILABLE,
                              "no other member can take over the leadership");
        return true;
    }
    return heir != 0 && refuses_heir(sv, s, heir);
}

/* Refuses the StepDown request and returns true if the election would wait for disks. */
static bool refuses_for_disks(struct service *sv, struct client_stream *s)
{
    if (!status_election_would_wait(sv))
        return false;
    streams_refuse_for(sv, s, 0, true, COORD__V1__STATUS__UNAVAILABLE, REASON_NO_SUCCESSOR,
                       "to: no member can take over: the election would wait for slow or full "
                       "disks, and holders could lose their locks");
    return true;
}

void step_down_asked(struct service *sv, struct client_stream *s, const Coord__V1__StepDown *asked)
{
    if (access_denies(sv, s, 0, "step_down", "/", ACL_NAMED_ADMIN))
        return;
    if (asked->to != 0 && status_address_of(sv, asked->to)[0] == '\0') {
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__INVALID,
                              "to: is not a member of the cell");
        return;
    }
    if (asked->to == status_self(sv) && status_in_contact(sv)) {
        /* An earlier attempt may have made this member the leader, and its answer was lost. */
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__OK, "");
        return;
    }
    if (asked->to != 0 && cell_find(status_members(sv), asked->to)->role != MEMBER_VOTER) {
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__INVALID,
                              "to: is not a voter, so it cannot lead");
        return;
    }
    if (sv->step_down.stream != 0) /* another StepDown is pending, so this client must ask again */
        streams_redirect(sv, s);
    else if (!refuses(sv, s, asked->to))
        sv->step_down = (struct pending_step_down){
            .stream = s->id, .slot = service_time_disks(sv), .successor = asked->to};
}

/* A hand-over cannot be taken back, so the disks are timed before it begins (stall.h, ST4). */
void service_decide_step_down(struct service *sv)
{
    struct pending_step_down *asked = &sv->step_down;
    struct client_stream *s;

    if (asked->stream == 0 || sv->handing_over)
        return;
    s = streams_find(sv, asked->stream);
    if (s != NULL && !refuses(sv, s, asked->successor) && !refuses_for_disks(sv, s)) {
        if (status_applied(sv) < asked->slot)
            return;
        audit_step_down(sv, s->principal, asked->successor);
        service_begin_hand_over(sv, asked->successor, s->id);
    }
    asked->stream = 0;
}

void service_begin_hand_over(struct service *sv, uint32_t successor, uint64_t stream)
{
    sv->handing_over = true;
    sv->successor = successor;
    sv->hand_over_stream = stream;
    sv->hand_over_slot = 0;
}

static void gather_leases(struct service *sv, Coord__V1__HandOver *h)
{
    Coord__V1__LeaseLeft *list = check_calloc(sv->leases.count + 1, sizeof *list);

    h->leases = check_calloc(sv->leases.count + 1, sizeof *h->leases);
    for (struct avl_node *at = avl_first(&sv->leases); at != NULL; at = avl_next(at)) {
        struct lease *l = container_of(at, struct lease, by_session);
        Coord__V1__LeaseLeft *left = &list[h->n_leases];

        coord__v1__lease_left__init(left);
        left->session = l->session;
        /* A holder that has released a revoked lock needs time to reach the next leader. */
        left->left_ms = l->extended ? l->ttl_ms : (uint32_t)leases_left_ms(sv, l->session);
        h->leases[h->n_leases++] = left;
    }
    if (h->n_leases == 0)
        free(list); /* otherwise it is freed below through h->leases[0] */
}

static void gather_delays(struct service *sv, Coord__V1__HandOver *h)
{
    Coord__V1__DelayLeft *list = check_calloc(sv->delays.count + 1, sizeof *list);
    size_t bytes = 0;

    h->delays = check_calloc(sv->delays.count + 1, sizeof *h->delays);
    for (struct avl_node *at = avl_first(&sv->delays); at != NULL && bytes < DELAYS_BYTES_MAX;
         at = avl_next(at)) {
        struct delay *d = container_of(at, struct delay, by_path);
        Coord__V1__DelayLeft *left = &list[h->n_delays];

        bytes += d->length + DELAY_BYTES;
        coord__v1__delay_left__init(left);
        left->path = (char *)d->path;
        left->instance = d->instance;
        left->generation = d->generation;
        left->left_ms = (uint32_t)delays_left_ms(sv, slice_of(d->path, d->length));
        h->delays[h->n_delays++] = left;
    }
    if (h->n_delays == 0)
        free(list);
}

static void propose(struct service *sv)
{
    Coord__V1__Command command = COORD__V1__COMMAND__INIT;
    Coord__V1__HandOver h = COORD__V1__HAND_OVER__INIT;
    uint32_t ahead;

    h.ballot = sv->leading_ballot;
    gather_leases(sv, &h);
    gather_delays(sv, &h);
    budget_spend(&sv->budget, 2 * (h.n_leases + h.n_delays) * WORK_LOOK);
    command.op_case = COORD__V1__COMMAND__OP_HAND_OVER;
    command.hand_over = &h;
    if (batch_queue_add(&sv->queue, &command, 0, &ahead)) {
        CHECK(ahead == 0);
        sv->hand_over_slot = status_next_slot(sv);
    }
    if (h.n_leases > 0)
        free(h.leases[0]);
    if (h.n_delays > 0)
        free(h.delays[0]);
    free(h.leases);
    free(h.delays);
}

bool step_down_gathered(const struct service *sv)
{
    return sv->handing_over && sv->hand_over_slot != 0;
}

void service_queue_hand_over(struct service *sv)
{
    if (sv->hand_over_slot == 0 && batch_queue_first(&sv->queue) == NULL &&
        status_outstanding(sv) == 0 && list_empty(&sv->in_flight))
        propose(sv);
}

void step_down_applied(struct service *sv, uint64_t slot)
{
    struct client_stream *s;

    if (!sv->handing_over || slot != sv->hand_over_slot)
        return;
    s = streams_find(sv, sv->hand_over_stream);
    if (s != NULL)
        streams_answer_status(sv, s, 0, true, COORD__V1__STATUS__OK, "");
    sv->hand_over_due = true;
}

void step_down_drop(struct service *sv)
{
    sv->handing_over = sv->hand_over_due = false;
    sv->hand_over_slot = sv->hand_over_stream = sv->step_down.stream = 0;
}
