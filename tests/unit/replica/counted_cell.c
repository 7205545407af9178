/* counted_cell.c - see counted_cell.h. */
#include "tests/unit/replica/counted_cell.h"

#include <stdlib.h>
#include <string.h>
#include <valgrind/callgrind.h>

#include "coordd/paxos/paxos.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { PATIENCE_MS = 5000 };

/* A message to a member, or from its disk: that all up to a sequence is durable. */
struct counted_post {
    uint32_t from, to; /* places */
    struct blob *bytes;
    uint64_t sequence;
};

static void post(struct counted_cell *c, struct counted_post p)
{
    if (c->posts_count == c->posts_capacity) {
        c->posts_capacity = c->posts_capacity == 0 ? 64 : c->posts_capacity * 2;
        c->posts = check_realloc(c->posts, c->posts_capacity * sizeof *c->posts);
    }
    c->posts[c->posts_count++] = p;
}

static void carry_out(struct counted_cell *c, uint32_t place, const struct effects *out)
{
    uint64_t sequence = 0;

    for (uint32_t i = 0; i < out->count; i++) {
        const struct effect *e = &out->list[i];

        if (e->kind <= EFFECT_PERSIST_FLOOR || e->kind == EFFECT_PERSIST_RECORD)
            sequence = e->sequence;
        else if (e->kind == EFFECT_SEND_PEER)
            post(c, (struct counted_post){place, e->peer - 1, blob_ref(e->bytes), 0});
        else if (e->kind == EFFECT_SEND_STREAM && e->stream == c->heard)
            buffer_put(&c->said, e->bytes->data, e->bytes->length);
        else
            CHECK(e->kind == EFFECT_SEND_STREAM || e->kind == EFFECT_NOTE ||
                  e->kind == EFFECT_SAVE_POSITIONS || e->kind == EFFECT_MEMBERS);
    }
    if (sequence != 0)
        post(c, (struct counted_post){place, place, NULL, sequence});
}

static void step(struct counted_cell *c, uint32_t place, struct replica_event *e)
{
    bool counted = c->counts && place == c->leader;
    struct effects out;

    effects_init(&out);
    e->now_ns = c->now_ns;
    e->wall_ms = c->now_ns / NS_PER_MS;
    if (counted)
        CALLGRIND_TOGGLE_COLLECT;
    replica_step(c->members[place].replica, e, &out);
    if (counted)
        CALLGRIND_TOGGLE_COLLECT;
    c->members[place].wake_at_ns = out.wake_at_ns;
    carry_out(c, place, &out);
    effects_release(&out);
}

static void end_round(struct counted_cell *c, uint32_t place)
{
    while (c->members[place].wake_at_ns == c->now_ns)
        step(c, place, &(struct replica_event){.kind = REPLICA_EVENT_TIME});
}

/* All that is under way, and what comes of it. */
static void settle(struct counted_cell *c)
{
    if (c->leader != COUNTED_MEMBERS)
        end_round(c, c->leader);
    for (size_t i = 0; i < c->posts_count; i++) {
        struct counted_post p = c->posts[i];
        struct replica_event e = {.kind = REPLICA_EVENT_PERSISTED, .sequence = p.sequence};

        if (p.bytes != NULL) {
            e = (struct replica_event){.kind = REPLICA_EVENT_PEER_MESSAGE, .peer = p.from + 1};
            e.bytes = blob_slice(p.bytes);
        }
        step(c, p.to, &e);
        blob_unref(p.bytes);
        end_round(c, p.to);
    }
    c->posts_count = 0;
}

static void pass_ms(struct counted_cell *c)
{
    c->now_ns += NS_PER_MS;
    for (uint32_t i = 0; i < COUNTED_MEMBERS; i++) {
        struct replica_event e = {.kind = REPLICA_EVENT_TIME};

        if (c->members[i].wake_at_ns <= c->now_ns)
            step(c, i, &e);
    }
    settle(c);
}

/* ---- the beginning ---- */

static void start(struct counted_cell *c, struct replica_config *config, uint32_t place)
{
    struct replica_durable durable = {0};
    struct replica_event e = {.kind = REPLICA_EVENT_TIME};
    const char *why = NULL;

    config->self = place + 1;
    config->incarnation = place + 90;
    config->seed = place + 5;
    CHECK(replica_new(config, &durable, &c->members[place].replica, &why) == ERR_OK);
    replica_loaded(c->members[place].replica, c->now_ns);
    step(c, place, &e);
}

static void link_all(struct counted_cell *c)
{
    for (uint32_t i = 0; i < COUNTED_MEMBERS; i++)
        for (uint32_t k = 0; k < COUNTED_MEMBERS; k++) {
            struct replica_event e = {.kind = REPLICA_EVENT_PEER_LINK, .peer = k + 1};

            e.link = REPLICA_LINK_UP;
            if (i != k)
                step(c, i, &e);
        }
}

void counted_cell_init(struct counted_cell *c)
{
    /* No checkpoint: it is made beside the requests, and would be counted with some.
     * The leader trusts its lease, all of which is firm, so that no request waits for a heartbeat.
     */
    struct replica_config config = {.members_count = COUNTED_MEMBERS,
                                    .level = LEVEL_LATEST,
                                    .trusts_clocks = true,
                                    .firm_ms = PAXOS_LEASE_MS_DEFAULT,
                                    .checkpoint_slots = UINT32_MAX,
                                    .checkpoint_bytes = UINT64_MAX};

    *c = (struct counted_cell){.leader = COUNTED_MEMBERS, .now_ns = NS_PER_S};
    memset(config.cell, 0xce, sizeof config.cell);
    for (uint32_t i = 0; i < COUNTED_MEMBERS; i++) {
        config.members[i].id = i + 1;
        memcpy(config.members[i].address, "host:1", sizeof "host:1");
    }
    for (uint32_t i = 0; i < COUNTED_MEMBERS; i++)
        start(c, &config, i);
    link_all(c);
    for (int ms = 0; ms < PATIENCE_MS && c->leader == COUNTED_MEMBERS; ms++) {
        struct replica_view view;

        pass_ms(c);
        for (uint32_t i = 0; i < COUNTED_MEMBERS; i++) {
            replica_view(c->members[i].replica, c->now_ns, &view);
            if (view.serving)
                c->leader = i;
        }
    }
    CHECK(c->leader != COUNTED_MEMBERS);
}

void counted_cell_release(struct counted_cell *c)
{
    for (uint32_t i = 0; i < COUNTED_MEMBERS; i++)
        replica_free(c->members[i].replica);
    CHECK(c->posts_count == 0);
    free(c->posts);
    buffer_release(&c->said);
}

/* ---- clients ---- */

uint64_t counted_open(struct counted_cell *c, enum replica_stream_kind kind)
{
    struct replica_event e = {.kind = REPLICA_EVENT_STREAM_OPENED, .stream_kind = kind};

    e.stream = ++c->last_stream;
    e.principal = "anonymous"; /* a named one gets only a share of the sessions */
    memcpy(e.random, &e.stream, sizeof e.stream);
    step(c, c->leader, &e);
    return e.stream;
}

void counted_hear(struct counted_cell *c, uint64_t stream)
{
    c->heard = stream;
    buffer_clear(&c->said);
}

void counted_send(struct counted_cell *c, uint64_t stream, struct slice bytes)
{
    struct replica_event e = {
        .kind = REPLICA_EVENT_STREAM_MESSAGE, .stream = stream, .bytes = bytes};

    step(c, c->leader, &e);
}

void counted_settle(struct counted_cell *c)
{
    settle(c);
    pass_ms(c);
}

/* ---- counting ---- */

void counted_begin(struct counted_cell *c)
{
    CALLGRIND_START_INSTRUMENTATION; /* once: stopping it would upset the counters */
    CALLGRIND_ZERO_STATS;
    c->counts = true;
}

void counted_end(struct counted_cell *c, const char *name)
{
    c->counts = false;
    CALLGRIND_DUMP_STATS_AT(name);
}
