/* probe.c - see probe.h. */
#define _GNU_SOURCE
#include "coordd/rpc/probe.h"

#include <grpc/grpc.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/rpc/call.h"
#include "coordd/rpc/rpc.h"
#include "coordd/rpc/tls_dial.h"
#include "libcoord/base/units.h"

struct exchange {
    const char *cell_name, *cell_id; /* borrowed; the id counts first. Both NULL: the first cell */
    Coord__V1__ExecuteRequest request;
    uint32_t timeout_ms;
    bool local;
    struct tls *tls;           /* borrowed; may be NULL */
    uint32_t member;           /* whose certificate must answer; 0: any member's */
    Coord__V1__Answer *answer; /* owned; NULL: see `error` */
    bool connected, unauthenticated, wrong_cell;
    bool is_silent;     /* an address has accepted a connection, and let the time run out */
    bool tells_silence; /* set `is_silent` without TLS too, which costs a connection */
    bool is_unavailable;
    enum reason reason; /* of a refusal */
    char error[PROBE_TEXT_BYTES];
};

static grpc_byte_buffer *request_bytes(const Coord__V1__ExecuteRequest *request)
{
    grpc_slice slice = grpc_slice_malloc(coord__v1__execute_request__get_packed_size(request));
    (void)coord__v1__execute_request__pack(request, GRPC_SLICE_START_PTR(slice));
    grpc_byte_buffer *bytes = grpc_raw_byte_buffer_create(&slice, 1);
    grpc_slice_unref(slice);
    return bytes;
}

/* NULL: see x->error. */
static grpc_channel *open_channel(const struct address *address, struct exchange *x)
{
    char target[ADDRESS_TARGET_BYTES_MAX];
    if (x->tls != NULL) {
        struct tls_dial_result r =
            tls_dial_end(tls_dial_begin(x->tls, address, x->member, NULL, NULL));
        (void)snprintf(x->error, sizeof x->error, "%s", r.why);
        x->unauthenticated = r.outcome == TLS_DIAL_UNTRUSTED;
        x->is_silent |= r.outcome == TLS_DIAL_UNREACHABLE && r.was_accepted;
        if (r.outcome != TLS_DIAL_NO_TLS || tls_mode(x->tls) == TLS_REQUIRE)
            return r.channel;
    }
    address_target(address, target, sizeof target);
    if (x->local)
        (void)snprintf(target, sizeof target, "unix-abstract:coord-%.45s-%u", address->host,
                       address->port);
    return rpc_plain_channel(target);
}

/* gRPC does not tell a frozen server from a machine that is off. */
static bool accepts(const struct address *address)
{
    struct tls_dial_result r = tls_dial_end(tls_dial_begin(NULL, address, 0, NULL, NULL));
    if (r.channel != NULL)
        grpc_channel_destroy(r.channel);
    return r.was_accepted;
}

/* Takes the channel over. */
static void exchange_on(grpc_channel *channel, const struct address *address, struct exchange *x)
{
    const int64_t begun_ns = rpc_now_ns();
    grpc_completion_queue *queue = grpc_completion_queue_create_for_next(NULL);
    struct rpc_call c = {.method = "/coord.v1.Coord/Execute",
                         .cell_key = x->cell_id != NULL ? "coord-cell" : "coord-cell-name",
                         .cell = x->cell_id != NULL ? x->cell_id : x->cell_name,
                         .timeout_ms = x->timeout_ms,
                         .request = request_bytes(&x->request)};
    struct slice answer;
    rpc_call_start(&c, channel, queue, NULL);
    /* The call's deadline ends it; no other is needed here. */
    (void)grpc_completion_queue_next(queue, gpr_inf_future(GPR_CLOCK_MONOTONIC), NULL);
    if (rpc_call_finish(&c, &answer, x->error, sizeof x->error))
        x->answer = coord__v1__answer__unpack(NULL, answer.length, answer.data);
    x->connected = !rpc_failure_of(x->error).unconnected;
    x->wrong_cell = c.status == GRPC_STATUS_FAILED_PRECONDITION;
    x->unauthenticated = c.status == GRPC_STATUS_UNAUTHENTICATED;
    x->is_unavailable = c.status == GRPC_STATUS_UNAVAILABLE && x->connected;
    x->reason = rpc_reason_of(&c.trailing);
    rpc_call_release(&c);
    rpc_queue_destroy(queue);
    /* A ping that is not answered ends the call before its deadline. */
    bool has_waited = x->answer == NULL && rpc_now_ns() - begun_ns >= ms_to_ns(RPC_PEER_TIMEOUT_MS);
    x->is_silent |= x->tells_silence && has_waited && !x->unauthenticated && accepts(address);
}

static void exchange_at(const struct address *address, struct exchange *x)
{
    sigset_t all, before;
    /* gRPC's threads may outlive the call, and must not take the server's signals later. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, &before);
    grpc_init();
    grpc_channel *channel = open_channel(address, x);
    if (channel != NULL)
        exchange_on(channel, address, x);
    grpc_shutdown();
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* Tries the addresses of a name until one accepts the connection. */
static void exchange(const char *text, struct exchange *x)
{
    struct address address;
    struct addrinfo *all = NULL;
    int error = address_parse(text, &address) ? address_resolve(&address, &all) : EAI_NONAME;
    if (error != 0) {
        (void)snprintf(x->error, sizeof x->error, "cannot resolve it: %s", gai_strerror(error));
        return;
    }
    for (const struct addrinfo *at = all; at != NULL && !x->connected; at = at->ai_next) {
        address = address_of_socket(at->ai_addr);
        exchange_at(&address, x);
    }
    freeaddrinfo(all);
}

bool probe_serves(const char *address, const char *cell, struct tls *tls, uint32_t timeout_ms)
{
    static char root[] = "/";
    Coord__V1__GetStat stat = COORD__V1__GET_STAT__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    struct exchange x = {.request = COORD__V1__EXECUTE_REQUEST__INIT, .timeout_ms = timeout_ms};
    x.tls = tls;
    x.cell_name = cell;
    stat.path = root;
    read.op_case = COORD__V1__READ__OP_STAT;
    read.stat = &stat;
    x.request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    x.request.read = &read;
    exchange(address, &x);
    bool serves = x.answer != NULL && x.answer->status == COORD__V1__STATUS__OK;
    coord__v1__answer__free_unpacked(x.answer, NULL);
    return serves;
}

/* NULL unless a status is the answer. */
static const Coord__V1__MemberStatus *ask_status(const char *address, struct exchange *x)
{
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    read.op_case = COORD__V1__READ__OP_STATUS;
    read.status = &status;
    coord__v1__execute_request__init(&x->request);
    x->request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    x->request.read = &read;
    exchange(address, x);
    x->request.read = NULL;
    return x->answer != NULL && x->answer->body_case == COORD__V1__ANSWER__BODY_MEMBER
               ? x->answer->member
               : NULL;
}

bool probe_name(const struct join_token *token, uint32_t id, struct tls *tls, uint32_t timeout_ms,
                char ret[REPLICA_CELL_NAME_BYTES_MAX + 1], char why[PROBE_TEXT_BYTES])
{
    char cell[2 * sizeof token->cell + 1];
    struct exchange x = {.cell_id = cell, .timeout_ms = timeout_ms, .tls = tls, .member = id};
    hex_encode(token->cell, sizeof token->cell, cell);
    const Coord__V1__MemberStatus *m = ask_status(token->addresses[id - 1], &x);
    bool fits = m != NULL && m->epoch == token->epoch && m->cell_name[0] != '\0';
    if (fits)
        (void)snprintf(ret, REPLICA_CELL_NAME_BYTES_MAX + 1, "%s", m->cell_name);
    else
        (void)snprintf(why, PROBE_TEXT_BYTES, "%.200s: %.300s", token->addresses[id - 1],
                       m != NULL ? "it is in another epoch than the token" : x.error);
    coord__v1__answer__free_unpacked(x.answer, NULL);
    return fits;
}

bool probe_is_led(const char *address, bool awaits_level, uint32_t timeout_ms)
{
    struct exchange x = {.timeout_ms = timeout_ms, .local = true};
    const Coord__V1__MemberStatus *m = ask_status(address, &x);
    bool is_led = m != NULL && strcmp(m->role, "waiting") != 0;
    if (is_led && awaits_level)
        is_led = m->level == m->program_level || m->level_hold || m->level_rise_ms != 0;
    coord__v1__answer__free_unpacked(x.answer, NULL);
    return is_led;
}

/* Returns whether the refusal of `asked` can mean that the cell is down. One without a number can,
 * if it came from a server and not from a proxy. A server rejects a name that no cell can have. */
static bool may_be_down(const char *address, const struct exchange *asked)
{
    if (asked->reason != REASON_UNSAID || !asked->is_unavailable)
        return asked->reason == REASON_CELL_DOWN;
    struct exchange x = {.cell_name = "/",
                         .request = asked->request,
                         .timeout_ms = asked->timeout_ms,
                         .tls = asked->tls};
    exchange(address, &x);
    coord__v1__answer__free_unpacked(x.answer, NULL);
    return x.wrong_cell;
}

/* Asks any cell that is up. If there is none, the refusal of the first call decides. */
static bool is_listed_at(const char *address, const uint8_t *cell, const struct exchange *asked)
{
    struct exchange x = {.cell_name = "*",
                         .request = asked->request,
                         .timeout_ms = asked->timeout_ms,
                         .tls = asked->tls};
    exchange(address, &x);
    bool listed = x.answer == NULL && may_be_down(address, asked);
    if (x.answer != NULL && x.answer->body_case == COORD__V1__ANSWER__BODY_CELLS) {
        for (size_t i = 0; i < x.answer->cells->n_cells; i++) {
            const Coord__V1__ServedCell *row = x.answer->cells->cells[i];
            listed |= row->member != 0 && strcmp(row->role, "down") == 0 &&
                      slice_equal(slice_of(row->id.data, row->id.len),
                                  slice_of(cell, REPLICA_CELL_ID_BYTES));
        }
    }
    coord__v1__answer__free_unpacked(x.answer, NULL);
    return listed;
}

static enum probe_sharing ask_for_leader(const char *address, const struct exchange *asked)
{
    enum { FITNESS_WITHOUT_LEADER = 1 }; /* see MemberStatus */
    struct exchange x = {.cell_id = asked->cell_id,
                         .timeout_ms = asked->timeout_ms,
                         .tls = asked->tls,
                         .tells_silence = true};
    const Coord__V1__MemberStatus *m = ask_status(address, &x);
    bool is_led = m != NULL && m->leader != 0 && m->fitness != FITNESS_WITHOUT_LEADER;
    bool is_denied = x.answer != NULL && x.answer->status == COORD__V1__STATUS__PERMISSION;
    coord__v1__answer__free_unpacked(x.answer, NULL);
    if (m == NULL && x.is_silent)
        return PROBE_SILENT;
    return is_led ? PROBE_LED : is_denied ? PROBE_UNTRUSTED : PROBE_NOT_SEEN;
}

enum probe_sharing probe_shares(const char *address, const uint8_t cell[REPLICA_CELL_ID_BYTES],
                                struct tls *tls, uint32_t timeout_ms)
{
    char id[2 * REPLICA_CELL_ID_BYTES + 1];
    Coord__V1__ListCells list = COORD__V1__LIST_CELLS__INIT;
    struct exchange x = {.cell_id = id,
                         .request = COORD__V1__EXECUTE_REQUEST__INIT,
                         .timeout_ms = timeout_ms,
                         .tls = tls,
                         .tells_silence = true};
    hex_encode(cell, REPLICA_CELL_ID_BYTES, id);
    x.request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_CELLS;
    x.request.cells = &list;
    exchange(address, &x); /* only an open cell takes the call */
    bool is_open = x.answer != NULL;
    bool shares = x.answer != NULL && x.answer->body_case == COORD__V1__ANSWER__BODY_CELLS &&
                  x.answer->cells->n_cells > 1;
    coord__v1__answer__free_unpacked(x.answer, NULL);
    if (shares || x.unauthenticated)
        return shares ? PROBE_SHARES : PROBE_UNTRUSTED;
    if (is_open)
        return ask_for_leader(address, &x);
    if (x.is_silent)
        return PROBE_SILENT;
    return is_listed_at(address, cell, &x) ? PROBE_KEEPS : PROBE_NOT_SEEN;
}

static enum join_outcome because(enum join_outcome outcome, const char *text,
                                 struct join_answer *to)
{
    (void)snprintf(to->text, sizeof to->text, "%s", text);
    return outcome;
}

static enum join_outcome read_joined(const Coord__V1__Answer *a, struct join_answer *to)
{
    if (a->body_case != COORD__V1__ANSWER__BODY_JOINED ||
        !cell_decode(slice_of(a->joined->list.data, a->joined->list.len), &to->list))
        return because(JOIN_UNKNOWN, "the answer has no valid member list", to);
    (void)snprintf(to->cell_name, sizeof to->cell_name, "%s", a->joined->cell_name);
    to->state_bytes = a->joined->state_bytes;
    return JOIN_ACCEPTED;
}

static enum join_outcome judge_join(const struct exchange *x, struct join_answer *to)
{
    if (x->unauthenticated)
        return because(
            JOIN_REFUSED,
            x->tls != NULL ? x->error : "this cell wants TLS: add --tls require and --tls-dir", to);
    if (x->answer == NULL)
        return because(x->connected ? JOIN_UNKNOWN : JOIN_UNAVAILABLE, x->error, to);
    const char *message = x->answer->message;
    switch ((enum err)x->answer->status) {
    case ERR_OK:
        return read_joined(x->answer, to);
    case ERR_NOT_LEADER:
        return message[0] != '\0' ? because(JOIN_REDIRECTED, message, to)
                                  : because(JOIN_UNAVAILABLE, "the cell has no leader", to);
    case ERR_MAYBE_APPLIED:
        return because(JOIN_UNKNOWN, "the leader has changed", to);
    case ERR_TIMEOUT:
    case ERR_THROTTLED:
    case ERR_UNAVAILABLE:
        return because(JOIN_UNAVAILABLE, message, to);
    default:
        return because(JOIN_REFUSED, message, to);
    }
}

enum join_outcome probe_join(const char *address, const struct join_request *request,
                             uint32_t timeout_ms, struct join_answer *answer)
{
    struct join_token token = *request->token;
    Coord__V1__MemberJoin join = COORD__V1__MEMBER_JOIN__INIT;
    Coord__V1__Admin admin = COORD__V1__ADMIN__INIT;
    struct exchange x = {.request = COORD__V1__EXECUTE_REQUEST__INIT, .timeout_ms = timeout_ms};
    x.tls = request->tls;
    join.cell = (ProtobufCBinaryData){sizeof token.cell, token.cell};
    join.epoch = token.epoch;
    join.id = token.id;
    join.secret = (ProtobufCBinaryData){sizeof token.secret, token.secret};
    join.incarnation = request->incarnation;
    join.address = (char *)(uintptr_t)request->address;
    join.level = LEVEL_LATEST;
    join.seat = request->seat;
    admin.op_case = COORD__V1__ADMIN__OP_JOIN;
    admin.join = &join;
    x.request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN;
    x.request.admin = &admin;
    char cell[2 * sizeof token.cell + 1];
    hex_encode(token.cell, sizeof token.cell, cell);
    x.cell_id = cell;
    exchange(address, &x);
    if (x.wrong_cell) { /* the server's first cell then refuses the token, and says why */
        x.cell_id = NULL;
        x.connected = false;
        exchange(address, &x);
    }
    enum join_outcome outcome = judge_join(&x, answer);
    coord__v1__answer__free_unpacked(x.answer, NULL);
    return outcome;
}
