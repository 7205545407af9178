/* script.c - see script.h. */
#include "tests/unit/byzantine/script.h"

#include <stdlib.h>

static struct world *begin(uint32_t liars, uint32_t absent, bool witnessed)
{
    struct plan plan = {.weather = WEATHER_ROUGH,
                        .witnessed = witnessed,
                        .liars = liars,
                        .absent = absent,
                        .batch_max = 1,
                        .delay_us_max = 1000,
                        .disk_us_max = 500,
                        .keep_slots = SLOTS_MAX};

    return world_new(&plan, 1, NULL, check_calloc(1, sizeof(struct outcome)));
}

struct world *script_begin(uint32_t liars, uint32_t absent)
{
    return begin(liars, absent, false);
}

struct world *script_open_witnessed(uint32_t liars)
{
    struct world *w = begin(liars, 0, true);

    world_run(w, 20);
    return w;
}

struct world *script_open(uint32_t liars, uint32_t absent)
{
    struct world *w = script_begin(liars, absent);

    world_run(w, 20);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        CU_ASSERT_TRUE(has(absent, m) || w->nodes[m].applied_slot == 1);
    return w;
}

void script_end(struct world *w)
{
    if (w->outcome->verdict != VERDICT_OK)
        (void)CU_assertImplementation(CU_FALSE, __LINE__, w->outcome->what, __FILE__, "", CU_FALSE);
    free(w->outcome);
    world_free(w);
}

struct bft_status status_of(const struct world *w, uint32_t member)
{
    return bft_status(w->nodes[member].bft);
}

void submit(struct world *w, uint32_t members, uint64_t value)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(members, m))
            node_submit(&w->nodes[m], value);
}

uint32_t appliers(const struct world *w, uint64_t value)
{
    uint32_t members = 0;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        members |= (uint32_t)(w->nodes[m].applied >> (value - 1) & 1) << m;
    return members;
}

void step_down(struct world *w, uint32_t members)
{
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(members, m))
            node_step(&w->nodes[m], (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
}

void set_clocks_ahead(struct world *w, uint32_t members)
{
    w->plan.skew_ms = 60000;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        w->nodes[m].skew_ms = has(members, m) ? w->plan.skew_ms : 0;
    world_run(w, BFT_ALIVE_MS + 5);
}

struct bft_block block_behind(struct world *w, const struct bft_ref *parent, uint64_t view,
                              uint64_t value)
{
    struct bft_block block = {
        .ref = {.view = view, .slot = parent->slot + 1, .opening = view != parent->view},
        .parent = parent->block,
        .time_ms = (uint64_t)world_wall_ms(w),
        .body = view != parent->view ? blob_new(0) : keys_body(value)};

    bft_block_sign(&w->keys[bft_leader_of(view)].key_set, &block);
    return block;
}

struct bft_statement statement_of(struct world *w, uint32_t member, enum bft_statement_kind kind,
                                  const struct bft_ref *ref)
{
    struct bft_statement s = {.kind = kind, .member = member, .ref = *ref};

    bft_statement_sign(&w->keys[member].key_set, &s);
    return s;
}

struct bft_certificate certificate_by(struct world *w, uint32_t voters, const struct bft_ref *ref)
{
    struct bft_certificate c = {.ref = *ref, .voters = voters};

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(voters, m))
            c.signatures[m] = statement_of(w, m, BFT_VOTE, ref).signature;
    return c;
}

void deliver_message(struct world *w, uint32_t from, uint32_t members, const struct bft_message *m)
{
    struct blob *bytes = bft_encode(&w->scratch, m);

    for (uint32_t to = 0; to < BFT_MEMBERS; to++)
        if (has(members, to) && to != from)
            node_step(&w->nodes[to], (struct bft_event){.kind = BFT_EVENT_MESSAGE,
                                                        .member = from,
                                                        .bytes = blob_slice(bytes)});
    blob_unref(bytes);
}

void deliver_block(struct world *w, uint32_t members, const struct bft_block *block)
{
    deliver_message(w, bft_leader_of(block->ref.view), members,
                    &(struct bft_message){.kind = BFT_MESSAGE_PROPOSE, .propose = *block});
}

void deliver_statement(struct world *w, uint32_t members, struct bft_statement statement)
{
    deliver_message(w, statement.member, members,
                    &(struct bft_message){.kind = BFT_MESSAGE_STATEMENT, .statement = statement});
}
