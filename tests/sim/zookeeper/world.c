/* world.c - the beginning and the end of such a run. See zookeeper.h. */
#include "tests/sim/zookeeper/world.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/draw.h"

enum { OPERATOR_TURN_MS = 200, NEVER_MS = 1000 * 1000 * 1000 };

/* A tree needs the latest level. A wrong state would give wrong answers until it is found. */
void zookeeper_adapt_swarm(struct swarm *w, uint64_t seed)
{
    struct prng p;
    prng_init(&p, ~seed);
    w->zookeeper_clients = between(&p, 2, ZK_CLIENTS_MAX);
    w->clients = w->client_crash_every_ms = w->slow_every_ms = w->set_list_ppm = 0;
    w->old_programs = w->program_every_ms = w->level_hold = w->faults_from_start = 0;
    w->flip_every_ms = 0;
    w->level_after_ms = 50;
    w->calls = between(&p, 1000, 1300);
    w->think_ms = spread(&p, 50, 200);
    w->outstanding = between(&p, 4, 16);
    if (w->command_every_ms == 0)
        w->command_every_ms = NEVER_MS;
    if (often(&p, 50)) /* several slots under way, of which a failover may keep the later */
        w->pipeline_commands = 1;
    /* A stale leader may contradict what a client has seen, and its watches with it. */
    w->trusts_clocks &= !w->wild_clocks;
}

void zookeeper_summarize(const uint64_t *counts)
{
    static const struct {
        enum count count;
        const char *name;
    } rows[] = {{COUNT_LEADER_CHANGES, "leader changes"},
                {COUNT_STREAMS_BROKEN, "streams broken"},
                {COUNT_WRITES_ACKNOWLEDGED, "writes that took a revision"},
                {COUNT_READS_ANSWERED, "reads"},
                {COUNT_CALLS_OF_UNKNOWN_OUTCOME, "requests lost with a connection"},
                {COUNT_DUPLICATES_IN_LOG, "writes behind a gap in the log"},
                {COUNT_REFUSED_FOR_SPACE, "writes refused for space"},
                {COUNT_WATCH_EVENTS, "events"},
                {COUNT_CATCH_UPS, "events after a restore"},
                {COUNT_SESSIONS_ENDED, "sessions closed"},
                {COUNT_SESSIONS_EXPIRED, "sessions expired"},
                {COUNT_SESSIONS_KILLED, "sessions killed"}};
    printf("what happened:\n");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        printf("  %-36s %12" PRIu64 "\n", rows[i].name, counts[rows[i].count]);
}

bool zookeeper_has_tree(const struct sim *s)
{
    return s->zookeeper->tree.first != 0;
}

/* The operator makes the tree, and later asks leaders to step down. */
static void on_operator(void *object, const struct queue_item *item)
{
    struct sim *s = object;
    Coord__V1__ExecuteRequest request = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    Coord__V1__StepDown step_down = COORD__V1__STEP_DOWN__INIT;
    char root[] = ZK_ROOT;
    (void)item;
    if (!zookeeper_has_tree(s)) {
        init.path = root;
        write.op_case = COORD__V1__WRITE__OP_ZOOKEEPER_INIT;
        write.zookeeper_init = &init;
        request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
        request.write = &write;
        zk_execute(s, &request);
    } else if (s->phase == PHASE_FAULTS &&
               often(&s->zookeeper->random, s->swarm.weight_step_down)) {
        request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN;
        request.step_down = &step_down;
        zk_execute(s, &request);
    }
    if (s->phase != PHASE_HEALED)
        sim_after(s, ms_to_ns(OPERATOR_TURN_MS), on_operator, s, 0, 0, 0, NULL);
}

void zookeeper_begin(struct sim *s, uint64_t seed)
{
    struct zk_world *w = s->zookeeper = check_calloc(1, sizeof *w);
    prng_init(&w->random, seed);
    for (uint32_t i = 0; i < NET_HOSTS_MAX; i++)
        w->relays[i].server = NET_NOBODY;
    for (uint32_t i = 0; i < s->swarm.zookeeper_clients; i++) {
        w->clients[i] = (struct zk_client){.sim = s, .index = i, .is_known = i % 2 == 0};
        zk_client_start(&w->clients[i]);
    }
    sim_after(s, ms_to_ns(OPERATOR_TURN_MS), on_operator, s, 0, 0, 0, NULL);
}

void zookeeper_end(struct sim *s)
{
    struct zk_world *w = s->zookeeper;
    for (uint32_t i = 0; i < NET_HOSTS_MAX; i++)
        buffer_release(&w->relays[i].out);
    for (uint32_t i = 0; i < ZK_CLIENTS_MAX; i++)
        buffer_release(&w->clients[i].events);
    free(w->tree.versions);
    free(w->tree.sessions);
    free(w);
    s->zookeeper = NULL;
}

bool zookeeper_is_done(const struct sim *s, char *why, size_t why_bytes)
{
    const struct zk_world *w = s->zookeeper;
    for (uint32_t i = 0; i < s->swarm.zookeeper_clients; i++) {
        snprintf(why, why_bytes, "ZooKeeper client %" PRIu32 " has not closed its session", i);
        if (!w->clients[i].is_done)
            return false;
    }
    for (uint64_t i = 0; i < w->tree.sessions_count; i++) {
        snprintf(why, why_bytes, "ZooKeeper session %" PRIu64 " has not expired", i + 1);
        if (w->tree.sessions[i].alive)
            return false;
    }
    return true;
}

static bool has_node(const struct state *state, int path, const struct zk_node *wanted)
{
    char name[32];
    snprintf(name, sizeof name, ZK_ROOT "%s", path == 0 ? "" : zk_paths[path]);
    const struct znode *z = zk_find(state, slice_of_string(name));
    if (z == NULL || !wanted->alive)
        return z == NULL && !wanted->alive;
    struct zk_stat stat = zk_stat_of(z);
    struct reader data = reader_of(zk_data_of(z));
    return reader_u64(&data) == wanted->data && stat.czxid == wanted->stat.czxid &&
           stat.mzxid == wanted->stat.mzxid && stat.pzxid == wanted->stat.pzxid &&
           stat.version == wanted->stat.version && stat.cversion == wanted->stat.cversion;
}

void zookeeper_check_end(struct sim *s)
{
    const struct zk_tree_model *m = &s->zookeeper->tree;
    for (uint32_t i = 0; i < s->servers_count; i++) {
        if (!server_is_sound(s, s->servers[i].id))
            continue;
        const struct state *state = replica_state(s->servers[i].replica);
        const char *broken = state_check(state);
        for (int path = 0; path < ZK_PATHS && broken == NULL; path++)
            if (!has_node(state, path, &zk_at(m, m->revision)->nodes[path]))
                broken = "a node of the tree is not what the log says";
        if (broken != NULL)
            journal_fail(&s->journal, VERDICT_SAFETY, "member %" PRIu32 ": %s", i + 1, broken);
    }
    journal_mix(&s->journal, m->revision, s->truth.prefix);
}
