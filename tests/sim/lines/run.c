/* run.c - one run of coord-sim --lines: its plan, its course, and the bound on its time. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/draw.h"
#include "tests/sim/lines/lines.h"
#include "tests/sim/lines/world.h"

enum {
    BYTES_MS_PER_MBIT = 125,
    START_MS = 4000,            /* the sessions open within a third of their lease */
    HTTP2_WINDOW_BYTES = 65535, /* what a stopped client still takes */
    NEEDS_MS_MAX = 8000,
    STEADY_BYTES_MS = 25 * BYTES_MS_PER_MBIT, /* half of the rate that the turns assume at first */
};

enum scene { THIN_LINE, FAST_LINE, THIN_CLIENTS };

static void draw_plan(struct line_plan *p, struct prng *r, uint64_t seed)
{
    prng_init(r, seed);
    enum scene scene = often(r, 60) ? THIN_LINE : often(r, 50) ? FAST_LINE : THIN_CLIENTS;

    *p = (struct line_plan){
        .clients_count = between(r, 20, 200),
        .value_bytes = often(r, 50) ? 250000 : between(r, 20000, 256 * KIB),
        .changes_count = often(r, 20) ? 2 : 1,
        .line_bytes_ms = BYTES_MS_PER_MBIT * between(r, 1000, 10000),
        .round_trip_ms = often(r, scene == FAST_LINE ? 80 : 30) ? between(r, 2, 200) : 0,
        .has_old_clients = scene != THIN_CLIENTS && often(r, 50),
    };
    p->route_has_grown = often(r, 30);
    if (scene == THIN_CLIENTS)
        p->own_bytes_ms = between(r, 60, often(r, 50) ? 1000 : 3000);
    if (scene == THIN_LINE) {
        p->line_bytes_ms = BYTES_MS_PER_MBIT * between(r, 13, often(r, 50) ? 60 : 300);
        p->stall_ppm = often(r, 50) ? 1000 : 0;
        while (p->clients_count * p->value_bytes / p->line_bytes_ms > NEEDS_MS_MAX)
            p->clients_count--;
    }
    /* An old client attaches again if its own transfer lasts longer than 0.7 s. */
    p->has_old_clients &=
        p->round_trip_ms == 0 && (p->stall_ppm == 0 || p->line_bytes_ms >= 50 * BYTES_MS_PER_MBIT);
    if (scene != THIN_CLIENTS && often(r, 30)) {
        p->stopped_count = between(r, 0, p->clients_count / 3);
        p->gone_count = between(r, 0, p->clients_count / 6);
        /* A further draw would change the runs of the saved seeds. */
        p->gone_last_count = seed % 2 == 1 ? 2 * p->gone_count : 0;
        p->gone_count += p->gone_last_count;
    }
}

/* Returns how long the changes may take to reach the healthy clients. */
static int64_t allowed_ms(const struct line_plan *p)
{
    int64_t bytes = (int64_t)p->value_bytes * p->changes_count;
    int64_t line_ms = bytes * p->clients_count / p->line_bytes_ms;
    int64_t horizon_ms = TURN_HORIZON_MS + TURN_ROUND_TRIPS * p->round_trip_ms;
    int64_t ms = line_ms * 13 / 10 + (horizon_ms + 4 * p->round_trip_ms) * p->changes_count;

    if (p->stall_ppm > 0)
        ms += 1000;
    if (p->own_bytes_ms > 0) /* the count of turns doubles up to eight times */
        ms += 8 * (horizon_ms + TURN_HORIZON_MS) + 3 * bytes / p->own_bytes_ms + 2000;
    /* Distant turns that last just their horizon keep the limit on the rate where it is. */
    if (horizon_ms > TURN_TRY_HORIZON_MS_MAX && p->own_bytes_ms > 0 &&
        p->value_bytes / p->own_bytes_ms < 2 * horizon_ms)
        ms += bytes * p->clients_count / STEADY_BYTES_MS;
    /* At least two turns run at a time. */
    ms += (p->stopped_count + 1) / 2 * (horizon_ms + TURN_STOPPED_MS + 3 * p->round_trip_ms);
    if (p->gone_count > 0) /* the first is found out, and then all waiters are asked */
        ms += horizon_ms + TURN_GONE_MS + p->round_trip_ms;
    return ms;
}

static void tick(struct line_world *w, uint32_t started_count)
{
    w->now_ns += ms_to_ns(LINE_TICK_MS);
    line_tick(w);
    for (uint32_t i = 0; i < started_count; i++)
        subscriber_tick(&w->subscribers[i]);
    line_leader_tick(w);
}

static void start_clients(struct line_world *w)
{
    const struct line_plan *p = &w->plan;

    for (uint32_t i = 0; i < p->clients_count; i++)
        subscriber_init(&w->subscribers[i], w, i);
    for (uint32_t ms = 0; ms < START_MS + 3 * p->round_trip_ms + 10; ms += LINE_TICK_MS)
        tick(w, ms < START_MS ? p->clients_count * ms / START_MS : p->clients_count);
    for (uint32_t i = 0; i < p->stopped_count + p->gone_count; i++) {
        bool is_last = i >= p->stopped_count + p->gone_count - p->gone_last_count;
        struct subscriber *s =
            &w->subscribers[is_last ? p->clients_count - p->stopped_count - p->gone_count + i : i];

        s->is_healthy = false;
        s->flow.limit_bytes = s->flow.written_bytes + HTTP2_WINDOW_BYTES;
        s->flow.is_gone = i >= p->stopped_count;
        w->tallies[s->flow.is_gone ? LINE_TALLY_GONE : LINE_TALLY_STOPPED]++;
    }
}

static uint32_t lacking_count(const struct line_world *w)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < w->plan.clients_count; i++)
        count +=
            w->subscribers[i].is_healthy && w->subscribers[i].changes_count < w->plan.changes_count;
    return count;
}

static void spread_changes(struct line_world *w)
{
    int64_t until_ns = w->now_ns + ms_to_ns(allowed_ms(&w->plan));

    for (uint32_t number = 1; number <= w->plan.changes_count; number++)
        line_leader_change(w, number);
    while (lacking_count(w) > 0 && !journal_failed(&w->journal)) {
        tick(w, w->plan.clients_count);
        if (w->now_ns > until_ns)
            journal_fail(&w->journal, VERDICT_LIVENESS,
                         "%" PRIu32 " clients lack a change after %" PRId64 " ms", lacking_count(w),
                         allowed_ms(&w->plan));
    }
}

static void run(const struct simulator *self, uint64_t seed, FILE *trace, bool hash_trace,
                struct outcome *ret)
{
    (void)self;
    struct line_world w = {.now_ns = NS_PER_S};

    draw_plan(&w.plan, &w.random, seed);
    journal_init(&w.journal, &w.now_ns, trace);
    w.journal.tells |= hash_trace;
    turns_init(&w.turns, line_leader_report, line_leader_ask);
    prng_fill(&w.random, buffer_extend(&w.value, w.plan.value_bytes), w.plan.value_bytes);
    w.subscribers = check_calloc(w.plan.clients_count, sizeof *w.subscribers);
    start_clients(&w);
    spread_changes(&w);
    for (uint32_t i = 0; i < w.plan.clients_count; i++)
        subscriber_release(&w.subscribers[i]);
    CHECK(w.outboxes.stored_bytes == 0 && w.outboxes.values.count == 0); /* OB3 */

    *ret = (struct outcome){.seed = seed,
                            .verdict = w.journal.verdict,
                            .hash = (uint64_t)w.now_ns ^ prng_next(&w.random),
                            .trace_hash = w.journal.trace_hash,
                            .virtual_ns = w.now_ns,
                            .calls = w.tallies[LINE_TALLY_TURNS]};
    memcpy(ret->what, w.journal.what, sizeof ret->what);
    memcpy(ret->counts, w.tallies, sizeof w.tallies);
    client_effects_release(&w.effects);
    buffer_release(&w.value);
    free(w.subscribers);
}

static void describe(const struct simulator *self, uint64_t seed)
{
    (void)self;
    struct line_plan p;
    struct prng random;

    draw_plan(&p, &random, seed);
    printf("%" PRIu32 " %sclients (%" PRIu32 " stopped, %" PRIu32 " gone), %" PRIu32
           " changes of %" PRIu32 " bytes; line %" PRIu32 " bytes/ms, own line %" PRIu32
           ", round trip %" PRIu32 " ms, stalls %" PRIu32 " ppm\n",
           p.clients_count, p.has_old_clients ? "old " : "", p.stopped_count, p.gone_count,
           p.changes_count, p.value_bytes, p.line_bytes_ms, p.own_bytes_ms, p.round_trip_ms,
           p.stall_ppm);
}

static void summarize(const uint64_t *counts)
{
    static const char *const names[LINE_TALLIES_COUNT] = {
        [LINE_TALLY_TURNS] = "turns",
        [LINE_TALLY_SHARED_VALUES] = "shared values",
        [LINE_TALLY_STALLS] = "stalls after a lost packet",
        [LINE_TALLY_STOPPED] = "stopped clients",
        [LINE_TALLY_GONE] = "clients that were gone",
        [LINE_TALLY_ASKED] = "waiters that were asked",
        [LINE_TALLY_LATE_BEATS] = "KeepAlives on their own stream"};

    for (uint32_t i = 0; i < LINE_TALLIES_COUNT; i++)
        printf("  %-36s %12" PRIu64 "\n", names[i], counts[i]);
}

const struct simulator lines_simulator = {
    .flags = " --lines", .run = run, .describe = describe, .summarize = summarize};
