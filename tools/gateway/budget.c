/* budget.c - limits the bytes of answers that one turn of the loop builds and sends, so that
 * renewals are served between them. A large answer beyond the budget is sent in a later turn.
 * Answers wait only while the budget is spent, so they leave before more are built. */
#include "tools/gateway/gateway.h"

enum {
    TURN_BYTES = 4 << 20,   /* the kernel takes a few milliseconds for them */
    BUILDING_FACTOR = 8,    /* a byte of JSON that is built counts as this many that are sent */
    SMALL_BYTES = 16 << 10, /* so small an answer, such as a renewal's, never waits */
};

static size_t spent_bytes;
static struct list waiting = {&waiting, &waiting}; /* of struct exchange, oldest first */

bool budget_is_left(void)
{
    CHECK(spent_bytes >= TURN_BYTES || list_empty(&waiting));
    return spent_bytes < TURN_BYTES;
}

void budget_count_built(size_t bytes)
{
    spent_bytes += BUILDING_FACTOR * bytes;
}

static void send_now(struct exchange *x)
{
    spent_bytes += x->answer_bytes;
    server_resume(x);
}

void budget_send(struct exchange *x)
{
    if (x->answer_bytes <= SMALL_BYTES || budget_is_left())
        send_now(x);
    else
        list_append(&waiting, &x->link);
}

void budget_renew(void)
{
    spent_bytes = 0;
    while (spent_bytes < TURN_BYTES && !list_empty(&waiting)) {
        struct exchange *x = container_of(waiting.next, struct exchange, link);
        list_remove(&x->link);
        send_now(x);
    }
}
