/* gate.c - see gate.h. */
#include "coordd/byzantine/host/gate.h"

#include <string.h>

#include "coord/v1/coord.pb-c.h"

enum { STATUS_REQUEST_BYTES_MAX = 64 };

/* Returns whether the principal starts with `prefix`, and no slash follows. The number is not
 * checked. */
static bool is_numbered(const char *principal, const char *prefix)
{
    size_t length = strlen(prefix);
    return strncmp(principal, prefix, length) == 0 && principal[length] != '/';
}

/* Returns whether the request is a status request of at most STATUS_REQUEST_BYTES_MAX. It is
 * decoded whole, because a later field of a oneof replaces an earlier one. */
static bool asks_for_status(struct slice bytes)
{
    if (bytes.length > STATUS_REQUEST_BYTES_MAX)
        return false;
    Coord__V1__ExecuteRequest *m =
        coord__v1__execute_request__unpack(NULL, bytes.length, bytes.data);
    bool asks = m != NULL && m->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_READ &&
                m->read->op_case == COORD__V1__READ__OP_STATUS;
    coord__v1__execute_request__free_unpacked(m, NULL);
    return asks;
}

const char *gate_refusal(const struct replica_event *event)
{
    if (!is_numbered(event->principal, "member:") && !is_numbered(event->principal, "uid:"))
        return NULL;
    if (event->stream_kind == REPLICA_STREAM_EXECUTE && asks_for_status(event->bytes))
        return NULL;
    return "in a Byzantine cell, members and local users may only ask for the status; use the "
           "certificate of a user, or one from `coordctl cert user --operator`";
}
