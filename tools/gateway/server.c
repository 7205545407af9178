/* server.c - receives requests from libmicrohttpd, applies the bounds, and calls the handlers. A
 * connection is suspended while its request waits. */
#define _GNU_SOURCE
#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "libcoord/base/units_parse.h"
#include "tools/gateway/gateway.h"

enum { CONNECTION_BYTES = 16 << 10 }; /* for a request's line and headers; beyond it 414 or 431 */

extern const char openapi_text[];

static struct MHD_Daemon *httpd; /* owned */
static bool has_resumed;         /* since the last run began */

/* The claims and releases of one run are served together at its end. libcoord then sends them in
 * one packet, and the leader puts them into one log entry. */
static struct list gathered = {&gathered, &gathered};

/* ---- dispatch ---- */

static void serve_readiness(struct exchange *x)
{
    const char *trouble = gateway.is_stopping ? "the gateway is stopping" : calls_trouble();
    if (trouble != NULL && access_lacks_token(x)) /* the cause may name a principal or a file */
        trouble = "the gateway is not ready; ask with its token for the cause";
    if (trouble != NULL)
        answer_error(x, COORD_ERR_UNAVAILABLE, trouble);
    else
        answer_bytes(x, MHD_HTTP_OK, "application/json", slice_of_string("{\"ready\":true}\n"));
}

static void serve_openapi(struct exchange *x)
{
    if (exchange_reserve(x, slice_of_string(openapi_text).length))
        answer_bytes(x, MHD_HTTP_OK, "application/json", slice_of_string(openapi_text));
}

static bool would_wait(const struct request *q)
{
    return q->operation == OP_CLAIM ? !q->try_once : q->wait_ms > 0;
}

/* Waiters fill the bound only for further waiters. A lock that is free is still granted. */
static void find_room_for_claim(struct exchange *x)
{
    struct problem why;
    x->lacks_place = would_wait(&x->request) && gateway.claims_count >= gateway.claims_max;
    if (gateway.claims_count - gateway.waiters_count < gateway.claims_max)
        return;
    problem_set(&why, "the gateway has %zu claims; see --max-claims", gateway.claims_max);
    answer_error(x, COORD_ERR_THROTTLED, why.text);
}

/* Answers the exchange if it returns false. */
static bool has_room(struct exchange *x)
{
    enum operation operation = x->request.operation;
    bool claims = operation == OP_CLAIM || operation == OP_KEEP;
    bool watches = !claims && x->request.wait_ms > 0;
    /* A client repeats a wait by itself, but not a try. */
    bool is_last_try = gateway.is_handing_over && operation == OP_CLAIM && x->request.try_once;
    if ((claims || watches) && gateway.is_stopping && !is_last_try)
        answer_error(x, COORD_ERR_UNAVAILABLE, "the gateway is stopping");
    else if (claims)
        find_room_for_claim(x);
    else if (watches && gateway.watchers_count >= WATCHERS_MAX)
        answer_error(x, COORD_ERR_THROTTLED, "wait_ms: the gateway has 1000 waiting GETs");
    else if (!watches && gateway.calls_count >= CALLS_MAX)
        answer_error(x, COORD_ERR_THROTTLED, "1000 requests wait for the cell");
    return x->status == 0;
}

static const struct handler {
    void (*serve)(struct exchange *x);
    bool is_bounded;
} handlers[] = {
    [OP_CLAIM] = {claim_create, true},       [OP_RENEW] = {claim_renew, false},
    [OP_RELEASE] = {claim_delete, false},    [OP_KEEP] = {kept_take, true},
    [OP_KEPT_RENEW] = {writes_serve, false}, [OP_KEPT_RELEASE] = {writes_serve, false},
    [OP_LEADER] = {reads_serve, true},       [OP_GET] = {reads_serve, true},
    [OP_CHILDREN] = {reads_serve, true},     [OP_PUT] = {writes_serve, true},
    [OP_DELETE] = {writes_serve, true},      [OP_CHECK] = {writes_serve, true},
    [OP_HOLDERS] = {holders_serve, true},    [OP_READY] = {serve_readiness, false},
    [OP_OPENAPI] = {serve_openapi, false},   [OP_ONCE_CHECK] = {once_serve, true},
    [OP_ONCE_RECORD] = {once_serve, true},
};

static void serve(struct exchange *x)
{
    const struct handler *handler = &handlers[x->request.operation];
    if (!handler->is_bounded || has_room(x))
        handler->serve(x);
}

static void dispatch(struct exchange *x, const char *method)
{
    const struct request_text text = {.method = method,
                                      .target = x->target,
                                      .if_match = web_header(x->connection, "If-Match"),
                                      .if_none_match = web_header(x->connection, "If-None-Match"),
                                      .body = buffer_slice(&x->body)};
    struct problem why;
    x->arrival_ms = loop_now_ms();
    unsigned status = request_parse(&text, &x->request, &why);
    if (status != MHD_HTTP_OK)
        answer_refusal(x, status, COORD_ERR_INVALID, why.text);
    else if (x->request.operation == OP_CLAIM || x->request.operation == OP_RELEASE)
        list_append(&gathered, &x->link);
    else
        serve(x);
}

/* ---- libmicrohttpd's callbacks ---- */

/* Answers the exchange if it returns false. */
static bool admits_body(struct exchange *x, uint64_t bytes)
{
    if (bytes <= BODY_BYTES_MAX)
        return exchange_reserve(x, (size_t)bytes);
    answer_error(x, COORD_ERR_TOO_LARGE, "body: is larger than 256 KiB");
    return false;
}

static bool admits_headers(struct exchange *x, const char *method)
{
    const char *length = web_header(x->connection, "Content-Length");
    uint64_t bytes;
    return access_admits(x) && headers_admit(x, method) &&
           (length == NULL || !units_parse_u64(length, &bytes) || admits_body(x, bytes));
}

/* Only this callback sees the target before it is decoded and cut at a NUL. */
static void *on_target(void *context, const char *target, struct MHD_Connection *c)
{
    (void)context;
    return exchange_new(c, target != NULL ? target : "");
}

/* It is called for the headers, for each piece of the body, at its end, and after a resumption. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *c, const char *url,
                                  const char *method, const char *version, const char *piece,
                                  size_t *piece_length, void **state)
{
    (void)context, (void)url, (void)version;
    struct exchange *x = *state;
    if (!x->has_headers) {
        x->has_headers = true;
        if (admits_headers(x, method))
            return MHD_YES;
        connection_linger(c);
    } else if (*piece_length > 0) {
        if (x->status == 0 && admits_body(x, x->body.length + *piece_length))
            buffer_put(&x->body, piece, *piece_length);
        *piece_length = 0;
        return MHD_YES;
    } else if (x->status == 0) {
        dispatch(x, method);
    }
    if (x->status == 0) {
        x->is_suspended = true;
        connection_set_busy(c);
        MHD_suspend_connection(c);
        return MHD_YES;
    }
    struct MHD_Response *response = x->response;
    x->response = NULL;
    connection_set_idle(c, x->status < MHD_HTTP_BAD_REQUEST && (x->request.operation == OP_CLAIM ||
                                                                x->request.operation == OP_RENEW));
    return response != NULL ? web_send(c, x->status, response) : MHD_NO;
}

static void on_completed(void *context, struct MHD_Connection *c, void **state,
                         enum MHD_RequestTerminationCode why)
{
    (void)context, (void)c, (void)why;
    exchange_free(*state);
    *state = NULL;
}

/* ---- the loop ---- */

bool server_start(int listen_fd)
{
    httpd = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, on_request, NULL,
        MHD_OPTION_LISTEN_SOCKET, listen_fd, MHD_OPTION_CONNECTION_LIMIT, connections_init(),
        MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)CONNECTION_IDLE_S,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CONNECTION_BYTES, MHD_OPTION_URI_LOG_CALLBACK,
        on_target, NULL, MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL,
        MHD_OPTION_NOTIFY_CONNECTION, connections_notify, NULL, MHD_OPTION_END);
    if (httpd != NULL)
        loop_watch(MHD_get_daemon_info(httpd, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, EPOLLIN, NULL);
    return httpd != NULL;
}

void server_resume(struct exchange *x)
{
    has_resumed = true;
    MHD_resume_connection(x->connection);
}

void server_run(void)
{
    budget_renew();
    has_resumed = false;
    (void)MHD_run(httpd);
    while (!list_empty(&gathered)) {
        struct exchange *x = container_of(gathered.next, struct exchange, link);
        list_remove(&x->link);
        serve(x);
    }
}

/* A connection that is reset in the backlog would leave open whether its write was applied. */
void server_stop_listening(void)
{
    struct pollfd backlog = {.fd = MHD_get_daemon_info(httpd, MHD_DAEMON_INFO_LISTEN_FD)->listen_fd,
                             .events = POLLIN};
    for (unsigned i = 0; i < connections_max() && poll(&backlog, 1, 0) > 0; i++)
        server_run();
    CHECK(MHD_quiesce_daemon(httpd) == backlog.fd);
    close(backlog.fd);
}

int64_t server_wait_ms(int64_t max_ms)
{
    MHD_UNSIGNED_LONG_LONG wait_ms;
    if (has_resumed || !budget_is_left())
        return 0;
    return MHD_get_timeout(httpd, &wait_ms) == MHD_YES ? ms_min((int64_t)wait_ms, max_ms) : max_ms;
}
