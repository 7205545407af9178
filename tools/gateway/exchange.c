/* exchange.c - see exchange.h. */
#define _GNU_SOURCE
#include "tools/gateway/exchange.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "tools/common/memory.h"
#include "tools/gateway/state_file.h"

/* Most requests are answered sooner, which saves the system calls that watch for a hangup. */
enum { WATCH_DELAY_MS = 30 };

static size_t buffers_bytes;

struct exchange *exchange_new(struct MHD_Connection *c, const char *target)
{
    struct exchange *x = check_malloc(sizeof(*x));
    struct slice authority;
    *x = (struct exchange){.connection = c,
                           .target = check_strdup(request_split_target(target, &authority))};
    if (authority.data != NULL)
        x->authority = memory_copy(authority.data, authority.length);
    connection_set_exchange(c, x);
    return x;
}

void exchange_free(struct exchange *x)
{
    if (x == NULL)
        return;
    if (x->response != NULL)
        MHD_destroy_response(x->response);
    connection_set_exchange(x->connection, NULL);
    buffers_return(x->reserved_bytes);
    request_release(&x->request);
    buffer_release(&x->body);
    free(x->authority);
    free(x->target);
    free(x);
}

bool exchange_reserve(struct exchange *x, size_t bytes)
{
    if (bytes <= x->reserved_bytes || bytes <= BUFFER_BYTES_EXEMPT)
        return true;
    if (buffers_bytes - x->reserved_bytes + bytes > BUFFERS_BYTES_MAX) {
        x->has_tag = false;
        answer_error(x, COORD_ERR_THROTTLED, "the gateway's buffers of 64 MiB are full");
        return false;
    }
    buffers_bytes += bytes - x->reserved_bytes;
    x->reserved_bytes = bytes;
    return true;
}

bool exchange_reserve_lasting(struct exchange *x, size_t bytes)
{
    if (!exchange_reserve(x, x->reserved_bytes + bytes))
        return false;
    CHECK(x->reserved_bytes >= bytes);
    x->reserved_bytes -= bytes;
    return true;
}

void buffers_return(size_t bytes)
{
    buffers_bytes -= bytes;
}

static void start_watch(void *context)
{
    struct exchange *x = context;
    loop_watch(connection_fd(x->connection), (x->is_probed ? EPOLLHUP : EPOLLRDHUP) | EPOLLONESHOT,
               x->hangup);
}

static void stop_watch(struct exchange *x)
{
    if (x->watch_start.number == 0)
        loop_forget(connection_fd(x->connection));
    wakeup_cancel(&x->watch_start);
}

void exchange_on_hangup(struct exchange *x, struct wakeup *t)
{
    x->hangup = t;
    wakeup_init(&x->watch_start, start_watch, x);
    wakeup_set(&x->watch_start, x->arrival_ms + WATCH_DELAY_MS);
}

void exchange_ignore_hangup(struct exchange *x)
{
    if (x->hangup != NULL)
        stop_watch(x);
    x->hangup = NULL;
}

static bool is_tcp(int fd)
{
    int family = AF_UNIX;
    (void)getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){sizeof family});
    return family != AF_UNIX;
}

/* TCP sends the same FIN for a closed connection as for a client that only has no more to send, as
 * socat does. A byte of urgent data tells them apart: a reader does not see it, and a closed socket
 * answers with a reset. */
bool exchange_has_left(struct exchange *x)
{
    struct pollfd state = {.fd = connection_fd(x->connection), .events = POLLRDHUP};
    if (poll(&state, 1, 0) > 0 && state.revents == POLLRDHUP && !x->is_probed) {
        x->is_probed = true;
        if (is_tcp(state.fd))
            (void)send(state.fd, "\n", 1, MSG_OOB | MSG_NOSIGNAL);
        if (x->hangup != NULL) {
            stop_watch(x);
            start_watch(x);
        }
        (void)poll(&state, 1, 0);
    }
    return (state.revents & (POLLHUP | POLLERR)) != 0;
}

void answer_bytes(struct exchange *x, unsigned status, const char *type, struct slice bytes)
{
    CHECK(x->status == 0);
    x->status = status;
    x->response = status == MHD_HTTP_NOT_MODIFIED ? web_response_unchanged(type)
                                                  : web_response(type, bytes.data, bytes.length);
    if (x->has_tag) {
        char tag[sizeof("'18446744073709551615'")];
        snprintf(tag, sizeof(tag), "\"%" PRIu64 "\"", x->tag);
        web_add_header(x->response, "ETag", tag);
    }
    if (status == MHD_HTTP_UNAUTHORIZED)
        web_add_header(x->response, "WWW-Authenticate", "Bearer");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        web_add_header(x->response, "Allow", x->request.allow);
    if (state_file_is_kept() && (!gateway.is_stopping || gateway.is_handing_over))
        web_add_header(x->response, "Coord-Resumes", "true");
    if (gateway.is_handing_over) /* no request then meets the closing of an idle connection */
        web_add_header(x->response, "Connection", "close");
    exchange_ignore_hangup(x);
    if (x->is_suspended)
        server_resume(x);
}

void answer_empty(struct exchange *x, unsigned status)
{
    answer_bytes(x, status, "application/octet-stream", slice_of_string(""));
}

static void answer_line(struct exchange *x, unsigned status, cJSON *object, bool reserves)
{
    char *text = json_format(object, true);
    struct slice line = slice_of_string(text);
    text[line.length++] = '\n';
    if (!reserves || exchange_reserve(x, line.length))
        answer_bytes(x, status, "application/json", line);
    free(text);
}

void answer_json(struct exchange *x, unsigned status, cJSON *object)
{
    answer_line(x, status, object, false);
}

void answer_large_json(struct exchange *x, cJSON *object)
{
    answer_line(x, MHD_HTTP_OK, object, true);
}

cJSON *refusal_json(coord_error error, const char *text)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "error", coord_error_name(error));
    json_add_text(object, "text", text);
    return object;
}

void answer_refusal(struct exchange *x, unsigned status, coord_error error, const char *text)
{
    answer_json(x, status, refusal_json(error, text));
}

static unsigned status_of(coord_error error)
{
    switch (error) {
    case COORD_ERR_UNSUPPORTED: /* 409 would tell a try that somebody else holds the lock */
        return MHD_HTTP_BAD_REQUEST;
    case COORD_ERR_TOO_LARGE:
        return MHD_HTTP_CONTENT_TOO_LARGE;
    case COORD_ERR_THROTTLED:
    case COORD_ERR_QUOTA:
        return MHD_HTTP_TOO_MANY_REQUESTS;
    case COORD_ERR_EXPIRED:
    case COORD_ERR_JEOPARDY:
    case COORD_ERR_CANCELLED:
    case COORD_ERR_NO_SPACE:
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    case COORD_ERR_MAYBE_APPLIED:
        return MHD_HTTP_GATEWAY_TIMEOUT;
    case COORD_ERR_INTERNAL:
        return MHD_HTTP_BAD_GATEWAY;
    default:
        return web_status(error);
    }
}

void answer_error(struct exchange *x, coord_error error, const char *text)
{
    answer_refusal(x, status_of(error), error, text);
}

void answer_write_error(struct exchange *x, const coord_result *r)
{
    answer_error(x, r->error == COORD_ERR_EXPIRED ? COORD_ERR_MAYBE_APPLIED : r->error, r->detail);
}

cJSON *grant_json(cJSON *object, const char *sequencer)
{
    coord_sequencer parsed = {.size = sizeof(parsed)};
    bool is_granted = sequencer != NULL && coord_sequencer_parse(sequencer, &parsed) == COORD_OK;
    json_add_u64(object, "token", is_granted ? parsed.generation : 0);
    json_add_text(object, "sequencer", sequencer);
    return object;
}
