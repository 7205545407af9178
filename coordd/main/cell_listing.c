/* cell_listing.c - see cell_listing.h. */
#include "coordd/main/cell_listing.h"

#include <string.h>

#include "coord/v1/coord.pb-c.h"
#include "coordd/main/default_cell.h"

enum {
    REQUEST_TAG =
        COORD__V1__EXECUTE_REQUEST__REQUEST_CELLS << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
    REQUEST_BYTES_MAX = 256, /* a longer request goes to the replica, which does not serve it */
    ADDRESSES_MAX = 32,      /* further ones are left out */
};

/* Returns whether the request is a ListCells. It checks the first byte, so that other requests are
 * not decoded twice. */
static bool is_request(struct slice bytes)
{
    if (bytes.length == 0 || bytes.length > REQUEST_BYTES_MAX || bytes.data[0] != REQUEST_TAG)
        return false;
    Coord__V1__ExecuteRequest *m =
        coord__v1__execute_request__unpack(NULL, bytes.length, bytes.data);
    bool ours = m != NULL && m->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_CELLS;
    coord__v1__execute_request__free_unpacked(m, NULL);
    return ours;
}

static void add_addresses(Coord__V1__CellListing *listing, const struct cell_config *list)
{
    for (uint32_t i = 0; i < CELL_MEMBERS_MAX && listing->n_addresses < ADDRESSES_MAX; i++) {
        const char *address = list->members[i].address;
        bool is_new = (cell_servers(list) >> i & 1) != 0;
        for (size_t k = 0; k < listing->n_addresses && is_new; k++)
            is_new = strcmp(listing->addresses[k], address) != 0;
        if (is_new)
            listing->addresses[listing->n_addresses++] = (char *)(uintptr_t)address;
    }
}

static void add_cell(Coord__V1__CellListing *listing, Coord__V1__ServedCell *row,
                     struct process_cell *c)
{
    const struct host_counters counters = host_counters(c->host);
    const char *reason = cell_down_reason(c);
    const char *role = counters.open ? counters.view.role : reason != NULL ? "down" : "waiting";
    coord__v1__served_cell__init(row);
    row->name = c->name;
    row->id = (ProtobufCBinaryData){c->is_known ? sizeof c->id : 0, c->id};
    row->member = counters.open ? counters.self : c->self;
    row->role = (char *)(uintptr_t)role;
    if (reason != NULL)
        row->reason = (char *)(uintptr_t)reason;
    if (counters.open)
        add_addresses(listing, host_members(c->host));
    listing->cells[listing->n_cells++] = row;
}

bool cell_listing_intercept(void *process, struct rpc *rpc, const struct replica_event *event)
{
    if (!is_request(event->bytes))
        return false;
    struct process *p = process;
    Coord__V1__ServedCell rows[PORT_CELLS_MAX], *pointers[PORT_CELLS_MAX];
    char *addresses[ADDRESSES_MAX];
    Coord__V1__CellListing listing = COORD__V1__CELL_LISTING__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    listing.cells = pointers;
    listing.addresses = addresses;
    for (int pass = 0; pass < 2; pass++) /* the default cell comes first */
        for (uint32_t i = 0; i < p->count; i++)
            if (cell_is_shown(&p->cells[i]) && default_cell_is(&p->cells[i]) == (pass == 0))
                add_cell(&listing, &rows[i], &p->cells[i]);
    answer.body_case = COORD__V1__ANSWER__BODY_CELLS;
    answer.cells = &listing;
    struct blob *packed = blob_new(coord__v1__answer__get_packed_size(&answer));
    coord__v1__answer__pack(&answer, packed->data);
    rpc_send_stream(rpc, event->stream, packed);
    blob_unref(packed);
    return true;
}
