/* first_get.c - a get that leaves with discovery's first status request, which saves a round trip.
 *
 * Its stream is parked. The application's call takes the stream over in place of its own first
 * attempt, and treats it like any other. If it cannot, the stream is dropped, and the call asks as
 * usual. Decision 69 says why no write is sent like this.
 *
 * Invariants:
 * - FG1  Nothing that is sent before the client knows its cell's id can change a cell.
 * - FG2  A call takes the stream only on the connection that has named the client's cell. */
#include "libcoord/src/io/first_get.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

struct sent_ahead {
    struct buffer request; /* a packed ExecuteRequest */
    struct stream *stream; /* owned and parked; NULL until the request is sent */
    struct remote *server; /* borrowed; NULL until then */
    uint32_t connection;
};

void first_get_prepare(struct coord_client *c, const struct first_get *get)
{
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get m = COORD__V1__GET__INIT;
    CHECK(c->is_short_lived);
    if (path_take(c, "path", get->path, &m.path) != COORD_OK) {
        detail_clear(); /* the call reports it */
        return;
    }
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &m;
    if (get->freshness == COORD_QUORUM)
        read.freshness = COORD__V1__FRESHNESS__QUORUM;
    request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    request.read = &read;
    c->first_get = check_calloc(1, sizeof *c->first_get);
    size_t length = coord__v1__execute_request__get_packed_size(&request);
    coord__v1__execute_request__pack(&request, buffer_extend(&c->first_get->request, length));
    free(m.path);
}

void first_get_send(struct coord_client *c, const struct route *status)
{
    static const struct stream_calls calls = {
        .method = "/coord.v1.Coord/Execute", .is_early = true, .is_parked = true};
    struct sent_ahead *a = c->first_get;
    if (a == NULL || a->stream != NULL)
        return;
    const struct route to_leader = {.server = status->server, .is_forwarded = true};
    a->server = status->server;
    a->connection = status->connection;
    a->stream = conn_open_route(&to_leader, &calls, NULL);
    stream_send(a->stream, buffer_slice(&a->request));
}

bool first_get_went_to(const struct coord_client *c, const char *address)
{
    const struct sent_ahead *a = c->first_get;
    return a != NULL && a->server != NULL && strcmp(a->server->address, address) == 0;
}

void first_get_drop(struct coord_client *c)
{
    if (c->first_get == NULL)
        return;
    stream_drop(c->first_get->stream);
    buffer_release(&c->first_get->request);
    free(c->first_get);
    c->first_get = NULL;
}

struct stream *first_get_take(struct coord_client *c, const struct route *w, struct slice request,
                              const struct stream_calls *calls, void *owner)
{
    struct sent_ahead *a = c->first_get;
    struct stream *stream = NULL;
    if (a == NULL)
        return NULL;
    bool is_same_way = w->server == a->server && w->connection == a->connection;
    if (is_same_way && slice_equal(request, buffer_slice(&a->request)) &&
        stream_adopt(a->stream, calls, owner)) {
        CHECK(w->kind == ROUTE_READ && client_has_cell(c) && !client_is_byzantine(c));
        stream = a->stream;
        a->stream = NULL;
    }
    first_get_drop(c);
    return stream;
}
