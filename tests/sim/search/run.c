/* run.c - draws a run, and injects its faults one after the other. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/draw.h"
#include "tests/sim/search/fleet.h"
#include "tests/sim/search/search.h"

enum {
    TICK_MS = 10,
    REST_TICK_MS = 500,
    REVIEW_MS = 50,
    CALM_REVIEW_MS = 5000,
    FAULT_MS = 15000, /* longer than a lease */
    /* For the timeouts of a client that was cut off to run out, and for a PING to find a dead
     * standby. */
    REPAIR_MS = 45000,
    UNSEEN_CLIENTS = 200,
    UNSEEN_CLIENTS_MAX = 20000,   /* S31 */
    HANDSHAKE_US = 1700,          /* X25519 on one core */
    HANDSHAKE_US_MAX = 6500,      /* P-384 */
    SCALED_CLIENTS = 60,          /* these stand for a crowd ... */
    SCALED_HANDSHAKE_US = 283000, /* ... of 10,000 */
    SPREAD_MS_PER_CLIENT = 30,    /* of a move, as in standby.c */
    SPREAD_MS_MAX = 120000,
};

static struct search_options options;

void fleet_after(struct fleet *f, int64_t wait_ns, queue_run *run, void *object, uint64_t a,
                 struct blob *bytes)
{
    queue_add(
        &f->queue,
        (struct queue_item){
            .at_ns = f->now_ns + wait_ns, .run = run, .object = object, .a = a, .bytes = bytes});
}

/* These draws have their own generator, so that the kept seeds keep their faults. */
static void draw_surroundings(struct fleet_plan *p, uint64_t seed)
{
    struct prng random;
    prng_init(&random, ~seed);
    if (often(&random, 20) && p->unseen_count != 0)
        p->unseen_count = between(&random, UNSEEN_CLIENTS,
                                  UNSEEN_CLIENTS_MAX / (1 + p->has_balancer) - p->clients_count);
    p->checks_readiness = often(&random, 70) || p->is_crowd;
    p->forgets = often(&random, 50) && !p->is_crowd;
}

static void draw_plan(struct fleet_plan *p, struct prng *random, uint64_t seed)
{
    static const uint32_t sites[MODEL_MEMBERS_MAX] = {0, 1, 2, 0, 1};
    prng_init(random, seed);
    *p = (struct fleet_plan){.members_count = MODEL_MEMBERS_MAX, .faults_count = 3};
    p->is_crowd = often(random, 20) || options.clients_count != 0;
    p->delay_us = spread(random, 100, 10000);
    p->election_ms = spread(random, 20, 1000);
    if (p->is_crowd) {
        p->clients_count = options.clients_count != 0 ? options.clients_count : SCALED_CLIENTS;
        p->faults_count = options.clients_count != 0 ? 1 : p->faults_count;
        p->handshake_us = options.clients_count != 0 ? HANDSHAKE_US : SCALED_HANDSHAKE_US;
        p->has_balancer = p->hides_members = options.is_balanced;
    } else {
        p->members_count = often(random, 25) ? 3 : MODEL_MEMBERS_MAX;
        p->clients_count = spread(random, 4, 40);
        p->handshake_us = spread(random, 100, HANDSHAKE_US_MAX);
        p->has_balancer = often(random, 30);
        p->hides_members = p->has_balancer && often(random, 70);
        p->unseen_count = often(random, 30) ? UNSEEN_CLIENTS : 0;
    }
    for (uint32_t id = 1; id <= p->members_count; id++) {
        uint32_t other = between(random, 1, id);
        p->sites[id] = p->sites[other];
        p->sites[other] = sites[id - 1];
    }
    draw_surroundings(p, seed);
    p->only_counts = options.only_counts;
}

/* ---- time ---- */

static bool is_calm(const struct fleet *f)
{
    return f->now_ns - f->changed_ns > ms_to_ns(FAULT_MS);
}

int64_t fleet_rest_ns(const struct fleet *f, int64_t step_ms)
{
    int64_t left_ns = f->rests_until_ns - f->now_ns;
    return is_calm(f) && left_ns > 0 ? left_ns - left_ns % ms_to_ns(step_ms) : 0;
}

static bool needs_review(const struct fleet *f)
{
    return f->now_ns % ms_to_ns(is_calm(f) ? CALM_REVIEW_MS : REVIEW_MS) == 0;
}

static void on_tick(void *object, const struct queue_item *item)
{
    (void)item;
    struct fleet *f = object;
    consensus_tick(f);
    if (f->plan.has_balancer)
        balancers_check(f);
    bool rests = f->now_ns % ms_to_ns(REST_TICK_MS) == 0 && fleet_rest_ns(f, REST_TICK_MS) > 0;
    for (uint32_t id = 1; id <= f->plan.members_count; id++)
        if (f->members[id].state == MEMBER_RUNS && needs_review(f))
            member_review(&f->members[id]);
    fleet_after(f, ms_to_ns(rests ? REST_TICK_MS : TICK_MS), on_tick, f, 0, NULL);
}

static void pass_time(struct fleet *f, int64_t wait_ns)
{
    int64_t until_ns = f->now_ns + wait_ns;
    struct queue_item item;
    while (!journal_failed(&f->journal) && f->queue.heap[0].at_ns <= until_ns &&
           queue_take(&f->queue, &item)) {
        f->now_ns = item.at_ns;
        journal_mix(&f->journal, (uint64_t)item.at_ns, item.a);
        item.run(item.object, &item);
        blob_unref(item.bytes);
    }
    f->now_ns = journal_failed(&f->journal) ? f->now_ns : until_ns;
}

/* Until all clients have had the time for two handshakes. */
static void settle(struct fleet *f)
{
    int64_t count = f->plan.clients_count + f->plan.unseen_count;
    int64_t ms = ns_max(ns_min(SPREAD_MS_PER_CLIENT * count, SPREAD_MS_MAX),
                        2 * count * f->plan.handshake_us / 1000);
    f->rests_until_ns = f->now_ns + ms_to_ns(REPAIR_MS + ms);
    pass_time(f, f->rests_until_ns - f->now_ns);
    f->is_unchecked = false;
    fleet_check_settled(f);
}

/* ---- faults ---- */

static void cut(struct fleet *f, uint32_t a, uint32_t b)
{
    journal_trace(&f->journal, "sites %" PRIu32 " and %" PRIu32 " are cut", a, b);
    f->is_cut[a][b] = f->is_cut[b][a] = true;
    f->tallies[TALLY_CUTS]++;
}

static void stop(struct model_member *m, enum member_state state)
{
    bool kills = state == MEMBER_KILLED;
    journal_trace(&m->fleet->journal, "member %" PRIu32 " is %s", m->id,
                  kills ? "killed" : "silent");
    m->fleet->tallies[kills ? TALLY_KILLS : TALLY_SILENCES]++;
    member_set_state(m, state);
}

enum fault { STEP_DOWN, KILL, SILENCE, CUT, ISOLATE, SILENCE_TWO, FORGET };

static void inject(struct fleet *f, enum fault fault)
{
    uint32_t count = f->plan.members_count, leader = leader_of_term(f->term);
    uint32_t follower = 1 + (leader + between(&f->random, 0, count - 2)) % count;
    uint32_t site = between(&f->random, 0, SITES_COUNT - 1);
    bool hits_leader = often(&f->random, 70) || f->plan.is_crowd;
    f->changed_ns = f->now_ns;
    if (fault == STEP_DOWN) {
        journal_trace(&f->journal, "member %" PRIu32 " steps down", leader);
        f->tallies[TALLY_STEP_DOWNS]++;
        member_step_down(&f->members[leader], follower);
    } else if (fault == FORGET) {
        journal_trace(&f->journal, "a firewall forgets the clients' connections");
        f->tallies[TALLY_FORGETTINGS]++;
        network_forget(f);
    } else if (fault == CUT || fault == ISOLATE) {
        cut(f, site, (site + 1) % SITES_COUNT);
        if (fault == ISOLATE)
            cut(f, site, (site + 2) % SITES_COUNT);
    } else {
        stop(&f->members[hits_leader ? leader : follower],
             fault == KILL ? MEMBER_KILLED : MEMBER_SILENT);
        if (fault == SILENCE_TWO && count == MODEL_MEMBERS_MAX && hits_leader)
            stop(&f->members[follower], MEMBER_SILENT);
    }
    f->is_unchecked = f->plan.has_balancer && !f->plan.checks_readiness && fault != STEP_DOWN &&
                      fault != KILL && fault != FORGET;
    for (struct holder *h = f->holders; h < f->holders + f->plan.clients_count; h++) {
        h->may_lose = fault == ISOLATE && h->site == site;
        h->has_lost_job = false;
        f->tallies[f->is_unchecked ? TALLY_UNCHECKED_JOBS : TALLY_JOBS] += !h->may_lose;
    }
}

static void repair(struct fleet *f)
{
    journal_trace(&f->journal, "all is repaired");
    f->changed_ns = f->now_ns;
    memset(f->is_cut, 0, sizeof f->is_cut);
    for (uint32_t id = 1; id <= f->plan.members_count; id++)
        if (f->members[id].state != MEMBER_RUNS)
            member_set_state(&f->members[id], MEMBER_RUNS);
}

static void live_through(struct fleet *f, enum fault fault)
{
    inject(f, fault);
    pass_time(f, ms_to_ns(FAULT_MS));
    fleet_check_served(f, "after a fault");
    repair(f);
    settle(f);
}

/* ---- a run ---- */

static void begin(struct fleet *f)
{
    list_init(&f->lines);
    list_init(&f->calls);
    queue_init(&f->queue);
    client_effects_init(&f->effects);
    for (uint32_t id = 0; id < ADDRESSES_COUNT; id++) {
        f->members[id] = (struct model_member){.fleet = f, .id = id};
        list_init(&f->members[id].calls);
        list_init(&f->members[id].handshakes);
    }
    f->tallies[TALLY_BALANCED_RUNS] = f->plan.has_balancer;
    f->sessions_count = f->plan.unseen_count;
    f->holders = check_calloc(f->plan.clients_count, sizeof *f->holders);
    f->heir = between(&f->random, 1, f->plan.members_count);
    fleet_after(f, 0, on_tick, f, 0, NULL);
    pass_time(f, ms_to_ns(1000));
    for (uint32_t i = 0; i < f->plan.clients_count; i++) {
        holder_init(f, i);
        pass_time(f, (int64_t)f->plan.handshake_us * NS_PER_US);
    }
}

static void run(const struct simulator *self, uint64_t seed, FILE *trace, bool hash_trace,
                struct outcome *ret)
{
    (void)self;
    struct fleet *f = check_calloc(1, sizeof *f);
    draw_plan(&f->plan, &f->random, seed);
    journal_init(&f->journal, &f->now_ns, trace);
    f->journal.tells |= hash_trace;
    begin(f);
    settle(f);
    for (uint32_t i = 0; i < f->plan.faults_count && !journal_failed(&f->journal); i++) {
        pass_time(f, ms_to_ns(between(&f->random, 0, MODEL_TTL_MS)));
        live_through(f, f->plan.is_crowd ? (enum fault)((seed + i) % CUT) /* of the leader */
                                         : (enum fault)between(&f->random, 0, SILENCE_TWO));
    }
    if (f->plan.forgets && !journal_failed(&f->journal)) {
        if (often(&f->random, 50)) /* some clients still use their standby then */
            inject(f, STEP_DOWN);
        /* S31 is about one fault at a time, so the change of leader gets a second to end. */
        pass_time(f, ms_to_ns(ns_max(between(&f->random, 0, MODEL_TTL_MS), 1000)));
        live_through(f, FORGET);
    }
    ret->verdict = f->journal.verdict;
    memcpy(ret->what, f->journal.what, sizeof ret->what);
    ret->hash = f->journal.hash;
    ret->trace_hash = f->journal.trace_hash;
    ret->virtual_ns = f->now_ns;
    ret->calls = f->renewals_count;
    memcpy(ret->counts, f->tallies, sizeof f->tallies);
    for (uint32_t i = 0; i < f->plan.clients_count; i++)
        holder_release(&f->holders[i]);
    network_release(f);
    client_effects_release(&f->effects);
    queue_release(&f->queue);
    free(f->holders);
    free(f);
}

static void describe(const struct simulator *self, uint64_t seed)
{
    (void)self;
    struct fleet_plan p;
    struct prng random;
    draw_plan(&p, &random, seed);
    const char *balancer = p.checks_readiness ? " behind haproxy" : " behind nginx";
    printf("%" PRIu32 " clients%s%s, and %" PRIu32 " further sessions; delay %" PRIu32
           " us, handshake %" PRIu32 " us, election %" PRIu32 " ms; the members' sites:",
           p.clients_count, p.has_balancer ? balancer : "",
           p.hides_members ? " and a firewall" : "", p.unseen_count, p.delay_us, p.handshake_us,
           p.election_ms);
    for (uint32_t id = 1; id <= p.members_count; id++)
        printf(" %" PRIu32, p.sites[id]);
    printf("\n");
}

static void summarize(const uint64_t *counts)
{
    static const char *const names[FLEET_TALLIES_COUNT] = {
        [TALLY_KILLS] = "killed servers",
        [TALLY_SILENCES] = "silent servers",
        [TALLY_STEP_DOWNS] = "hand-overs",
        [TALLY_CUTS] = "cuts between two sites",
        [TALLY_FORGETTINGS] = "firewalls that forgot",
        [TALLY_BALANCED_RUNS] = "runs with a balancer",
        [TALLY_HANDSHAKES] = "handshakes",
        [TALLY_STANDBY_ATTACHES] = "attaches through a standby",
        [TALLY_MOVES] = "moves to the leader",
        [TALLY_HEDGES] = "hedge connections to a balancer",
        [TALLY_JOBS] = "jobs that met a fault",
        [TALLY_UNCHECKED_JOBS] = "jobs in a cut or hang behind nginx",
        [TALLY_UNCHECKED_ENDED] = "... that were ended (not promised)",
        [TALLY_SLOW_SEARCHES] = "searches of more than 3 s",
        [TALLY_ENDED_JOBS] = "ended jobs",
        [TALLY_LATE_SEARCHES] = "searches of more than 6 s",
        [TALLY_OTHER_FAILURES] = "other failed checks"};
    for (uint32_t i = 0; i < FLEET_TALLIES_COUNT; i++)
        printf("  %-36s %12" PRIu64 "\n", names[i], counts[i]);
}

struct simulator search_simulator(struct search_options chosen)
{
    static char flags[sizeof " --search --clients 4294967295 --balanced --count"];
    char clients[sizeof " --clients 4294967295"] = "";
    options = chosen;
    if (options.clients_count != 0)
        (void)snprintf(clients, sizeof clients, " --clients %" PRIu32, options.clients_count);
    (void)snprintf(flags, sizeof flags, " --search%s%s%s", clients,
                   options.is_balanced ? " --balanced" : "", options.only_counts ? " --count" : "");
    return (struct simulator){
        .flags = flags, .run = run, .describe = describe, .summarize = summarize};
}
