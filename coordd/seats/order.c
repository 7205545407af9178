/* order.c - see order.h. */
#include "coordd/seats/order.h"

#include "coord/v1/coord.pb-c.h"
#include "coordd/host/host.h"
#include "coordd/os/clock.h"
#include "libcoord/base/units.h"

enum { ORDER_MS = 3000 }; /* an order lasts for several passes */

void order_note_pass(struct order *o, const struct pass *p)
{
    bool are_empty = true, has_voter = false;
    for (uint32_t i = 0; i < p->config->seating.seats_count; i++) {
        const struct seat_report *r = &p->reports[i];
        are_empty &= r->phase != SEAT_SILENT && r->phase < SEAT_LEARNER && !r->differs;
        has_voter |= r->phase == SEAT_VOTER;
    }
    o->seats = has_voter ? SEATS_HAVE_CELL : are_empty ? SEATS_ALL_EMPTY : SEATS_UNKNOWN;
    o->needs_choice = false;
    o->seating = &p->config->seating;
    if (!are_empty)
        o->taken = ORDER_NONE;
}

enum seat_order order_in_force(const struct order *o)
{
    return clock_now_ns() < o->until_ns ? o->taken : ORDER_NONE;
}

bool order_take(void *context, const struct unary_request *request, struct buffer *bytes)
{
    static char denied[] = "only an operator can found the cell: set COORD_TLS to a folder with a "
                           "member's certificate";
    static char stranger[] = HOST_STRANGER_TEXT;
    struct order *o = context;
    Coord__V1__Answer a = COORD__V1__ANSWER__INIT;
    Coord__V1__ExecuteRequest *m =
        coord__v1__execute_request__unpack(NULL, request->bytes.length, request->bytes.data);
    bool is_order = m != NULL && m->request_case == COORD__V1__EXECUTE_REQUEST__REQUEST_FOUND;
    bool no_wait = is_order && m->found->no_wait;
    bool is_first = is_order && m->found->is_first;
    coord__v1__execute_request__free_unpacked(m, NULL);
    if (!is_order || (request->of_operator && o->seats == SEATS_UNKNOWN))
        return false;
    if (!request->of_operator) {
        a.status = COORD__V1__STATUS__PERMISSION;
        a.message = denied;
    } else if (o->seats == SEATS_HAVE_CELL) {
        a.status = COORD__V1__STATUS__NODE_EXISTS;
    } else if (request->seat != 0 && !config_seats_has(o->seating, request->seat)) {
        a.status = COORD__V1__STATUS__PERMISSION;
        a.message = stranger;
    } else if (o->needs_choice && !is_first) {
        a.status = COORD__V1__STATUS__INVALID;
        a.message = o->awaited;
    } else {
        o->is_new |= is_first;
        o->needs_choice = false;
        o->taken = no_wait ? ORDER_FOUND_WITHOUT_WAIT : ORDER_FOUND;
        o->until_ns = clock_now_ns() + ms_to_ns(ORDER_MS);
        a.message = o->awaited;
    }
    put_message(&a.base, bytes);
    return true;
}
