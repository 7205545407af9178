/* run.c - see run.h. */
#include "tests/sim/byzantine/cell/run.h"

#include <inttypes.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "tests/sim/byzantine/byzantine.h"
#include "tests/sim/byzantine/cell/cell.h"
#include "tests/sim/check_keep.h"

enum { SKEW_MS_MAX = 1000, ACCESS_LISTS_ONE_IN = 5, SUCCESSIVE_ONE_IN = 11 };

static const char *const names[CELL_OWN_TALLIES] = {
    [CELL_MUTE] = "messages withheld from members",
    [CELL_SLOW] = "messages delayed",
    [CELL_REPLAY] = "replays and inputs out of turn",
    [CELL_FORGE] = "forged messages",
    [CELL_OVER_AT_ONCE] = "OVERs at once",
    [CELL_NO_RECEIPT] = "WITNESSes withheld",
    [CELL_NO_REPORT] = "reports withheld",
    [CELL_FALSE_REPORT] = "false reports",
    [CELL_SURPLUS_REPORT] = "surplus reports",
    [CELL_HANG_UP] = "streams closed",
    [CELL_ECHO] = "direct answers echoed",
    [CELL_BEAT_OK] = "Beats answered OK",
    [CELL_BEAT_EXPIRED] = "Beats answered EXPIRED",
    [CELL_NO_BEAT] = "answers to Beats withheld",
    [CELL_FALSE_ROOT] = "false roots",
    [CELL_FALSE_STATE] = "false states",
    [CELL_FALSE_TIP] = "false last entries",
    [CELL_FLOOD] = "transfers without end",
    [CELL_DRIP] = "transfers that stall",
    [CELL_RUNS] = "runs",
    [CELL_BLOCKS] = "blocks decided",
    [CELL_SKIPPED] = "inputs skipped",
    [CELL_SKIPS] = "members that skipped ahead",
    [CELL_REPLACED] = "machines replaced",
    [CELL_LIARS_REPLACED] = "liars among them",
    [CELL_THIRD_LIARS] = "runs with three liars replaced",
    [CELL_UNSENT_STAMPS] = "echoes of Beats that nobody sent",
    [CELL_OUTVOTED] = "faulty members named by a client",
    [CELL_GIVEN_UP] = "replacements that liars refuse",
    [CELL_RISES] = "rises of the level",
    [CELL_FALSE_CLOCKS] = "runs with lying clocks",
    [CELL_LATE] = "messages on a late link",
    [CELL_CUT_OFF] = "messages of half-cut-off clients",
    [CELL_LINKS] = "links begun",
    [CELL_DIRECT_READS] = "direct reads answered",
};

/* Of the journal; they follow this folder's own tallies. */
static const enum count shown[] = {COUNT_CRASHES,          COUNT_PARTITIONS,
                                   COUNT_DISK_FULL,        COUNT_CHECKPOINTS,
                                   COUNT_TAKE_OVERS,       COUNT_WRITES_ACKNOWLEDGED,
                                   COUNT_READS_ANSWERED,   COUNT_WATCH_EVENTS,
                                   COUNT_GRANTS,           COUNT_LOCK_DELAYS,
                                   COUNT_LOCKS_KEPT,       COUNT_LOCKS_FORCED,
                                   COUNT_SESSIONS_EXPIRED, COUNT_JEOPARDIES_SURVIVED,
                                   COUNT_STATES_LOST,      COUNT_STATES_FLIPPED,
                                   COUNT_TRANSFERS,        COUNT_DENIALS,
                                   COUNT_STUCK_HOLDERS,    COUNT_REVOKED_LOCKS_EXPIRED};
enum { SHOWN_COUNT = sizeof shown / sizeof shown[0] };
_Static_assert(CELL_OWN_TALLIES + (int)SHOWN_COUNT <= (int)CELL_TALLIES_MAX, "they fit");

static const struct variant variant = {member_start, member_stop,      member_step,   judge_write,
                                       member_state, juror_effect,     juror_stepped, juror_input,
                                       juror_beat,   juror_beats_ended};

static void at_most(uint32_t *value, uint32_t most)
{
    *value = *value < most ? *value : most;
}

/* A Paxos cell's run, without what a Byzantine cell refuses or does not promise. */
static void adapt(struct swarm *w, struct prng *p, uint32_t liars)
{
    w->members = w->voters_min = BFT_MEMBERS;
    w->dead_at_end = liars == 0 && w->dead_at_end > 0;
    w->calls = between(p, 150, 300);
    w->fault_ms = between(p, 4000, 12000);
    w->think_ms = spread(p, 40, 400);
    w->command_every_ms = w->program_every_ms = w->outage_every_ms = w->set_list_ppm = 0;
    w->weight_execute = w->alone_ppm = w->distrusts_clocks = w->work_ns = w->burst = 0;
    w->rot_every_ms = w->lose_state_ppm = w->damage_log_ppm = 0;
    /* A member with a wrong bit counts as a liar. */
    w->flip_every_ms =
        liars == 0 && w->dead_at_end == 0 && often(p, 40) ? between(p, 500, 3000) : 0;
    if (often(p, 50))
        w->log_keep_slots = spread(p, 3, 20);
    w->wild_clocks = w->freezes = w->leap_every_ms = w->wall_jump_every_ms = 0;
    w->width_bytes_ms = w->client_width_bytes_ms = w->witness_ppm = w->age_days = 0;
    at_most(&w->clock_ppm, w->rate_ppm / 2);
    /* Once the faults end, a block must be decided within the leader's timeout. */
    at_most(&w->delay_us, 10000);
    at_most(&w->delay_spread_us, 15000);
    at_most(&w->commit_us, 5000);
    at_most(&w->commit_spread_us, 15000);
    at_most(&w->slow_log_us, 30000);
    if (often(p, 40)) /* a cell with a liar has no member to spare */
        w->crash_every_ms = w->power_every_ms = w->blackout_every_ms = w->cut_every_ms =
            w->pause_every_ms = w->sync_fail_every_ms = w->crash_at_checkpoint_ppm = 0;
}

static void draw(uint64_t seed, int liars, struct prng *p, struct swarm *w, struct gang *g,
                 struct succession *s)
{
    const bool is_successive =
        liars == LIARS_SUCCESSIVE || (liars < 0 && seed % SUCCESSIVE_ONE_IN == 0);
    uint32_t count;

    prng_init(p, ~seed);
    count = between(p, 0, 4);
    count = is_successive ? 1 : liars >= 0 ? (uint32_t)liars : (count + 1) / 2;
    while (bft_count(g->members) < count)
        g->members |= 1u << between(p, 0, BFT_MEMBERS - 1);
    for (uint32_t lie = 0; lie < CELL_LIES && count > 0; lie++)
        g->repertoire |= (uint32_t)often(p, 50) << lie;
    swarm_draw_common(w, seed);
    adapt(w, p, count);
    if (is_successive)
        succession_draw(s, p, w, g);
    if (seed % ACCESS_LISTS_ONE_IN == 0) { /* every call of that weight sets a list */
        w->set_list_ppm = 1000000;
        w->weight_execute = 15;
    }
}

void cell_describe(uint64_t seed, int liars)
{
    struct gang g = {0};
    struct succession s = {0};
    struct prng p;
    struct swarm w;

    draw(seed, liars, &p, &w, &g, &s);
    printf("a whole cell; liars %#x with the lies %#x\n", g.members, g.repertoire);
    if (s.is_on)
        printf("%u members lie, one after another\n", s.liars_count);
    swarm_print(&w, stdout);
}

/* After sim_init. */
static void begin(struct cell *c, uint64_t *tallies)
{
    c->sim.variant = &variant;
    c->tallies = tallies;
    arena_init(&c->scratch, BFT_ARENA_BYTES_MAX);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++) {
        keys_init(&c->keys[m], m);
        c->skews_ms[m] = keeps_are_drawn(&c->sim) ? 0 : between(&c->random, 0, SKEW_MS_MAX);
    }
    liar_begin(c);
}

/* Frees the cell. */
static void end(struct cell *c, struct outcome *ret)
{
    const struct journal *j = &c->sim.journal;
    uint64_t *tallies = c->tallies;

    ret->verdict = j->verdict;
    ret->hash = j->hash;
    ret->trace_hash = j->trace_hash;
    ret->virtual_ns = c->sim.now_ns;
    ret->calls = j->counts[COUNT_CALLS];
    (void)snprintf(ret->what, sizeof ret->what, "%s", j->what);
    tallies[CELL_RUNS] = 1;
    for (uint32_t i = 0; i < SHOWN_COUNT; i++)
        tallies[CELL_OWN_TALLIES + i] = j->counts[shown[i]];
    sim_release(&c->sim);
    for (uint32_t i = 0; i < SIM_CLIENTS_MAX; i++)
        jury_free(c->jurors[i].jury);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        blob_unref(c->replacing.attested[m].relay);
    members_release(c);
    judge_release(&c->judge);
    gang_release(&c->gang);
    arena_release(&c->scratch);
    free(c);
}

void cell_run(uint64_t seed, int liars, FILE *trace, bool hash_trace, struct outcome *ret,
              uint64_t *tallies)
{
    struct cell *c = check_calloc(1, sizeof *c);
    struct swarm w;

    draw(seed, liars, &c->random, &w, &c->gang, &c->succession);
    sim_init(&c->sim, seed ^ seed >> 4, &w, trace, hash_trace); /* its low bits choose, too */
    begin(c, tallies);
    catching_up_begin(c);
    replacing_begin(c);
    distance_begin(c);
    sim_play(&c->sim);
    end(c, ret);
}

uint64_t cell_run_given(uint64_t seed, int liars, const struct swarm *given, FILE *trace,
                        struct outcome *ret)
{
    struct cell *c = check_calloc(1, sizeof *c);
    uint64_t tallies[CELL_TALLIES_MAX] = {0}, jeopardies;
    struct swarm ignored;

    draw(seed, liars, &c->random, &ignored, &c->gang, &c->succession);
    sim_init(&c->sim, seed, given, trace, false);
    begin(c, tallies);
    sim_play(&c->sim);
    jeopardies = c->sim.journal.counts[COUNT_JEOPARDIES];
    end(c, ret);
    return jeopardies;
}

void cell_summarize(const uint64_t *tallies)
{
    for (uint32_t i = 0; i < CELL_OWN_TALLIES + SHOWN_COUNT; i++) {
        if (i == 0 || i == CELL_LIES)
            puts(i == 0 ? "lies in whole cells:" : "what happened in whole cells:");
        printf("  %-36s %12" PRIu64 "\n",
               i < CELL_OWN_TALLIES ? names[i] : count_name(shown[i - CELL_OWN_TALLIES]),
               tallies[i]);
    }
}
