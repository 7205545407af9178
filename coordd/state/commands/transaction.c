/* transaction.c - several checks and changes, all of them or none.
 *
 * The changes are made one after the other by the handlers that make each alone,
 * so each sees what those before it did. If one is refused the undo log takes the
 * others back: events and revision too, and nobody ever knew. */
#include <string.h>

#include "coordd/state/commands/family.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "libcoord/base/varint.h"

enum { DONE_STATS = 1, DONE_FAILED = 2, STAT_PATH = 1 }; /* fields */

/* A Check may be about a lock alone. */
static bool command_check_asks_of_node(const Coord__V1__Check *c)
{
    return c->exists || c->absent || c->instance != 0 || c->content_generation != 0;
}

/* NULL: the operation is unknown. Every choice of `op` is a message, so `c->create` points to the
 * arguments of each. */
static const struct command_kind *kind_of(const Coord__V1__Change *c)
{
    switch (c->op_case) {
    case COORD__V1__CHANGE__OP_CREATE:
        return &command_kind_create;
    case COORD__V1__CHANGE__OP_PUT:
        return &command_kind_put;
    case COORD__V1__CHANGE__OP_DELETE:
        return &command_kind_delete_;
    case COORD__V1__CHANGE__OP__NOT_SET:
    default:
        return NULL;
    }
}

static enum err judge(struct step *step, const Coord__V1__Check *c)
{
    enum err e = step_guard(step, c->sequencer);
    if (e != ERR_OK || !command_check_asks_of_node(c))
        return e;
    struct node *node = NULL;
    e = step_find(step, c->path, c->instance, &node);
    if (c->absent)
        return e == ERR_NO_NODE ? ERR_OK : step_refuse(step, ERR_NODE_EXISTS, "path: exists");
    if (e == ERR_OK && c->content_generation != 0 &&
        c->content_generation != node->content_generation)
        e = step_refuse(step, ERR_BAD_GENERATION, "content_generation: is another");
    return e;
}

/* What there is to tell of a node that is gone. */
static struct slice path_alone(struct step *step, const char *path)
{
    struct slice text = slice_of_string(path);
    uint8_t *stat = arena_take(&step->state->arena, STEP_FIELD_BYTES_MAX + text.length);
    return slice_of(stat, (size_t)(step_put_field(stat, STAT_PATH, text) - stat));
}

static enum err change(struct step *step, const Coord__V1__Change *c, struct slice *ret_stat)
{
    enum err e = kind_of(c)->apply(step, c->create);
    if (c->op_case == COORD__V1__CHANGE__OP_DELETE)
        step->stat = path_alone(step, c->delete_->path);
    *ret_stat = step->stat;
    step->stat = slice_of(NULL, 0);
    return e;
}

static struct slice pack_done(struct step *step, const struct slice *stats, size_t count)
{
    size_t size = 1; /* not NULL, even if nothing is in it */
    for (size_t i = 0; i < count; i++)
        size += STEP_FIELD_BYTES_MAX + stats[i].length;
    uint8_t *bytes = arena_take(&step->state->arena, size), *end = bytes;
    for (size_t i = 0; i < count; i++)
        end = step_put_field(end, DONE_STATS, stats[i]);
    return slice_of(bytes, (size_t)(end - bytes));
}

void command_transaction_failed(struct step *step, uint32_t part)
{
    uint8_t *bytes = arena_take(&step->state->arena, 2 * VARINT_BYTES_MAX), *end;
    end = varint_put(bytes, DONE_FAILED << 3);
    end = varint_put(end, part);
    step->done = slice_of(bytes, (size_t)(end - bytes));
}

static enum err command_transaction(struct step *step, const Coord__V1__Transaction *t)
{
    struct state *s = step->state;
    enum err e = ERR_OK;
    uint32_t part = 0, events_before = step->out->events_count;
    for (size_t i = 0; i < t->n_checks && e == ERR_OK; i++, part++)
        e = judge(step, t->checks[i]);

    struct slice *stats = arena_take(&s->arena, t->n_changes * sizeof *stats);
    undo_open(s);
    for (size_t i = 0; i < t->n_changes && e == ERR_OK; i++, part++)
        e = change(step, t->changes[i], &stats[i]);
    if (e == ERR_OK) {
        undo_keep(s);
        step->done = pack_done(step, stats, t->n_changes);
    } else {
        step_take_back(step, events_before);
        command_transaction_failed(step, part);
    }
    return e;
}

/* ---- checks ---- */

static enum err check_check(const Coord__V1__Check *c, const struct checking *k)
{
    bool asks_of_node = command_check_asks_of_node(c);
    if (has_unknown(&c->base))
        return no(k, ERR_UNSUPPORTED, "checks: has an unknown field");
    if (!asks_of_node && *c->sequencer == '\0')
        return no(k, ERR_INVALID, "checks: asks for nothing");
    if (c->absent && (c->exists || c->instance != 0 || c->content_generation != 0))
        return no(k, ERR_INVALID, "absent: and something about the node");
    if (asks_of_node || *c->path != '\0') {
        enum err e = check_path(c->path, k);
        if (e != ERR_OK)
            return e;
    }
    return check_sequencer(c->sequencer, k);
}

static enum err check_change(const Coord__V1__Change *c, const struct checking *k)
{
    if (has_unknown(&c->base))
        return no(k, ERR_UNSUPPORTED, "changes: has an unknown field");
    if (kind_of(c) == NULL || c->create == NULL)
        return no(k, ERR_INVALID, "changes: no operation that is known");
    if (has_unknown(&c->create->base))
        return no(k, ERR_UNSUPPORTED, "changes: has an unknown field");
    return kind_of(c)->check(c->create, k);
}

static size_t content_bytes(const Coord__V1__Change *c)
{
    if (c->op_case == COORD__V1__CHANGE__OP_CREATE)
        return c->create->content.len;
    return c->op_case == COORD__V1__CHANGE__OP_PUT ? c->put->content.len : 0;
}

static enum err check_transaction(const Coord__V1__Transaction *t, const struct checking *k)
{
    enum err e = ERR_OK;
    uint32_t part = 0;
    size_t bytes = 0;
    if (t->n_checks + t->n_changes == 0)
        return no(k, ERR_INVALID, "transaction: empty");
    if (t->n_checks + t->n_changes > k->limits->transaction_parts)
        return no(k, ERR_TOO_LARGE, "transaction: too many parts");
    for (size_t i = 0; i < t->n_checks && e == ERR_OK; i++, part++)
        e = check_check(t->checks[i], k);
    for (size_t i = 0; i < t->n_changes && e == ERR_OK; i++, part++) {
        e = check_change(t->changes[i], k);
        bytes += e == ERR_OK ? content_bytes(t->changes[i]) : 0;
    }
    if (e != ERR_OK)
        k->refusal->part = part;
    else if (bytes > k->limits->transaction_bytes)
        return no(k, ERR_TOO_LARGE, "content: of all changes together too large");
    return e;
}

/* ---- rights ---- */

static enum err may_transact(struct step *step, const Coord__V1__Transaction *t)
{
    enum err e = ERR_OK;
    uint32_t part = 0;
    for (size_t i = 0; i < t->n_checks && e == ERR_OK; i++, part++) {
        if (command_check_asks_of_node(t->checks[i]))
            e = need(step, t->checks[i]->path, ACL_READ);
    }
    for (size_t i = 0; i < t->n_changes && e == ERR_OK; i++, part++)
        e = kind_of(t->changes[i])->authorize(step, t->changes[i]->create);
    if (e != ERR_OK)
        command_transaction_failed(step, part);
    return e;
}

/* ---- write sets ---- */

static void touch_transaction(struct touching *t, const Coord__V1__Transaction *c)
{
    for (size_t i = 0; i < c->n_changes; i++)
        kind_of(c->changes[i])->write_set(t, c->changes[i]->create);
}

/* ---- weights ---- */

static uint64_t weigh_transaction(const struct weighing *w, const Coord__V1__Transaction *c)
{
    uint64_t weight = c->n_changes;
    for (size_t i = 0; i < c->n_changes; i++)
        weight += kind_of(c->changes[i])->weight(w, c->changes[i]->create);
    return weight;
}

COMMAND(transaction, Transaction, check_transaction, may_transact, touch_transaction,
        weigh_transaction, command_transaction, 1, SESSION_OPTIONAL, KILLED_REFUSED,
        FULL_ONLY_DELETES, QUEUE_NORMAL, ENDS_GRANTS, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
