/* step_down.c - transfers the cell's leadership.
 *
 * A hand-over is not idempotent, so no second leader is asked while the first may have acted on
 * it. If that leader gives no verdict and a wanted member leads afterwards, the request is
 * fulfilled. A leader that has lost contact with its majority refuses without acting, and is asked
 * again until the deadline. If the caller names no successor, a leader that wins the election after
 * its own hand-over is asked again too. */
#include <stdio.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/ops/ops.h"

enum {
    LEADER_WAIT_MS = 3000, /* for one server */
    LEADER_PAUSE_MS = 50,
    HEIR_TRIES_MAX = 40, /* refusals with CAUSE_SUCCESSOR: about 2 s in all */
    HAND_OVERS_MAX = 3,  /* if the same member still leads after these: UNAVAILABLE */
};

struct hand_over {
    uint32_t to;
    uint32_t asked;   /* the member that may have acted on the request */
    bool repeated;    /* that member was asked again after a request without a verdict */
    uint32_t refuser; /* the last member that certainly did not act on it */
    bool confirmed;   /* `asked` has stepped down, and the successor is not known yet */
    uint32_t hand_overs_count, heir_tries_count;
    bool has_peers; /* the leader is not the only voter */
    uint32_t turn;  /* selects the next of the client's endpoints */
    char address[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
    char why[DETAIL_BYTES];
};

static call_step probe;

static coord_error ask(struct call *c, const Coord__V1__ExecuteRequest *request, call_step *next)
{
    const struct hand_over *h = c->state;
    return call_ask_one(c, request, h->address, unary_wait_ms(c->deadline_ns, LEADER_WAIT_MS),
                        next);
}

static const Coord__V1__Answer *reply(struct call *c)
{
    struct hand_over *h = c->state;
    const char *why;
    const Coord__V1__Answer *answer = call_reply(c, 0, &why);
    if (answer == NULL)
        (void)snprintf(h->why, sizeof h->why, "%.80s: %.160s", h->address, why);
    return answer;
}

/* Ends the call at the deadline, or after a cancel. */
static coord_error give_up(struct call *c, coord_error e)
{
    const struct hand_over *h = c->state;
    char detail[DETAIL_BYTES] = "cancelled";
    if (e == COORD_ERR_TIMEOUT)
        unreached_explain(c->client, h->why, detail);
    return fail(h->asked != 0 ? COORD_ERR_MAYBE_APPLIED : e, "%s", detail);
}

static coord_error try_again(struct call *c)
{
    /* The first retry needs no pause, because the first member usually names the leader. */
    return ++c->tries > 1 ? call_pause(c, LEADER_PAUSE_MS, probe) : probe(c, COORD_OK);
}

/* Returns whether to stop at a refusal with CAUSE_SUCCESSOR: after too many tries, or just before
 * the deadline. The caller then gets the leader's reason rather than a timeout. A refusal without
 * a number counts too if the caller has named the successor. */
static bool refuses_heir_for_good(struct call *c, const Coord__V1__Answer *refusal)
{
    enum { LAST_TRY_MS = 4 * LEADER_PAUSE_MS };
    struct hand_over *h = c->state;
    return (answer_cause(refusal) & (CAUSE_SUCCESSOR | (h->to != 0 ? CAUSE_UNSAID : 0))) != 0 &&
           (++h->heir_tries_count >= HEIR_TRIES_MAX ||
            unary_wait_ms(c->deadline_ns, LAST_TRY_MS) < LAST_TRY_MS);
}

static coord_error requested(struct call *c, coord_error e)
{
    struct hand_over *h = c->state;
    if (e != COORD_OK)
        return give_up(c, e);
    const Coord__V1__Answer *answer = reply(c);
    enum err status = answer != NULL ? client_status_of(answer) : ERR_NOT_LEADER;
    if (status == ERR_OK && h->to != h->asked) {
        h->confirmed = true;
        h->hand_overs_count++;
        (void)snprintf(h->why, sizeof h->why, "member %u stepped down, and nobody leads yet",
                       h->asked);
        return try_again(c);
    }
    if (status != ERR_UNAVAILABLE || !h->has_peers || refuses_heir_for_good(c, answer))
        return status == ERR_NOT_LEADER ? try_again(c) : call_take_answer(c, answer, NULL);
    (void)snprintf(h->why, sizeof h->why, "%.80s: %.160s", h->address,
                   (answer_cause(answer) & (CAUSE_SUCCESSOR | CAUSE_UNSAID)) != 0
                       ? answer->message
                       : "it has no contact with a majority");
    if (!h->repeated) {
        h->refuser = h->asked;
        h->asked = 0;
    }
    return try_again(c);
}

/* Returns a ready voter other than the leader and `except`, or 0. */
static uint32_t third_voter(const Coord__V1__MemberStatus *leader, uint32_t except)
{
    for (size_t i = 0; i < leader->n_list; i++) {
        const Coord__V1__MemberInfo *m = leader->list[i];
        if (m->role == COORD__V1__MEMBER_INFO__ROLE__VOTER && m->ready && m->id != leader->id &&
            m->id != except)
            return m->id;
    }
    return 0;
}

static coord_error leader_found(struct call *c, const Coord__V1__MemberStatus *status)
{
    struct hand_over *h = c->state;
    uint32_t leader = status->id;
    if (h->asked != 0 && leader != h->asked) {
        if (h->to == 0 || h->to == leader || h->confirmed)
            return COORD_OK;
        return fail(COORD_ERR_MAYBE_APPLIED, "member %u did not confirm, and member %u leads now",
                    h->asked, leader);
    }
    if (h->confirmed && h->to != 0)
        return fail_for(CAUSE_SUCCESSOR, COORD_ERR_UNAVAILABLE,
                        "to: member %u did not take over, and member %u leads again", h->to,
                        leader);
    if (h->hand_overs_count == HAND_OVERS_MAX)
        return fail(COORD_ERR_UNAVAILABLE, "member %u stepped down, but was elected again", leader);
    Coord__V1__StepDown m = COORD__V1__STEP_DOWN__INIT;
    /* The caller may have meant the refuser or this member, so ask for a third voter as the
     * successor. */
    m.to = h->to == 0 && h->refuser != 0 && leader != h->refuser ? third_voter(status, h->refuser)
                                                                 : h->to;
    h->repeated = h->asked != 0 && !h->confirmed;
    h->confirmed = false;
    h->asked = leader;
    return ask(c, EXECUTE_OF(STEP_DOWN, step_down, &m), requested);
}

static const char *leader_named_by(const Coord__V1__MemberStatus *m)
{
    for (size_t i = 0; i < m->n_members; i++)
        if (m->members[i]->id == m->leader && m->leader != m->id)
            return m->members[i]->address;
    return "";
}

static coord_error probed(struct call *c, coord_error e)
{
    struct hand_over *h = c->state;
    if (e != COORD_OK)
        return give_up(c, e);
    if (client_is_byzantine(c->client)) /* discovery has shown that only now */
        return byzantine_cell.step_down(c, h->to);
    const Coord__V1__Answer *a = reply(c);
    const char *next = "";
    if (a != NULL && client_is_past(c->client, a)) {
        unreached_note_outdated(conn_get(c->client, h->address), h->why);
    } else if (a != NULL && a->body_case == COORD__V1__ANSWER__BODY_MEMBER) {
        h->has_peers = a->member->n_members > 1;
        if (strcmp(a->member->role, "leader") == 0 && a->member->id != 0)
            return leader_found(c, a->member);
        if (h->confirmed && a->member->id == h->asked) /* ask it again: others may be silent */
            return a->member->leader != 0 ? COORD_OK : try_again(c);
        struct remote *asked = remote_of(conn_get(c->client, h->address));
        (void)search_enter(c->client);
        remote_misled(asked, asked->number);
        search_leave(c->client);
        next = leader_named_by(a->member);
        unreached_note_leader(c->client, next);
    }
    struct address_list endpoints;
    client_endpoints(c->client, &endpoints);
    if (next[0] == '\0')
        next = endpoints.list[++h->turn % endpoints.count];
    (void)snprintf(h->address, sizeof h->address, "%s", next);
    return try_again(c);
}

static coord_error probe(struct call *c, coord_error e)
{
    if (e == COORD_OK && unary_wait_ms(c->deadline_ns, 1) <= 0)
        e = COORD_ERR_TIMEOUT;
    return e != COORD_OK ? give_up(c, e) : ask(c, unary_status_request(), probed);
}

coord_error op_step_down(struct call *c, uint32_t to)
{
    struct hand_over *h = call_state(c, sizeof *h);
    struct address_list endpoints;
    client_endpoints(c->client, &endpoints);
    h->to = to;
    (void)snprintf(h->address, sizeof h->address, "%s", endpoints.list[0]);
    return probe(c, COORD_OK);
}

static coord_error step_down(struct call *c, coord_client *client, uint32_t to, int64_t deadline_ms)
{
    coord_error e = call_begin_client(c, client, deadline_ms);
    return e != COORD_OK ? e : client_kind(client)->step_down(c, to);
}

coord_error coord_step_down(coord_client *client, uint32_t to, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, step_down(&c, client, to, deadline_ms));
}

coord_error coord_step_down_async(coord_client *client, uint32_t to, int64_t deadline_ms,
                                  coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, step_down(c, client, to, deadline_ms));
}
