/* exchange.c - see exchange.h. */
#define _GNU_SOURCE
#include "tools/gateway/exchange.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "tools/common/memory.h"
#include "tools/gateway/gateway.h"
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

/* Answers the exchange if it returns false. */
static bool take_buffers(struct exchange *x, size_t bytes)
{
    if (buffers_bytes + bytes > BUFFERS_BYTES_MAX) {
        x->has_tag = false;
        answer_error(x, COORD_ERR_THROTTLED, "the gateway's buffers of 64 MiB are full");
        return false;
    }
    buffers_bytes += bytes;
    return true;
}

bool exchange_reserve(struct exchange *x, size_t bytes)
{
    if (bytes <= x->reserved_bytes || bytes <= BUFFER_BYTES_EXEMPT)
        return true;
    if (!take_buffers(x, bytes - x->reserved_bytes))
        return false;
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

static void respond(struct exchange *x, unsigned status, struct MHD_Response *response,
                    size_t bytes)
{
    CHECK(x->status == 0);
    x->status = status;
    x->response = response;
    x->answer_bytes = bytes;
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
        budget_send(x);
}

void answer_bytes(struct exchange *x, unsigned status, const char *type, struct slice bytes)
{
    struct MHD_Response *response = status == MHD_HTTP_NOT_MODIFIED
                                        ? web_response_unchanged(type)
                                        : web_response(type, bytes.data, bytes.length);
    respond(x, status, response, bytes.length);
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
    if (reserves)
        budget_count_built(line.length);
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

struct shared_json {
    size_t length;        /* without the closing brace */
    size_t answers_count; /* that are under way */
    bool is_freed;        /* by its creator */
    char text[];
};

/* The part of an answer that follows the shared text. */
struct json_end {
    struct shared_json *json; /* counted in its answers_count */
    char text[sizeof(",'revision':18446744073709551615}\n")];
};

struct shared_json *shared_json_new(cJSON *object)
{
    char *text = json_format(object, true);
    size_t length = strlen(text) - 1;
    struct shared_json *json = check_malloc(sizeof(*json) + length);
    *json = (struct shared_json){.length = length};
    memcpy(json->text, text, length);
    free(text);
    budget_count_built(length);
    return json;
}

size_t shared_json_bytes(const struct shared_json *json)
{
    return json == NULL ? 0 : json->length;
}

void shared_json_free(struct shared_json *json)
{
    if (json != NULL && json->answers_count > 0)
        json->is_freed = true;
    else
        free(json);
}

static void end_shared_answer(void *context)
{
    struct json_end *end = context;
    struct shared_json *json = end->json;
    free(end);
    if (--json->answers_count > 0)
        return;
    if (json->length > BUFFER_BYTES_EXEMPT)
        buffers_return(json->length);
    if (json->is_freed)
        free(json);
}

void answer_shared_json(struct exchange *x, struct shared_json *json, uint64_t revision)
{
    if (json->answers_count == 0 && json->length > BUFFER_BYTES_EXEMPT &&
        !take_buffers(x, json->length))
        return;
    json->answers_count++;
    struct json_end *end = check_malloc(sizeof(*end));
    end->json = json;
    snprintf(end->text, sizeof(end->text), ",\"revision\":%" PRIu64 "}\n", revision);
    const struct MHD_IoVec parts[] = {{json->text, json->length}, {end->text, strlen(end->text)}};
    respond(x, MHD_HTTP_OK,
            web_response_of_parts("application/json", parts, 2, end_shared_answer, end),
            parts[0].iov_len + parts[1].iov_len);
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
