/* apply.c - one chosen value becomes part of the state. See state.h. */
#include <stdlib.h>

#include "coordd/state/command.h"
#include "coordd/state/hand_over.h"
#include "coordd/state/past/trails.h"
#include "coordd/state/seen.h"
#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"

void state_output_init(struct state_output *o)
{
    *o = (struct state_output){0};
}

void state_output_release(struct state_output *o)
{
    free(o->answers);
    free(o->answer_revisions);
    free(o->events);
    free(o->sessions);
    free(o->audits);
    state_output_init(o);
}

/* The node of a put and its content are mostly in no cache of the processor. They are fetched
 * while commands before it are applied: first the node, which knows where its content is. */
static void fetch_ahead(const struct state *s, const Coord__V1__Batch *batch, size_t i)
{
    enum { NODE = 8, CONTENT = 4 }; /* so many commands ahead */
    if (i + NODE < batch->n_commands) {
        const Coord__V1__Command *c = batch->commands[i + NODE];
        if (c->op_case == COORD__V1__COMMAND__OP_PUT)
            seen_fetch(s, slice_of_string(c->put->path));
    }
    if (i + CONTENT < batch->n_commands) {
        const Coord__V1__Command *c = batch->commands[i + CONTENT];
        if (c->op_case == COORD__V1__COMMAND__OP_PUT)
            seen_fetch_content(s, slice_of_string(c->put->path));
    }
}

/* Loads the history's forks for the puts from `first` on, and returns where it has stopped. */
static size_t fetch_trails(const struct state *s, const Coord__V1__Batch *batch, size_t first)
{
    struct slice paths[TRAILS_PREFETCH_MAX];
    size_t count = 0, i = first;
    for (; i < batch->n_commands && count < TRAILS_PREFETCH_MAX; i++)
        if (batch->commands[i]->op_case == COORD__V1__COMMAND__OP_PUT)
            paths[count++] = slice_of_string(batch->commands[i]->put->path);
    trails_prefetch_paths(&s->versions, paths, count);
    return i;
}

void state_apply(struct state *s, struct slice batch, struct state_output *out)
{
    out->answers_count = out->events_count = out->sessions_count = out->audits_count = 0;
    out->comparison.asked = false;
    out->zookeeper.results = NULL;
    zk_free_unused_acls(s);
    arena_reset(&s->arena);
    const Coord__V1__Batch *decoded =
        unpack_message(&s->arena, &coord__v1__batch__descriptor, batch);
    CHECK(decoded != NULL);
    CHECK(decoded->n_commands <= UINT32_MAX);

    if (decoded->time_ms > s->time_ms)
        s->time_ms = decoded->time_ms;
    hand_over_see_batch(s);
    history_begin_batch(s);
    versions_begin_batch(s, decoded);
    for (size_t i = 0, fetched = 0; i < decoded->n_commands; i++) {
        uint64_t serial = s->versions.serials_given;
        fetch_ahead(s, decoded, i);
        command_apply(s, out, decoded->commands[i], (uint32_t)i);
        bool records = s->versions.serials_given != serial; /* then the next ones probably do too */
        if (records && fetched <= i + 1 && i + 1 < decoded->n_commands)
            fetched = fetch_trails(s, decoded, i + 1);
    }
    history_end_batch(s);
    versions_end_batch(s);
    out->comparison.alone = decoded->n_commands == 1;
    ledger_touch(&s->ledger, &s->record);
    ledger_settle(s);
}

void state_apply_leader_start(struct state *s, uint64_t ballot)
{
    if (ballot <= s->leader_ballot)
        return;
    s->leader_ballot = ballot;
    hand_over_see_barrier(s);
    ledger_touch(&s->ledger, &s->record);
    ledger_settle(s);
}
