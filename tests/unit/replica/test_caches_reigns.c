/* test_caches_reigns.c - what a deposed leader alone had in its log does not come back after the
 * reign of another, in which a client has kept what it would change. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/contract/checkpoint_about.h"
#include "coordd/service/inner.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

enum { ROUND_MS = 3, SURE_MS = CACHE_LEASE_MS * 99 / 100, LARGE = PIPELINE_BYTES_MIN + 1 };

/* Reads /b under a new cache lease: whether the answer may be kept. */
static bool keep(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[] = {&request};
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    bool kept = false, leased = false;

    get.path = (char *)(uintptr_t) "/b";
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.seq = UINT64_C(1) << 50;
    request.read = &read;
    cache.stamp = (uint64_t)c->now_ns;
    read.cache = cache.flush = true;
    m.n_requests = 1;
    m.requests = requests;
    m.cache = &cache;
    cell_send(c, s->stream, &m.base);
    cell_run(c, ROUND_MS);
    Coord__V1__SessionReply *reply = cell_replies(c, s->stream);
    for (size_t i = 0; i < reply->n_items; i++) {
        leased |= reply->items[i]->kind_case == COORD__V1__ITEM__KIND_CACHE_LEASE;
        kept |= reply->items[i]->kind_case == COORD__V1__ITEM__KIND_ANSWERED &&
                reply->items[i]->answered->cached;
    }
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return leased && kept;
}

/* Cut off, it puts two slots into its own log: /a, and /b with what gathers behind that. */
static uint64_t write_alone(struct cell *c, int i)
{
    char *large = calloc(1, LARGE + 1);
    struct replica_view view;

    c->members[i].cut = true;
    (void)cell_put(c, i, "/a", "");
    (void)cell_put(c, i, "/b", "new");
    (void)cell_put(c, i, "/c", memset(large, 'x', LARGE));
    free(large);
    cell_view(c, i, &view);
    CU_ASSERT_EQUAL_FATAL(view.last_slot, view.chosen + 2);
    return view.chosen;
}

enum restart { NO_RESTART, FROM_CHECKPOINT, FROM_OLD_CHECKPOINT };

/* As release 0.1 writes it: without the barrier. */
static void make_checkpoint_old(struct cell *c, int i)
{
    struct blob *about = c->members[i].saver.durable->about;

    about->length = checkpoint_about_first(blob_slice(about));
}

/* All but these two begin again, but for one that stays down: so the first has a say. */
static void leave_few(struct cell *c, int first, int second, enum restart restart)
{
    bool down = false;

    for (int i = 0; i < CELL_MEMBERS; i++) {
        if (i == first || i == second || (down && restart == NO_RESTART))
            continue;
        cell_crash(c, i);
        if (restart == FROM_OLD_CHECKPOINT)
            make_checkpoint_old(c, i);
        if (down)
            cell_start(c, i);
        down = true;
    }
}

static void come_back(enum restart restart)
{
    struct cell *c = cell_new();
    struct replica_view view;
    int first, second, third, status;

    c->config.checkpoint_slots = restart == NO_RESTART ? 0 : 1;
    cell_start_all(c);
    first = cell_leader(c);
    CU_ASSERT_EQUAL(cell_put_done(c, first, "/b", "old"), 0);
    struct cell_session reader = cell_session(c, first, 1);
    (void)keep(c, &reader); /* from now on the log says that it caches */
    cell_run(c, 300);
    uint64_t chosen = write_alone(c, first);

    while ((second = cell_leader(c)) == first)
        cell_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(cell_attach(c, second, &reader), 0);
    CU_ASSERT_EQUAL(cell_beat(c, second, &reader, CELL_BEAT_MS, &status), 1);
    int64_t since_ns = c->now_ns;
    CU_ASSERT_TRUE_FATAL(keep(c, &reader));
    cell_run(c, 100);
    cell_view(c, second, &view);
    CU_ASSERT_EQUAL_FATAL(view.last_slot, chosen + 1); /* its barrier */

    c->members[second].paused = true;
    c->members[first].cut = false;
    leave_few(c, first, second, restart);
    third = cell_leader(c);
    const char *content = cell_get(c, third, "/b", 100);
    CU_ASSERT_TRUE_FATAL(c->now_ns < since_ns + ms_to_ns(SURE_MS)); /* the reader uses its copy */
    CU_ASSERT_FALSE(c->streams[reader.stream].closed || c->streams[reader.stream].out.length > 0);
    CU_ASSERT_STRING_EQUAL(content, "old");
    cell_free(c);
}

static void test_caches__what_a_deposed_leader_had_alone_changes_no_copy(void)
{
    come_back(NO_RESTART);
}

/* The barrier of the reign between is in no log that they read then. */
static void test_caches__nor_does_it_when_all_begin_from_checkpoints(void)
{
    come_back(FROM_CHECKPOINT);
    come_back(FROM_OLD_CHECKPOINT);
}

static uint64_t barrier_saved(const struct cell *c, int i)
{
    struct checkpoint_about about;

    CU_ASSERT_TRUE_FATAL(
        checkpoint_read_about(blob_slice(c->members[i].saver.durable->about), &about));
    return about.barrier;
}

static void send_snapshot(bool old)
{
    enum { CHANGES = 40 };
    struct cell *c = cell_new();
    struct replica_view view;
    uint64_t seq = 0;

    c->config.checkpoint_slots = 10;
    c->config.log_keep_slots = 5;
    c->config.log_keep_entries = 4;
    cell_start_all(c);
    int first = cell_leader(c), away = (first + 1) % CELL_MEMBERS;
    int leader = (first + 2) % CELL_MEMBERS;
    cell_crash(c, away);
    cell_hand_over(c, first, leader); /* a barrier that is not in its log */
    struct cell_session s = cell_session(c, leader, 2);
    cell_change(c, &s, &seq, CHANGES);
    cell_run(c, 100);
    cell_view(c, leader, &view);
    CU_ASSERT_TRUE(view.floor > 10);
    for (int i = 0; old && i < CELL_MEMBERS; i++)
        if (i != away)
            make_checkpoint_old(c, i);
    saver_lose(&c->members[away].saver); /* it has nothing of its own */
    cell_start(c, away);
    cell_settle(c);
    cell_view(c, leader, &view);
    CU_ASSERT_EQUAL(paxos_barrier(replica_paxos(c->members[away].replica)), view.ballot);
    if (!old) {
        CU_ASSERT_EQUAL(barrier_saved(c, leader), view.ballot);
        CU_ASSERT_EQUAL(barrier_saved(c, away), view.ballot);
    }
    cell_free(c);
}

static void test_caches__who_is_sent_a_state_knows_the_barrier_before_it(void)
{
    send_snapshot(false);
    send_snapshot(true);
}

static void test_caches__the_level_does_not_rise_under_copies_from_an_older_leader(void)
{
    struct cell *c = cell_new();

    c->config.level = c->config.level_oldest = LEVEL_LATEST - 1;
    c->config.level_after_ms = 1;
    cell_start_all(c);
    int leader = cell_leader(c);
    struct cell_session reader = cell_session(c, leader, 1);
    (void)keep(c, &reader); /* the log then says that it caches */
    cell_run(c, 300);
    c->config.level = LEVEL_LATEST;
    for (int i = 0; i < CELL_MEMBERS; i++) {
        cell_crash(c, i);
        cell_start(c, i);
    }
    const struct paxos *p = replica_paxos(c->members[cell_leader(c)].replica);
    cell_run(c, CACHE_LEASE_MS / 2);
    CU_ASSERT_EQUAL(paxos_level_stored(p), LEVEL_LATEST - 1);
    cell_run(c, CACHE_LEASE_MS);
    CU_ASSERT_EQUAL(paxos_level_stored(p), LEVEL_LATEST);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_caches__what_a_deposed_leader_had_alone_changes_no_copy),
        TEST(test_caches__nor_does_it_when_all_begin_from_checkpoints),
        TEST(test_caches__who_is_sent_a_state_knows_the_barrier_before_it),
        TEST(test_caches__the_level_does_not_rise_under_copies_from_an_older_leader),
    };

    return run_suite("caches_reigns", cases, sizeof cases / sizeof cases[0], argc, argv);
}
