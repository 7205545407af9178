/* response.c - see response.h. */
#include "libcoord/src/io/response.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/reasons.h"
#include "libcoord/src/session/session.h"

enum {
    HTTP_OK = 200,
    HTTP_BAD_GATEWAY = 502,
    HTTP_GATEWAY_TIMEOUT = 504,
    STATUS_DIGITS_MAX = 3,
};

#define refuse(why, ...) ((void)snprintf(why, DETAIL_BYTES, __VA_ARGS__), false)

void response_release(struct response *r)
{
    free(r->text);
    free(r->cells);
    buffer_release(&r->message);
    *r = (struct response){0};
}

/* Parses a status code. Returns -1 unless the text is one to three digits. */
static int status_of(struct slice text)
{
    int status = 0;
    for (size_t i = 0; i < text.length; i++) {
        if (i == STATUS_DIGITS_MAX || text.data[i] < '0' || text.data[i] > '9')
            return -1;
        status = 10 * status + (text.data[i] - '0');
    }
    return text.length > 0 ? status : -1;
}

void response_header(struct response *r, struct slice name, struct slice value)
{
    static const char type[] = "application/grpc";
    if (slice_equal(name, slice_of_string(":status"))) {
        r->http_status = status_of(value);
    } else if (slice_equal(name, slice_of_string("content-type"))) {
        r->is_grpc = value.length >= strlen(type) && memcmp(value.data, type, strlen(type)) == 0;
    } else if (slice_equal(name, slice_of_string("grpc-status"))) {
        r->grpc_status = status_of(value);
        r->has_status = r->grpc_status >= 0;
    } else if (slice_equal(name, slice_of_string("grpc-message")) && value.length > 0) {
        r->text = check_realloc(r->text, DETAIL_BYTES);
        percent_decode(value, r->text);
    } else if (slice_equal(name, slice_of_string(TRAILER_REASON))) {
        r->reason = status_of(value);
    } else if (slice_equal(name, slice_of_string(TRAILER_CELLS))) {
        r->cells = check_realloc(r->cells, DETAIL_BYTES);
        percent_decode(value, r->cells);
    }
}

static bool check_headers(const struct response *r, char why[DETAIL_BYTES])
{
    if (r->http_status >= HTTP_BAD_GATEWAY && r->http_status <= HTTP_GATEWAY_TIMEOUT)
        return refuse(why, "the proxy reaches no server: HTTP status %d", r->http_status);
    if (r->http_status != HTTP_OK)
        return refuse(why, "not a Coord server: HTTP status %d", r->http_status);
    return r->is_grpc || refuse(why, "not a Coord server: it does not speak gRPC");
}

static struct slice consume(struct slice *data, size_t most)
{
    struct slice part = slice_of(data->data, data->length < most ? data->length : most);
    *data = slice_of(data->data + part.length, data->length - part.length);
    return part;
}

bool response_data(struct response *r, struct slice *data, char why[DETAIL_BYTES])
{
    if (!check_headers(r, why))
        return false;
    struct slice part = consume(data, MESSAGE_PREFIX_BYTES - r->prefix_bytes);
    for (size_t i = 0; i < part.length; i++)
        r->prefix[r->prefix_bytes++] = part.data[i];
    if (r->prefix_bytes < MESSAGE_PREFIX_BYTES)
        return true;
    r->length = 0;
    for (int i = 1; i < MESSAGE_PREFIX_BYTES; i++)
        r->length = r->length << 8 | r->prefix[i];
    if (r->prefix[0] != 0)
        return refuse(why, "the server sent a compressed message");
    if (r->length > CLIENT_SESSION_MESSAGE_BYTES_MAX)
        return refuse(why, "the server sent a message of %u bytes; the limit is %d", r->length,
                      CLIENT_SESSION_MESSAGE_BYTES_MAX);
    part = consume(data, r->length - r->message.length);
    buffer_put(&r->message, part.data, part.length);
    return true;
}

bool response_take(struct response *r, struct buffer *ret)
{
    if (r->prefix_bytes < MESSAGE_PREFIX_BYTES || r->message.length < r->length)
        return false;
    *ret = r->message;
    r->message = (struct buffer)BUFFER_INIT;
    r->prefix_bytes = 0;
    return true;
}

bool response_end(const struct response *r, char why[DETAIL_BYTES])
{
    if (!r->has_status)
        return check_headers(r, why) && refuse(why, "the server ended the call without a status");
    if (r->grpc_status == STATUS_UNIMPLEMENTED)
        return refuse(why, "not a Coord server: it does not know the method");
    if (r->grpc_status == STATUS_DEADLINE_EXCEEDED)
        return refuse(why, NO_ANSWER);
    if ((response_cause(r) & CAUSE_UNKNOWN_CELL) != 0)
        return refuse(why, UNKNOWN_CELL "%s", r->cells != NULL ? r->cells : "");
    if (r->grpc_status != 0 && r->text != NULL)
        return refuse(why, "%s", r->text);
    if (r->grpc_status != 0)
        return refuse(why, "the server ended the call with gRPC status %d", r->grpc_status);
    return r->prefix_bytes == 0 || refuse(why, "the server ended the call inside a message");
}

static unsigned cause_of_reason(int reason)
{
    switch (reason) {
    case REASON_TOO_MANY_CONNECTIONS:
        return CAUSE_CONNECTIONS;
    case REASON_EPOCH_WAITS:
        return CAUSE_EPOCH_WAITS;
    case REASON_SEAT_EMPTY:
        return CAUSE_SEAT_EMPTY;
    case REASON_ALL_SEATS_EMPTY:
        return CAUSE_SEAT_EMPTY | CAUSE_ALL_SEATS_EMPTY;
    case REASON_NOT_ADMITTED:
        return CAUSE_NOT_ADMITTED;
    case REASON_ADMISSIONS_UNUSABLE:
        return CAUSE_ADMISSIONS_UNUSABLE;
    default:
        return 0;
    }
}

unsigned response_cause(const struct response *r)
{
    switch (r->grpc_status) {
    case STATUS_DEADLINE_EXCEEDED:
        return CAUSE_NO_ANSWER;
    case STATUS_UNAUTHENTICATED:
        return CAUSE_CERTIFICATE | cause_of_reason(r->reason);
    case STATUS_FAILED_PRECONDITION:
        if (r->reason == REASON_OUTDATED)
            return CAUSE_OUTDATED;
        return CAUSE_WRONG_CELL | (r->reason == REASON_OTHER_CELL ? CAUSE_OTHER_CELL : 0) |
               (r->reason == REASON_UNKNOWN_CELL ? CAUSE_UNKNOWN_CELL : 0);
    default:
        return r->grpc_status > 0 ? cause_of_reason(r->reason) : 0;
    }
}
