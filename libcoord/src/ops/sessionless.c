/* sessionless.c - sends the requests of a handle without a session to the leader, one by one.
 *
 * A status request finds the leader first. So a write goes to one server only, and is sent again
 * only after a refusal. A read can be repeated, so it first tries the last known leader. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/ops/member_list.h"
#include "libcoord/src/ops/ops.h"

enum {
    PAUSE_MS = 100,
    TRANSFER_MS_MAX = 60000,
    /* For a status; it doubles with each search. The others may elect while a dead machine is
     * waited for. */
    PROBE_MS = 300,
    /* A load balancer may pass each call to the next server. It gets the request so often, and then
     * the leader is searched again. */
    PROXY_SENDS_MAX = 16,
};

struct sessionless {
    bool writes;
    uint32_t sends_left;
    int64_t probe_ms;    /* the patience of the last search */
    coord_error failure; /* of the last attempt, for the deadline */
    char why[DETAIL_BYTES];
    size_t length;
    uint8_t request[]; /* a packed ExecuteRequest */
};

static call_step probe, requested;

static coord_error try_again(struct call *c, coord_error failure, const char *why)
{
    struct sessionless *q = c->sessionless;
    /* An attempt that the deadline cut short knows less than the one before it. */
    if (q->why[0] == '\0' || unary_wait_ms(c->deadline_ns, 1) > 0) {
        q->failure = failure;
        (void)snprintf(q->why, sizeof q->why, "%s", why);
    }
    return call_pause(c, PAUSE_MS, probe);
}

/* A large answer on a slow link is awaited while bytes arrive. Other clients than short-lived ones
 * keep the usual limit too, because the traffic of their sessions could hide a lost call. */
static struct unary_search only_at(const struct call *c, const char *address, int64_t silence_ms)
{
    return (struct unary_search){.only = address,
                                 .silence_ms = silence_ms,
                                 .patience_ms = c->client->is_short_lived ? TRANSFER_MS_MAX : 0};
}

/* To the server that answered last. */
static coord_error send_request(struct call *c)
{
    struct sessionless *q = c->sessionless;
    Coord__V1__ExecuteRequest *request =
        coord__v1__execute_request__unpack(NULL, q->length, q->request);
    CHECK(request != NULL);
    q->sends_left--;
    coord_error e = call_ask_first(
        c, request, only_at(c, call_found(c)->address, client_patience_ms(c->client)), requested);
    coord__v1__execute_request__free_unpacked(request, NULL);
    return e;
}

static coord_error requested(struct call *c, coord_error e)
{
    const struct sessionless *q = c->sessionless;
    const char *why = "cancelled";
    const Coord__V1__Answer *a = e == COORD_OK ? call_reply(c, 0, &why) : NULL;
    if (a == NULL && q->writes)
        return fail(COORD_ERR_MAYBE_APPLIED, "%s", why);
    if (e != COORD_OK)
        return e;
    if (a != NULL && client_status_of(a) == ERR_NOT_LEADER && q->sends_left > 0 &&
        unary_wait_ms(c->deadline_ns, 1) > 0)
        return send_request(c);
    if (a == NULL || client_status_of(a) == ERR_NOT_LEADER)
        return try_again(c, COORD_ERR_TIMEOUT, a == NULL ? why : "the leader has changed");
    if (client_status_of(a) == ERR_THROTTLED)
        return try_again(c, COORD_ERR_THROTTLED, a->message);
    return call_take_answer(c, a, c->take);
}

static coord_error probed(struct call *c, coord_error e)
{
    struct sessionless *q = c->sessionless;
    const char *why;
    if (e == COORD_OK)
        e = op_unless(client_kind(c->client)->no_sessionless);
    if (e != COORD_OK)
        return e;
    if (call_reply(c, 0, &why) == NULL || unary_wait_ms(c->deadline_ns, 1) <= 0) {
        char reason[DETAIL_BYTES];
        unreached_explain(c->client, "", reason);
        return try_again(c, COORD_ERR_TIMEOUT, reason);
    }
    const struct conn *server = conn_get(c->client, call_found(c)->address);
    q->sends_left = server != NULL && server->is_proxy ? PROXY_SENDS_MAX : 1;
    return send_request(c);
}

static int64_t first_patience_ms(const struct call *c)
{
    return PROBE_MS + 3 * (int64_t)c->client->round_trip_ms;
}

static coord_error probe(struct call *c, coord_error e)
{
    struct sessionless *q = c->sessionless;
    if (e != COORD_OK)
        return e;
    if (q->why[0] != '\0' && unary_wait_ms(c->deadline_ns, 1) <= 0)
        return fail(q->failure, "%s", q->why);
    q->probe_ms =
        ns_min(ns_max(2 * q->probe_ms, first_patience_ms(c)), client_patience_ms(c->client));
    return call_ask_first(
        c, unary_status_request(),
        (struct unary_search){.patience_ms = q->probe_ms, .refuses = member_is_no_leader}, probed);
}

static coord_error guessed(struct call *c, coord_error e)
{
    const char *why;
    const Coord__V1__Answer *a = e == COORD_OK ? call_reply(c, 0, &why) : NULL;
    return a == NULL || client_status_of(a) == ERR_NOT_LEADER ? probe(c, e) : requested(c, e);
}

coord_error op_ask_leader(struct call *c, const Coord__V1__ExecuteRequest *request, bool writes)
{
    free(c->sessionless);
    struct sessionless *q = c->sessionless =
        check_calloc(1, sizeof *q + coord__v1__execute_request__get_packed_size(request));
    q->writes = writes;
    q->length = coord__v1__execute_request__pack(request, q->request);
    pthread_mutex_lock(&c->client->mutex);
    const struct conn *leader = c->client->leader;
    pthread_mutex_unlock(&c->client->mutex);
    if (writes || leader == NULL || client_kind(c->client)->no_sessionless != NULL)
        return probe(c, COORD_OK);
    return call_ask_first(c, request, only_at(c, leader->text, first_patience_ms(c)), guessed);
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
