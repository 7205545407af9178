/* run.c - draws a run, injects its faults one after the other, and checks promises S31 and S32. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/draw.h"
#include "tests/sim/search/fleet.h"
#include "tests/sim/search/search.h"

enum {
    TICK_MS = 10,
    REVIEW_TICKS = 5,
    FAULT_MS = 15000, /* longer than a lease */
    /* For the timeouts of a client that was cut off to run out, and for a PING to find a dead
     * standby. */
    REPAIR_MS = 45000,
    SEARCH_MS = 6000,             /* S31 */
    TIMED_CLIENTS_MAX = 20000,    /* likewise */
    TIMED_BALANCED_MAX = 10000,   /* likewise, behind a balancer */
    UNSEEN_CLIENTS = 200,         /* enough for the rules of a crowd */
    HANDSHAKE_US = 1700,          /* X25519 on one core */
    HANDSHAKE_US_MAX = 6500,      /* P-384 */
    SCALED_CLIENTS = 60,          /* these stand for a crowd ... */
    SCALED_HANDSHAKE_US = 283000, /* ... of 10,000 */
    SPREAD_MS_PER_CLIENT = 30,    /* of a move, as in standby.c */
    SPREAD_MS_MAX = 120000,
};

static uint32_t fixed_clients_count; /* of the command line; 0: drawn */
static bool is_crowd_balanced;

void fleet_after(struct fleet *f, int64_t wait_ns, queue_run *run, void *object, uint64_t a,
                 struct blob *bytes)
{
    queue_add(
        &f->queue,
        (struct queue_item){
            .at_ns = f->now_ns + wait_ns, .run = run, .object = object, .a = a, .bytes = bytes});
}

static void draw_plan(struct fleet_plan *p, struct prng *random)
{
    static const uint32_t sites[MODEL_MEMBERS_MAX] = {0, 1, 2, 0, 1};
    *p = (struct fleet_plan){.members_count = MODEL_MEMBERS_MAX, .faults_count = 3};
    p->is_crowd = often(random, 20) || fixed_clients_count != 0;
    p->delay_us = spread(random, 100, 10000);
    p->election_ms = spread(random, 20, 1000);
    if (p->is_crowd) {
        p->clients_count = fixed_clients_count != 0 ? fixed_clients_count : SCALED_CLIENTS;
        p->faults_count = fixed_clients_count != 0 ? 1 : p->faults_count;
        p->handshake_us = fixed_clients_count != 0 ? HANDSHAKE_US : SCALED_HANDSHAKE_US;
        p->has_balancer = p->hides_members = is_crowd_balanced;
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
}

/* ---- checks ---- */

/* It reaches a server that hears the leader. */
static bool can_be_served(const struct holder *h)
{
    const struct model_member *leader = consensus_leader(h->fleet);
    for (uint32_t id = 1; leader != NULL && id <= h->fleet->plan.members_count; id++)
        if (holder_reaches(h, &h->fleet->members[id]) &&
            members_are_linked(&h->fleet->members[id], leader))
            return true;
    return false;
}

/* SR4. A server that has never failed this client is ready as soon as its connection is. */
void fleet_check_way(struct holder *h)
{
    const struct remote *used = h->way.server;
    if (used->is_proxy || used->connections[0].state == DIAL_READY)
        return;
    for (const struct remote *r = NULL; (r = search_next(&h->search, r)) != NULL;)
        if (r != h->way.target && r->member != 0 && r->connections[0].state == DIAL_READY &&
            r->failed_ns == 0 && !r->is_doubted)
            journal_fail(&h->fleet->journal, VERDICT_LIVENESS,
                         "client %" PRIu32 " waits for a handshake with %s, although %s is ready",
                         h->index, used->address, r->address);
}

void fleet_check_attached(struct holder *h)
{
    struct fleet *f = h->fleet;
    int64_t took_ms = (f->now_ns - ns_max(h->left_ns, f->changed_ns)) / NS_PER_MS;
    journal_trace(&f->journal, "c%" PRIu32 " is attached after %" PRId64 " ms", h->index, took_ms);
    uint32_t timed_max = f->plan.has_balancer ? TIMED_BALANCED_MAX : TIMED_CLIENTS_MAX;
    if (!h->may_lose && took_ms > SEARCH_MS && f->plan.clients_count <= timed_max)
        journal_fail(&f->journal, VERDICT_LIVENESS,
                     "client %" PRIu32 " has searched for %" PRId64 " ms", h->index, took_ms);
}

void fleet_check_jeopardy(struct holder *h)
{
    if (!h->may_lose)
        journal_fail(&h->fleet->journal, VERDICT_LIVENESS, "client %" PRIu32 " has lost its lease",
                     h->index);
}

static void check_served(struct fleet *f, const char *when)
{
    for (struct holder *h = f->holders; h < f->holders + f->plan.clients_count; h++) {
        bool is_moving = h->left_ns != 0 && f->now_ns - h->left_ns < ms_to_ns(SEARCH_MS);
        h->may_lose = !can_be_served(h);
        if (!h->may_lose && !holder_is_served(h) && !is_moving)
            journal_fail(&f->journal, VERDICT_LIVENESS, "client %" PRIu32 " is not attached %s",
                         h->index, when);
    }
}

/* Without faults, each client uses the leader's own address, and has one more connection. */
static void check_settled(struct fleet *f)
{
    check_served(f, "in a healthy cell");
    for (struct holder *h = f->holders; h < f->holders + f->plan.clients_count; h++) {
        uint32_t count = 0;
        for (const struct holder_server *s = h->servers; s < h->servers + ADDRESSES_COUNT; s++) {
            count += s->lines[0] != NULL;
            if (s->beats != NULL && &s->remote != h->way.server && !s->remote.is_proxy)
                journal_fail(&f->journal, VERDICT_LIVENESS,
                             "client %" PRIu32 " has left a stream of KeepAlives at %s", h->index,
                             s->remote.address);
        }
        if (!f->plan.has_balancer && h->kind != HOLDER_WAITS &&
            (h->way.server != h->way.target || count != 2))
            journal_fail(&f->journal, VERDICT_LIVENESS,
                         "client %" PRIu32 " ends with %" PRIu32 " connections, and uses %s",
                         h->index, count, h->way.server->address);
    }
}

/* ---- time ---- */

static void on_tick(void *object, const struct queue_item *item)
{
    struct fleet *f = object;
    consensus_tick(f);
    bool is_calm = f->now_ns - f->changed_ns > ms_to_ns(FAULT_MS);
    for (uint32_t id = 1; id <= f->plan.members_count; id++)
        if (f->members[id].state == MEMBER_RUNS &&
            item->a % (is_calm ? 100 * REVIEW_TICKS : REVIEW_TICKS) == 0)
            member_review(&f->members[id]);
    fleet_after(f, ms_to_ns(TICK_MS), on_tick, f, item->a + 1, NULL);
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
    pass_time(f, ms_to_ns(REPAIR_MS + ms));
    check_settled(f);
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

enum fault { STEP_DOWN, KILL, SILENCE, CUT, ISOLATE, SILENCE_TWO, FAULTS_COUNT };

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
    for (struct holder *h = f->holders; h < f->holders + f->plan.clients_count; h++)
        h->may_lose = fault == ISOLATE && h->site == site;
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
    prng_init(&f->random, seed);
    draw_plan(&f->plan, &f->random);
    journal_init(&f->journal, &f->now_ns, trace);
    f->journal.tells |= hash_trace;
    begin(f);
    settle(f);
    for (uint32_t i = 0; i < f->plan.faults_count && !journal_failed(&f->journal); i++) {
        pass_time(f, ms_to_ns(between(&f->random, 0, MODEL_TTL_MS)));
        inject(f, (enum fault)(f->plan.is_crowd ? (seed + i) % CUT /* each fault of the leader */
                                                : between(&f->random, 0, FAULTS_COUNT - 1)));
        pass_time(f, ms_to_ns(FAULT_MS));
        check_served(f, "after a fault");
        repair(f);
        settle(f);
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
    prng_init(&random, seed);
    draw_plan(&p, &random);
    printf("%" PRIu32 " clients%s%s; delay %" PRIu32 " us, handshake %" PRIu32
           " us, election %" PRIu32 " ms; the members' sites:",
           p.clients_count, p.has_balancer ? " behind a balancer" : "",
           p.hides_members ? " and a firewall" : "", p.delay_us, p.handshake_us, p.election_ms);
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
        [TALLY_BALANCED_RUNS] = "runs with a balancer",
        [TALLY_HANDSHAKES] = "handshakes",
        [TALLY_STANDBY_ATTACHES] = "attaches through a standby",
        [TALLY_MOVES] = "moves to the leader",
        [TALLY_SPARES] = "spare connections to a balancer"};
    for (uint32_t i = 0; i < FLEET_TALLIES_COUNT; i++)
        printf("  %-36s %12" PRIu64 "\n", names[i], counts[i]);
}

struct simulator search_simulator(uint32_t clients_count, bool is_balanced)
{
    static char flags[sizeof " --search --clients 4294967295 --balanced"];
    fixed_clients_count = clients_count;
    is_crowd_balanced = is_balanced;
    (void)snprintf(flags, sizeof flags, " --search --clients %" PRIu32 "%s", clients_count,
                   is_balanced ? " --balanced" : "");
    if (clients_count == 0)
        flags[strlen(" --search")] = '\0';
    return (struct simulator){
        .flags = flags, .run = run, .describe = describe, .summarize = summarize};
}
