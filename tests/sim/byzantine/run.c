/* run.c - draws the plan of a run from its seed, and plays it. */
#include "tests/sim/byzantine/cell/run.h"
#include "tests/sim/byzantine/world.h"

enum { CELL_ONE_IN = 16 };
_Static_assert((int)TALLY_KINDS + CELL_TALLIES_MAX <= (int)COUNT_KINDS, "both fit an outcome");

enum { WATCH_MS = 20, RETRY_MS = 300, AFTERMATH_MS = 1000 };

_Static_assert((int)TALLY_KINDS <= (int)COUNT_KINDS, "an outcome has room for the counters");

static const char *const names[TALLY_KINDS] = {
    [LIE_TWINS] = "twins with one key",
    [LIE_TWO_BLOCKS] = "two blocks for a slot",
    [LIE_NEW_VIEW] = "second or false NEWVIEW",
    [LIE_DOUBLE_VOTE] = "vote for anything",
    [LIE_SILENCE] = "selective silence",
    [LIE_DELAY] = "delay just below a timeout",
    [LIE_REPLAY] = "replay",
    [LIE_SHORT_CERTIFICATE] = "short certificate",
    [LIE_HIDDEN_CERTIFICATE] = "hidden certificate, false proof",
    [LIE_CHANGE] = "stale high, false tail",
    [LIE_TIME] = "false time",
    [LIE_ALIVE] = "false view or suspicion",
    [LIE_INVALID_BLOCK] = "invalid block",
    [LIE_CENSOR] = "input left out",
    [LIE_FETCHED] = "false FETCHED",
    [LIE_EVIDENCE] = "false evidence",
    [LIE_GARBAGE] = "damaged message",
    [TALLY_CRASH] = "crash",
    [TALLY_LOST_WRITE] = "write lost in a crash",
    [TALLY_DROP] = "message dropped",
    [TALLY_REPEAT] = "message repeated",
    [TALLY_STEP_DOWN] = "step-down",
    [TALLY_RUNS] = "runs without a liar",
    [TALLY_RUNS + 1] = "runs with one liar (safe and live)",
    [TALLY_RUNS + 2] = "runs with two liars (safe)",
    [TALLY_RUNS + 3] = "runs with three liars",
    [TALLY_APPLIED] = "block applied",
    [TALLY_VIEWS] = "view entered",
    [TALLY_TAIL_CHOSEN] = "NEWVIEW that chose a tail",
    [TALLY_RIVALS] = "NEWVIEW with contradicting tails",
    [TALLY_FETCHED] = "FETCH answered",
    [TALLY_INSTALLED] = "state installed",
    [TALLY_CONVICTED] = "liar convicted",
    [TALLY_WITNESSED] = "runs whose inputs need witnesses",
    [TALLY_FORGED_INPUT] = "input forged",
};

/* ---- the plan ---- */

static void draw_plan(struct plan *p, struct prng *r, int liars)
{
    uint32_t drawn = often(r, 15) ? 0 : between(r, 1, 2);
    uint32_t count = liars < 0 ? drawn : (uint32_t)liars, lie_share = between(r, 15, 70);

    *p = (struct plan){.weather = WEATHER_ROUGH, .keep_slots = SLOTS_MAX};
    if (count < 2 && often(r, 30))
        p->weather = count == 0 ? WEATHER_TIMED : WEATHER_CALM;
    if (count > 0 && often(r, 60))
        p->liars = 1u << bft_leader_of(1);
    while (bft_count(p->liars) < count)
        p->liars |= 1u << between(r, 0, BFT_MEMBERS - 1);
    if (count == 0 && often(r, 30))
        p->absent = 1u << between(r, 0, BFT_MEMBERS - 1);
    for (uint32_t lie = 0; count > 0 && lie < LIE_KINDS; lie++)
        p->lies |= (uint32_t)often(r, lie_share) << lie;
    p->lie_percent = often(r, 40) ? 100 : between(r, 5, 80);
    p->inputs_count = spread(r, 8, INPUTS_MAX);
    p->batch_max = spread(r, 1, 4);
    p->load_ms = between(r, 500, 3000);
    p->delay_us_max = spread(r, 500, 10000);
    if (p->weather == WEATHER_TIMED)
        return;
    p->witnessed = often(r, 30);
    p->disk_us_max = spread(r, 500, 8000);
    p->skew_ms = maybe(r, 50, 100, 2000);
    if (p->weather == WEATHER_CALM)
        return;
    p->fault_ms = between(r, 60, 700);
    p->crash_percent = maybe(r, 60, 10, 80);
    p->step_down_percent = maybe(r, 60, 20, 90);
    if (often(r, 30))
        p->keep_slots = spread(r, 2, 16);
}

/* A whole cell costs as much as many runs of agreement alone. */
static bool is_of_cell(const struct simulator *self, uint64_t seed)
{
    return self->only_cells || seed % CELL_ONE_IN == 0;
}

static void describe(const struct simulator *self, uint64_t seed)
{
    static const char *const weathers[] = {"timed", "calm", "rough"};
    struct prng random;
    struct plan p;

    if (is_of_cell(self, seed)) {
        cell_describe(seed, self->liars);
        return;
    }
    prng_init(&random, seed);
    draw_plan(&p, &random, self->liars);
    printf("%s; %u inputs in %u ms; delays up to %u us, writes up to %u us\n", weathers[p.weather],
           p.inputs_count, p.load_ms, p.delay_us_max, p.disk_us_max);
    if (p.witnessed)
        puts("inputs need witnesses");
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        if (has(p.liars | p.absent, m))
            printf("member %u %s\n", m, has(p.liars, m) ? "lies" : "is absent");
    for (uint32_t lie = 0; lie < LIE_KINDS; lie++)
        if (has(p.lies, lie))
            printf("  %s\n", names[lie]);
}

/* ---- what happens ---- */

static void again(struct world *w, uint32_t ms, queue_run *run)
{
    world_after(w, (int64_t)ms * 1000, (struct queue_item){.run = run, .object = w});
}

/* A client may leave out one member; if that is the leader, the others forward the input. */
static void on_input(void *object, const struct queue_item *item)
{
    struct world *w = object;
    uint32_t mean_ms = w->plan.load_ms / w->plan.inputs_count;
    uint32_t left_out = between(&w->random, 0, 2 * BFT_MEMBERS);

    (void)item;
    w->submitted_ns[w->inputs_count++] = w->now_ns;
    if (w->plan.witnessed && w->plan.weather == WEATHER_CALM &&
        witnessed_needs_four(w->inputs_count))
        left_out = BFT_MEMBERS;
    for (uint32_t i = 0; i < w->nodes_count; i++)
        if (w->nodes[i].member != left_out)
            node_submit(&w->nodes[i], w->inputs_count);
    if (w->inputs_count < w->plan.inputs_count)
        again(w, often(&w->random, 50) ? 0 : between(&w->random, 0, 4 * mean_ms), on_input);
}

/* A restarted member has forgotten its inputs. */
static void on_retry(void *object, const struct queue_item *item)
{
    struct world *w = object;

    (void)item;
    for (uint32_t i = 0; i < w->nodes_count; i++)
        for (uint32_t value = 1; value <= w->inputs_count; value++)
            node_submit(&w->nodes[i], value);
    again(w, RETRY_MS, on_retry);
}

static void on_restart(void *object, const struct queue_item *item)
{
    (void)item;
    node_start(object);
}

static void on_crash(void *object, const struct queue_item *item)
{
    struct node *n = object;
    struct world *w = n->world;

    if (n->bft == NULL || w->healed_ns != NEVER_NS)
        return;
    if (n->disk.write_count == 0 && item->a > 0) { /* waits for a write to interrupt */
        world_after(w, 1000, (struct queue_item){.run = on_crash, .object = n, .a = item->a - 1});
        return;
    }
    node_crash(n);
    world_after(w, spread(&w->random, 1, 1000) * INT64_C(1000),
                (struct queue_item){.run = on_restart, .object = n});
}

static void on_step_down(void *object, const struct queue_item *item)
{
    struct world *w = object;

    (void)item;
    if (w->healed_ns != NEVER_NS)
        return;
    tally(w, TALLY_STEP_DOWN);
    for (uint32_t i = 0; i < w->nodes_count; i++)
        node_step(&w->nodes[i], (struct bft_event){.kind = BFT_EVENT_STEP_DOWN});
}

static void on_fault(void *object, const struct queue_item *item)
{
    struct world *w = object;
    struct prng *r = &w->random;
    uint32_t lasts_ms = between(r, 10, 2 * w->plan.fault_ms);
    uint32_t victims = often(r, 70) ? 1u << between(r, 0, 4) : between(r, 1, 255);

    (void)item;
    if (w->healed_ns != NEVER_NS)
        return;
    network_change(w);
    world_trace(w, "the network changes");
    if (often(r, w->plan.step_down_percent))
        again(w, between(r, 0, lasts_ms), on_step_down);
    for (uint32_t i = often(r, w->plan.crash_percent) ? 0 : NODES_MAX; i < w->nodes_count; i++)
        if (has(victims, i)) {
            struct queue_item crash = {
                .run = on_crash, .object = &w->nodes[i], .a = maybe(r, 60, 20, 80)};
            world_after(w, between(r, 0, lasts_ms * 1000), crash);
        }
    again(w, lasts_ms, on_fault);
}

static void on_mood(void *object, const struct queue_item *item)
{
    struct world *w = object;

    (void)item;
    liar_change_mood(w);
    again(w, spread(&w->random, 50, 1500), on_mood);
}

static void on_watch(void *object, const struct queue_item *item)
{
    struct world *w = object;

    (void)item;
    if (w->plan.liars != 0)
        forge_something(w);
    if (w->healed_ns == NEVER_NS && w->inputs_count == w->plan.inputs_count &&
        w->now_ns >= ms_to_ns(w->plan.load_ms)) {
        world_trace(w, "the faults end; the liars go on");
        w->healed_ns = w->now_ns;
        network_heal(w);
    }
    if (bft_count(w->plan.liars) >= 2 && w->healed_ns <= w->now_ns - ms_to_ns(AFTERMATH_MS))
        w->over = true; /* two liars may stop the cell */
    check_progress(w);
    again(w, WATCH_MS, on_watch);
}

/* ---- a run ---- */

static void begin(struct world *w)
{
    tally(w, TALLY_RUNS + bft_count(w->plan.liars));
    if (w->plan.witnessed)
        tally(w, TALLY_WITNESSED);
    again(w, between(&w->random, 0, 100), on_input);
    again(w, WATCH_MS, on_watch);
    if (w->plan.liars != 0)
        again(w, 0, on_mood);
    if (w->plan.weather == WEATHER_ROUGH) {
        again(w, between(&w->random, 0, w->plan.fault_ms), on_fault);
        again(w, RETRY_MS, on_retry);
    }
}

static void run(const struct simulator *self, uint64_t seed, FILE *trace, bool hash_trace,
                struct outcome *ret)
{
    uint32_t convicted = 0;
    struct prng random;
    struct plan plan;
    struct world *w;

    if (is_of_cell(self, seed)) {
        cell_run(seed, self->liars, trace, hash_trace, ret, ret->counts + TALLY_KINDS);
        return;
    }
    prng_init(&random, seed);
    draw_plan(&plan, &random, self->liars);
    w = world_new(&plan, prng_next(&random), trace, ret);
    begin(w);
    world_run(w, UINT32_MAX);
    for (uint32_t i = 0; i < w->nodes_count; i++)
        if (!w->nodes[i].lies && w->nodes[i].bft != NULL)
            convicted |= bft_status(w->nodes[i].bft).convicted;
    ret->counts[TALLY_CONVICTED] = bft_count(convicted);
    ret->virtual_ns = w->now_ns;
    ret->calls = w->inputs_count;
    world_free(w);
}

static void summarize(const uint64_t *counts)
{
    for (uint32_t i = 0; i < TALLY_KINDS; i++) {
        if (i == 0 || i == TALLY_CRASH || i == TALLY_RUNS)
            puts(i == 0 ? "lies:" : i == TALLY_CRASH ? "faults:" : "what happened:");
        if (names[i] != NULL)
            printf("  %-36s %12" PRIu64 "\n", names[i], counts[i]);
    }
    printf("from PROPOSE to applied, without liars or faults:\n"
           "  %-36s %12" PRIu64 "\n  %-36s %12" PRIu64 "\n",
           "2 message delays, with all five", counts[TALLY_TWO_DELAYS],
           "3 message delays, with one absent", counts[TALLY_THREE_DELAYS]);
    cell_summarize(counts + TALLY_KINDS);
}

struct simulator byzantine_simulator(int liars, bool only_cells)
{
    static char flags[sizeof " --byzantine --cells --liars 0"];

    if (liars == LIARS_SUCCESSIVE)
        return (struct simulator){
            " --byzantine --successive", liars, true, run, describe, summarize};
    CHECK(liars >= -1 && liars <= BYZANTINE_LIARS_MAX);
    (void)snprintf(flags, sizeof flags, " --byzantine%s", only_cells ? " --cells" : "");
    if (liars >= 0)
        (void)snprintf(flags + strlen(flags), sizeof flags - strlen(flags), " --liars %c",
                       '0' + liars);
    return (struct simulator){flags, liars, only_cells, run, describe, summarize};
}
