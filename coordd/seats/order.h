/* order.h - an empty seat's side of `coordctl found`.
 *
 * An order is taken only if the last pass found all seats empty. It is kept only in memory, and
 * lapses unless the client repeats it. So it cannot cause a founding much later. */
#ifndef COORD_SEATS_ORDER_H
#define COORD_SEATS_ORDER_H

#include "coordd/seats/pass.h"

/* The state of an order. A zeroed struct accepts no order. */
struct order {
    enum { SEATS_UNKNOWN, SEATS_ALL_EMPTY, SEATS_HAVE_CELL } seats;
    char awaited[RPC_WHY_BYTES];        /* what the seat waits for, as a text for the client */
    bool needs_choice;                  /* `awaited` names two backups, and the order is refused */
    bool is_new;                        /* an order has begun since the backups were read */
    const struct seats_config *seating; /* borrowed; set by the first pass */
    enum seat_order taken;
    int64_t until_ns;
};

/* Records whether all seats are empty. Call it after each pass of an empty server. */
void order_note_pass(struct order *o, const struct pass *p);
enum seat_order order_in_force(const struct order *o);
/* Handles the request of `coordctl found` (UNARY_EXECUTE). The context is the struct order. */
unary_handler order_take;

#endif
