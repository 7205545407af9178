/* sessionless.c - sends a single request to the leader, without a session.
 *
 * A request finds the leader as a session's Open does: search/leader_search.h chooses the servers
 * and the pauses, and search/route.h the route to each. A lookout ends a read's wait for a
 * silent leader. The client remembers the leader for later requests and sessions.
 *
 * A read can be repeated, so it may be sent to any server. A write follows a status request that
 * has found the leader, and is sent again only if it has certainly not been applied. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/ops/member_list.h"
#include "libcoord/src/ops/ops.h"
#include "libcoord/src/search/leader_search.h"

enum {
    TRANSFER_MS_MAX = 60000,
    /* About the time for which a session with the default lease stays with a silent leader. */
    LEADER_SILENCE_MS = CLIENT_SESSION_PROBE_MS + CLIENT_SESSION_BEAT_TIMEOUT_MS,
    /* A load balancer may pass each call to the next server. A write is sent to it at most this
     * many times, and then the leader is searched again. */
    PROXY_SENDS_MAX = 16,
};

struct sessionless {
    bool writes;
    bool asks_status; /* the present attempt is a status request */
    uint32_t sends_left;
    struct prng prng;
    uint64_t term; /* the latest term that this request has seen */
    struct leader_search search;
    /* These make up the error if the deadline passes. */
    char why[DETAIL_BYTES];     /* why a recent attempt got no answer */
    char refusal[DETAIL_BYTES]; /* the message of the last server that put the request off */
    coord_error refused_with;
    int64_t refused_ns;
    size_t length;
    uint8_t request[]; /* a packed ExecuteRequest */
};

void sessionless_free(struct sessionless *q)
{
    if (q != NULL)
        leader_search_release(&q->search);
    free(q);
}

/* ---- asking ---- */

static call_step answered;

static bool is_overdue(const struct call *c)
{
    return unary_wait_ms(c->deadline_ns, 1) <= 0;
}

static coord_error give_up(const struct call *c)
{
    const struct sessionless *q = c->sessionless;
    char detail[DETAIL_BYTES];
    if (q->refused_ns != 0 && now_ns() - q->refused_ns < ms_to_ns(CLIENT_SESSION_REFUSAL_RECENT_MS))
        return fail(q->refused_with, "%s", q->refusal);
    unreached_explain(c->client, q->why, detail);
    return fail(COORD_ERR_TIMEOUT, "%s", detail);
}

/* Sends a request to the server that the search has chosen. While bytes arrive, a short-lived
 * client waits up to TRANSFER_MS_MAX for the answer. Other clients do not wait that long, because
 * the traffic of their sessions could hide a lost call. */
static coord_error ask_current(struct call *c, const Coord__V1__ExecuteRequest *request,
                               int64_t silence_ms)
{
    const struct sessionless *q = c->sessionless;
    const struct unary_search at = {
        .only = leader_search_address(&q->search),
        .silence_ms = silence_ms,
        .patience_ms = c->client->is_short_lived
                           ? TRANSFER_MS_MAX
                           : ns_max(silence_ms, client_patience_ms(c->client)),
        .transfer_ms = span_patience_ns(c) / NS_PER_MS,
        .route = q->asks_status || !q->writes ? ROUTE_READ : ROUTE_WRITE,
        .after_term = q->term,
    };
    return call_ask_first(c, request, at, answered);
}

static coord_error send_request(struct call *c, bool to_known_leader)
{
    struct sessionless *q = c->sessionless;
    int64_t silence_ms = leader_search_timeout_ms(&q->search);
    if (q->writes)
        silence_ms = client_patience_ms(c->client);
    else if (to_known_leader)
        silence_ms = ns_max(silence_ms, LEADER_SILENCE_MS + 3 * (int64_t)c->client->round_trip_ms);
    Coord__V1__ExecuteRequest *request =
        coord__v1__execute_request__unpack(NULL, q->length, q->request);
    CHECK(request != NULL);
    q->asks_status = false;
    coord_error e = ask_current(c, request, silence_ms);
    coord__v1__execute_request__free_unpacked(request, NULL);
    return e;
}

/* Begins one attempt. An unknown server is first asked for its status, which has the member list,
 * because a redirect may name a member that the client does not know. */
static coord_error attempt(struct call *c)
{
    struct sessionless *q = c->sessionless;
    if (is_overdue(c))
        return give_up(c);
    const struct remote *r = remote_of(conn_get(c->client, leader_search_address(&q->search)));
    const struct client_search *search = search_lock(c->client);
    bool is_known_leader = r != NULL && r == search->leader;
    q->sends_left = r != NULL && r->is_proxy && q->writes ? PROXY_SENDS_MAX - 1 : 0;
    q->asks_status = q->writes || (r != NULL && r->member == 0 && !r->is_proxy);
    search_unlock(c->client);
    if (q->asks_status)
        return ask_current(c, unary_status_request(), leader_search_timeout_ms(&q->search));
    return send_request(c, is_known_leader);
}

static coord_error resume(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    leader_search_resume(&c->sessionless->search, now_ns());
    return attempt(c);
}

static coord_error pause_until(struct call *c, call_step *next)
{
    struct sessionless *q = c->sessionless;
    int64_t pause_ms = leader_search_pause(&q->search, &q->prng) / NS_PER_MS;
    return call_pause(c, ns_max(unary_wait_ms(c->deadline_ns, pause_ms), 0), next);
}

static coord_error go_on(struct call *c, bool has_next)
{
    if (!has_next)
        return pause_until(c, resume);
    return attempt(c);
}

static coord_error repeat(struct call *c, coord_error e)
{
    return e != COORD_OK ? e : attempt(c);
}

/* ---- outcomes ---- */

static void note_leader(struct call *c, const struct route *route)
{
    (void)search_lock(c->client);
    route_leads(route);
    search_leave(c->client);
}

static void note_no_leader(struct call *c, const struct route *route, bool is_dead_end)
{
    search_forget_leader(search_enter(c->client), route->target);
    if (is_dead_end)
        route_dead_end(route);
    search_leave(c->client);
}

static coord_error unanswered(struct call *c, const struct unary_found *found)
{
    struct sessionless *q = c->sessionless;
    if (q->writes && !q->asks_status && !found->is_unseen)
        return fail(COORD_ERR_MAYBE_APPLIED, "%s", found->why);
    /* Keep the earlier reason if the deadline has cut this attempt short. */
    if (q->why[0] == '\0' || !is_overdue(c))
        (void)snprintf(q->why, sizeof q->why, "%s", found->why);
    if (is_overdue(c))
        return give_up(c);
    if (found->is_superseded)
        return attempt(c);
    note_no_leader(c, &found->route, false);
    if (found->successor != NULL && leader_search_move(&q->search, found->successor, false))
        return attempt(c);
    bool proxied = found->route.is_proxied;
    if (found->is_silent)
        leader_search_timed_out(&q->search, proxied && found->is_unseen);
    int64_t avoid_ms = found->is_silent && !proxied
                           ? CLIENT_SESSION_SUSPECT_MS + (int64_t)c->client->round_trip_ms
                           : CLIENT_SESSION_REFUSED_MS;
    return go_on(c, leader_search_lost(&q->search, now_ns(), avoid_ms));
}

static coord_error redirected(struct call *c, const struct route *route, const char *address)
{
    const char *leader;
    bool has_next = leader_search_redirect(&c->sessionless->search, now_ns(), address,
                                           route->is_proxied, &leader);
    note_no_leader(c, route, leader[0] == '\0');
    if (!route->is_forwarded || leader[0] != '\0')
        unreached_note_leader(c->client, leader);
    return go_on(c, has_next);
}

static coord_error status_answered(struct call *c, const struct route *route,
                                   const Coord__V1__Answer *a)
{
    if (member_is_no_leader(a) != NULL)
        return redirected(c, route,
                          a->body_case == COORD__V1__ANSWER__BODY_MEMBER
                              ? status_leader_address(a->member)
                              : NULL);
    note_leader(c, route);
    return is_overdue(c) ? give_up(c) : send_request(c, true);
}

/* Retries a request that the cell has put off without acting on it, for example because it is
 * overloaded or waits after a recovery. */
static coord_error put_off(struct call *c, const Coord__V1__Answer *a)
{
    struct sessionless *q = c->sessionless;
    q->refused_with = (coord_error)client_status_of(a);
    q->refused_ns = now_ns();
    (void)snprintf(q->refusal, sizeof q->refusal, "%s", a->message);
    if (client_status_of(a) == ERR_THROTTLED)
        return pause_until(c, repeat);
    return go_on(c, leader_search_lost(&q->search, now_ns(), CLIENT_SESSION_REFUSED_MS));
}

static coord_error answered(struct call *c, coord_error e)
{
    struct sessionless *q = c->sessionless;
    if (e != COORD_OK)
        return q->writes && !q->asks_status ? fail(COORD_ERR_MAYBE_APPLIED, "cancelled") : e;
    const struct unary_found *found = call_found(c);
    const Coord__V1__Answer *a = found->answer;
    q->term = found->term > q->term ? found->term : q->term;
    if (a == NULL)
        return unanswered(c, found);
    if (q->asks_status)
        return status_answered(c, &found->route, a);
    switch (client_status_of(a)) {
    case ERR_NOT_LEADER:
        if (q->sends_left == 0 || is_overdue(c))
            return redirected(c, &found->route, a->message);
        q->sends_left--;
        return send_request(c, true);
    case ERR_THROTTLED:
    case ERR_UNAVAILABLE:
        return put_off(c, a);
    default:
        note_leader(c, &found->route);
        return call_take_answer(c, a, c->take);
    }
}

/* ---- beginning ---- */

static void locate(void *context, const struct client_session_config *config)
{
    struct sessionless *q = context;
    leader_search_init(&q->search, config, &q->prng);
    q->term = config->term;
}

/* Starts the search, but first waits for discovery. A client that was opened without waiting knows
 * neither its members nor its kind of cell yet. */
static coord_error begin(struct call *c, coord_error e)
{
    if (e == COORD_OK)
        e = op_unless(client_kind(c->client)->no_sessionless);
    if (e != COORD_OK)
        return e;
    if (!client_has_cell(c->client))
        return is_overdue(c)
                   ? give_up(c)
                   : call_ask_first(c, unary_status_request(), (struct unary_search){0}, begin);
    if (!client_locate(c->client, locate, c->sessionless))
        return fail(COORD_ERR_CANCELLED, "the client is closed");
    return resume(c, COORD_OK);
}

coord_error op_ask_leader(struct call *c, const Coord__V1__ExecuteRequest *request, bool writes)
{
    sessionless_free(c->sessionless);
    struct sessionless *q = c->sessionless =
        check_calloc(1, sizeof *q + coord__v1__execute_request__get_packed_size(request));
    q->writes = writes;
    q->length = coord__v1__execute_request__pack(request, q->request);
    prng_init(&q->prng, (uint64_t)now_ns());
    return begin(c, COORD_OK);
}

static bool is_administrative(const Coord__V1__Write *w)
{
    return w->op_case == COORD__V1__WRITE__OP_KEEP ||
           w->op_case == COORD__V1__WRITE__OP_RELEASE_KEPT ||
           w->op_case == COORD__V1__WRITE__OP_FORCE_UNLOCK ||
           w->op_case == COORD__V1__WRITE__OP_KILL_SESSION ||
           w->op_case == COORD__V1__WRITE__OP_SET_QUOTA;
}

static coord_error submit(struct call *c, struct client_event *event)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    if (event->kind == CLIENT_EVENT_CLOSE)
        return COORD_OK;
    if (event->kind == CLIENT_EVENT_SUBMIT_READ) {
        request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
        request.read = unconst(event->read);
    } else if (event->kind == CLIENT_EVENT_SUBMIT_WRITE && is_administrative(event->write)) {
        request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
        request.write = unconst(event->write);
    } else {
        return fail(COORD_ERR_UNSUPPORTED, "session: this call needs one of coord_session_open");
    }
    return op_ask_leader(c, &request, event->kind == CLIENT_EVENT_SUBMIT_WRITE);
}

const struct session_transport sessionless_transport = {.submit = submit};
