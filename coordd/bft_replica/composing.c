/* composing.c - builds bodies, and chooses the inputs of the leader's next block. */
#include "coordd/bft_replica/pool.h"

enum { INPUT_FRAME_BYTES = 8 };

/* ---- drafts ---- */

void draft_begin(struct draft *d)
{
    d->body = (struct body){.inputs = d->inputs, .witnesses = d->witnesses};
    d->bytes = 0;
}

bool draft_has_room(const struct draft *d, const struct entry *e)
{
    return d->body.inputs_count < BODY_INPUTS_MAX &&
           d->body.witnesses_count + BFT_MEMBERS <= BODY_WITNESSES_MAX &&
           d->bytes + e->bytes->length + INPUT_FRAME_BYTES +
                   (size_t)BFT_MEMBERS * WITNESS_BYTES_MAX <=
               BFT_BODY_BYTES_MAX;
}

void draft_add(struct draft *d, const struct entry *e, uint32_t members, uint32_t first)
{
    uint32_t needed = e->class.witnesses;

    d->inputs[d->body.inputs_count++] = blob_slice(e->bytes);
    d->bytes += e->bytes->length + INPUT_FRAME_BYTES;
    for (uint32_t i = 0; i < BFT_MEMBERS && needed > 0; i++) {
        uint32_t m = (first + i) % BFT_MEMBERS, at = 0;

        if ((members >> m & 1) == 0)
            continue;
        needed--;
        while (at < d->body.witnesses_count &&
               d->witnesses[at].hashes.data != e->testimonies[m]->hashes)
            at++;
        if (at == d->body.witnesses_count) {
            d->witnesses[d->body.witnesses_count++] = e->testimonies[m]->witness;
            d->bytes += WITNESS_BYTES_MAX;
        }
    }
}

/* ---- blocks ---- */

/* An input may follow its predecessor into the log without waiting for it to be applied. */
static bool is_next(const struct inputs *p, const struct entry *e, uint64_t next)
{
    struct input_class before = {.stream = e->class.stream, .number = e->class.number - 1};

    return e->class.number == next ||
           (e->class.number > next && avl_find(&p->proposed, &before, entry_by_number) != NULL);
}

/* Adds the input to the draft if it is next, and then those behind it in its stream: they may have
 * become ready in any order. False: the draft is full. */
static bool add_stream(struct inputs *p, struct entry *first)
{
    uint64_t number = first->class.number;

    for (struct avl_node *at = &first->by_turn; at != NULL; at = avl_next(at)) {
        struct entry *e = container_of(at, struct entry, by_turn);
        struct input_turn turn;
        uint32_t members;

        if (e->proposed || e->class.stream != first->class.stream || e->class.number > number)
            break;
        turn = pool_turn_of(p, e);
        members = entry_witnesses(e, turn.applied_min, UINT64_MAX);
        if (!is_next(p, e, turn.next) || bft_count(members) < e->class.witnesses)
            break;
        if (!draft_has_room(&p->draft, e))
            return false;
        /* Of two inputs with one number, the first is proposed. */
        e->proposed = avl_insert(&p->proposed, &e->by_number, &e->class, entry_by_number) == NULL;
        if (e->proposed)
            draft_add(&p->draft, e, members, p->self);
        number = e->class.number + 1;
    }
    return true;
}

struct blob *inputs_compose(struct inputs *p, uint64_t *ret_time_ms)
{
    struct draft *d = &p->draft;
    uint64_t view = bft_status(p->bft).view, time_ms = 0;
    bool new_view = view != p->view;

    if (!p->to_compose && !new_view)
        return NULL;
    p->view = view;
    for (struct avl_node *n; new_view && (n = avl_first(&p->proposed)) != NULL;) {
        container_of(n, struct entry, by_number)->proposed = false;
        avl_remove(&p->proposed, n);
    }
    draft_begin(d);
    for (struct list *at = p->ready.next; at != &p->ready; at = at->next)
        if (!add_stream(p, container_of(at, struct entry, in_ready)))
            break;
    p->to_compose = d->body.inputs_count > 0;
    if (!p->to_compose)
        return NULL;
    for (uint32_t i = 0; i < d->body.witnesses_count; i++)
        time_ms = d->witnesses[i].wall_ms > time_ms ? d->witnesses[i].wall_ms : time_ms;
    *ret_time_ms = time_ms;
    return body_encode(&d->body);
}
