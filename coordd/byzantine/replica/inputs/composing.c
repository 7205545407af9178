/* composing.c - builds bodies, and chooses the inputs of the leader's next block.
 *
 * The servers' inputs come first. Clients' inputs are in a start-time fair queue (Goyal, Vin, Cheng
 * 1996), where each party has an equal share. An input enters the queue only after its stream's
 * previous one is proposed or applied, so the streams of a party take turns. */
#include "coordd/byzantine/replica/inputs/pool.h"

enum {
    INPUT_FRAME_BYTES = 8,
    /* In the fair queue, this many bytes cost as much as one request. */
    REQUEST_COST_BYTES = BFT_BODY_BYTES_MAX / BLOCK_REQUESTS_PLANNED,
};

/* ---- drafts ---- */

void draft_begin(struct draft *d)
{
    d->body = (struct body){.inputs = d->inputs, .receipts = d->receipts};
    d->bytes = d->requests = 0;
}

static bool draft_has_room(const struct draft *d, const struct entry *e)
{
    return d->body.inputs_count < BODY_INPUTS_MAX &&
           d->body.receipts_count + BFT_MEMBERS <= BODY_RECEIPTS_MAX &&
           d->bytes + e->bytes->length + INPUT_FRAME_BYTES +
                   (size_t)BFT_MEMBERS * RECEIPT_BYTES_MAX <=
               BFT_BODY_BYTES_MAX;
}

void draft_add(struct draft *d, const struct entry *e, uint32_t members, uint32_t first)
{
    uint32_t needed = e->class.receipts;

    d->inputs[d->body.inputs_count++] = blob_slice(e->bytes);
    d->bytes += e->bytes->length + INPUT_FRAME_BYTES;
    d->requests += 1 + e->class.requests;
    for (uint32_t i = 0; i < BFT_MEMBERS && needed > 0; i++) {
        uint32_t m = (first + i) % BFT_MEMBERS, at = 0;

        if ((members >> m & 1) == 0)
            continue;
        needed--;
        while (at < d->body.receipts_count &&
               d->receipts[at].hashes.data != e->held_receipts[m]->hashes)
            at++;
        if (at == d->body.receipts_count) {
            d->receipts[d->body.receipts_count++] = e->held_receipts[m]->receipt;
            d->bytes += RECEIPT_BYTES_MAX;
        }
    }
}

/* ---- blocks ---- */

/* True if the input is its stream's next, or its predecessor has been proposed. It need not wait
 * until that one is applied. */
static bool is_next(const struct inputs *p, const struct entry *e, uint64_t next)
{
    struct input_class before = {.stream = e->class.stream, .number = e->class.number - 1};

    return e->class.number == next ||
           (e->class.number > next && avl_find(&p->proposed, &before, entry_by_number) != NULL);
}

static int by_place(const void *key, const struct avl_node *node)
{
    const struct entry *a = key, *b = container_of(node, struct entry, by_place);

    if (a->start != b->start)
        return a->start < b->start ? -1 : 1;
    return (a->ticket > b->ticket) - (a->ticket < b->ticket);
}

/* Gives the input its place in the fair queue. It keeps that place even if a block skips it. */
static void give_place(struct inputs *p, struct entry *e)
{
    uint64_t *finish = &p->finishes[e->class.party];

    e->ticket = ++p->tickets_count;
    if (e->class.party == PARTY_OF_SERVERS)
        return;
    e->start = *finish > p->served ? *finish : p->served + 1;
    *finish = e->start + 1 + e->class.requests + e->bytes->length / REQUEST_COST_BYTES;
}

static uint32_t usable_receipts(const struct inputs *p, const struct entry *e, uint64_t applied_min)
{
    return entry_receipts(e, applied_min, pool_usable_until_ms(p));
}

/* Queues the input if it can be proposed now. */
static void consider(struct inputs *p, struct avl *queue, struct entry *e)
{
    struct input_turn turn;

    if (e->proposed)
        return;
    turn = pool_turn_of(p, e);
    if (!is_next(p, e, turn.next) ||
        bft_count(usable_receipts(p, e, turn.applied_min)) < e->class.receipts)
        return;
    if (e->ticket == 0)
        give_place(p, e);
    (void)avl_insert(queue, &e->by_place, e, by_place);
}

/* Moves the input from the queue into the draft, and queues its successors. Of two inputs with the
 * same number, only the first is proposed. */
static void take(struct inputs *p, struct avl *queue, struct entry *e)
{
    avl_remove(queue, &e->by_place);
    e->proposed = avl_insert(&p->proposed, &e->by_number, &e->class, entry_by_number) == NULL;
    if (!e->proposed)
        return;
    draft_add(&p->draft, e, usable_receipts(p, e, pool_turn_of(p, e).applied_min), p->self);
    for (struct avl_node *at = avl_next(&e->by_turn); at != NULL; at = avl_next(at)) {
        struct entry *later = container_of(at, struct entry, by_turn);

        if (later->class.stream != e->class.stream || later->class.number > e->class.number + 1)
            break;
        if (later->class.number > e->class.number)
            consider(p, queue, later);
    }
}

/* Fills the draft with the inputs that can be proposed. Returns true if some did not fit. */
static bool fill_draft(struct inputs *p)
{
    struct avl queue = AVL_INIT;

    draft_begin(&p->draft);
    for (struct list *at = p->ready.next; at != &p->ready; at = at->next)
        consider(p, &queue, container_of(at, struct entry, in_ready));
    for (struct avl_node *first; (first = avl_first(&queue)) != NULL;) {
        struct entry *e = container_of(first, struct entry, by_place);

        if (p->draft.requests >= BLOCK_REQUESTS_PLANNED || !draft_has_room(&p->draft, e))
            return true;
        take(p, &queue, e);
    }
    return false;
}

struct blob *inputs_compose(struct inputs *p, uint64_t *ret_time_ms)
{
    struct draft *d = &p->draft;
    uint64_t view = bft_status(p->bft).view, time_ms = 0;
    bool new_view = view != p->view;

    if ((!p->to_compose || p->now_ns < p->compose_at_ns) && !new_view)
        return NULL;
    p->view = view;
    for (struct avl_node *n; new_view && (n = avl_first(&p->proposed)) != NULL;) {
        container_of(n, struct entry, by_number)->proposed = false;
        avl_remove(&p->proposed, n);
    }
    if (!fill_draft(p) && d->body.inputs_count > 0)
        p->compose_at_ns = p->now_ns + pool_pause_ns(p);
    p->to_compose = d->body.inputs_count > 0;
    if (!p->to_compose)
        return NULL;
    for (uint32_t i = 0; i < d->body.receipts_count; i++)
        time_ms = d->receipts[i].wall_ms > time_ms ? d->receipts[i].wall_ms : time_ms;
    *ret_time_ms = time_ms;
    return body_encode(&d->body);
}
