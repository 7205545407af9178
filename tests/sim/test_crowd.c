/* test_crowd.c - no number of clients makes a round longer than a fifth of the lease, or causes an
 * election (crowd.h). With COORD_TEST_FULL the crowds have their full size. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/paxos/paxos.h"
#include "coordd/state/state.h"
#include "libcoord/base/units.h"
#include "tests/sim/crowd.h"
#include "tests/support/runner.h"

enum { SESSIONS_FULL = 99000, SCALE_QUICK = 25, PATH_BYTES = 64, TTL_MS = 61000 };

static const char admin[] = "member:1";

static struct crowd *begin(void)
{
    return crowd_new(getenv("COORD_TEST_FULL") != NULL ? 1 : SCALE_QUICK);
}

static uint32_t many(const struct crowd *c)
{
    return SESSIONS_FULL / c->scale;
}

static void end(struct crowd *c, uint32_t terms)
{
    printf("longest round: %lld us\n", (long long)(c->longest_round_ns / 1000));
    CU_ASSERT(c->longest_round_ns <= ms_to_ns(PAXOS_LEASE_MS_DEFAULT) / 5);
    CU_ASSERT_EQUAL(c->terms, terms);
    CU_ASSERT_EQUAL(c->late_events, 0);
    CU_ASSERT_EQUAL(c->torn_events, 0);
    crowd_free(c);
}

/* ---- requests ---- */

static char *text(const char *constant)
{
    return (char *)(uintptr_t)constant;
}

static void send_write(struct crowd *c, uint32_t client, Coord__V1__Write *write)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;

    q.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    q.write = write;
    crowd_request(c, client, q, 1);
}

static void send_reads(struct crowd *c, uint32_t client, Coord__V1__Read *read, uint32_t times)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;

    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = read;
    crowd_request(c, client, q, times);
}

static void create(struct crowd *c, uint32_t client, const char *path, bool ephemeral)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Create m = COORD__V1__CREATE__INIT;

    m.path = text(path);
    m.ephemeral = ephemeral;
    m.parents = true;
    write.op_case = COORD__V1__WRITE__OP_CREATE;
    write.create = &m;
    send_write(c, client, &write);
}

static void acquire(struct crowd *c, uint32_t client, const char *path, Coord__V1__LockMode mode,
                    uint32_t delay_ms)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire m = COORD__V1__ACQUIRE__INIT;

    m.path = text(path);
    m.handle = c->clients[client].seq + 1;
    m.mode = mode;
    m.wait = true;
    m.lock_delay_ms = delay_ms;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &m;
    send_write(c, client, &write);
    crowd_pace(c, client);
}

static void let_read(struct crowd *c, uint32_t client, const char *path, const char *who)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acl m = COORD__V1__ACL__INIT;
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries[] = {&entry};

    entry.who = text(who);
    entry.right = COORD__V1__ACL_ENTRY__RIGHT__READ;
    m.path = text(path);
    m.entries = entries;
    m.n_entries = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &m;
    send_write(c, client, &write);
}

static void watch(struct crowd *c, uint32_t client, const char *top, uint64_t known_revision)
{
    Coord__V1__Request q = COORD__V1__REQUEST__INIT;
    Coord__V1__Watch m = COORD__V1__WATCH__INIT;

    m.id = c->clients[client].seq + 1;
    m.path = text(top);
    m.content = m.subtree = true;
    m.known_revision = known_revision;
    q.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    q.watch = &m;
    crowd_request(c, client, q, 1);
}

static void get(struct crowd *c, uint32_t client, const char *path, bool cache)
{
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get m = COORD__V1__GET__INIT;

    m.path = text(path);
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &m;
    read.cache = cache;
    send_reads(c, client, &read, 1);
}

/* Acknowledges every Invalidate, and renews the cache lease. */
static void renew_cache(struct crowd *c, uint32_t client)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;

    cache.stamp = 1;
    cache.invalidated = c->clients[client].invalidated;
    m.cache = &cache;
    crowd_send(c, client, &m);
}

static const char *numbered(char path[PATH_BYTES], const char *parent, uint32_t number)
{
    (void)snprintf(path, PATH_BYTES, "%s/%u", parent, number);
    return path;
}

/* The next leader starts all leases together. */
static void kill_leader(struct crowd *c)
{
    c->members[c->leader].dead = true;
    crowd_run(c, 3000);
}

/* ---- sessions and locks ---- */

static void test_crowd__dead_waiters_expire_beside_a_caching_client(void)
{
    struct crowd *c = begin();

    crowd_open(c, many(c), admin);
    create(c, 0, "/job", false);
    for (uint32_t i = 0; i < many(c); i++)
        acquire(c, i, "/job", COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE, 0);
    crowd_settle(c);
    crowd_measure(c);
    kill_leader(c);
    crowd_run(c, TTL_MS / 2);
    uint32_t cacher = crowd_open(c, 1, admin);
    for (int ms = 0; ms < TTL_MS * 2 / 3; ms += 500) {
        renew_cache(c, cacher);
        crowd_run(c, 500);
    }
    CU_ASSERT_EQUAL(state_sessions_count(crowd_state(c)), 1);
    end(c, 1);
}

static void fill_with_ephemerals(struct crowd *c)
{
    uint32_t sessions = 200, each = LIMIT_SESSION_EPHEMERALS / c->scale;
    char path[PATH_BYTES];

    crowd_open(c, sessions, admin);
    for (uint32_t i = 0; i < sessions * each; i++) {
        create(c, i / each, numbered(path, "/e", i), true);
        if (i % each == each - 1)
            crowd_run(c, 10);
    }
    crowd_settle(c);
    CU_ASSERT_EQUAL(state_nodes_count(crowd_state(c)), 2 + sessions * each);
    crowd_measure(c);
}

static void test_crowd__sessions_with_many_ephemeral_nodes_expire_together(void)
{
    struct crowd *c = begin();

    fill_with_ephemerals(c);
    kill_leader(c);
    crowd_run(c, TTL_MS + 2000);
    CU_ASSERT_EQUAL(state_nodes_count(crowd_state(c)), 2);
    end(c, 1);
}

static void test_crowd__a_follower_catches_up_in_short_rounds(void)
{
    struct crowd *c = begin();
    struct crowd_member *follower = &c->members[(c->leader + 1) % CROWD_MEMBERS];

    fill_with_ephemerals(c);
    crowd_run(c, TTL_MS / 2);
    follower->stopped = true;
    crowd_run(c, TTL_MS);
    follower->stopped = false;
    crowd_run(c, 2000);
    CU_ASSERT_EQUAL(state_nodes_count(replica_state(follower->replica)), 2);
    end(c, 0);
}

static void test_crowd__many_lock_delays_outlast_a_leader_and_end(void)
{
    struct crowd *c = begin();
    struct state_delay delay;
    char path[PATH_BYTES];

    crowd_open(c, many(c), admin);
    for (uint32_t i = 0; i < many(c); i++) {
        create(c, i, numbered(path, "/l", i), false);
        acquire(c, i, path, COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE, 30000);
    }
    crowd_settle(c);
    crowd_measure(c);
    crowd_run(c, TTL_MS + 5000);
    CU_ASSERT_EQUAL(state_sessions_count(crowd_state(c)), 0);
    kill_leader(c);
    CU_ASSERT(state_delay_at(crowd_state(c), slice_of_string(path), &delay));
    crowd_run(c, 35000);
    CU_ASSERT_FALSE(state_delay_next(crowd_state(c), slice_of(NULL, 0), &delay));
    end(c, 1);
}

static void test_crowd__force_tells_many_holders(void)
{
    struct crowd *c = begin();
    uint32_t holders = many(c) / 4, told = 0;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;

    crowd_open(c, holders, admin);
    create(c, 0, "/shared", false);
    for (uint32_t i = 0; i < holders; i++)
        acquire(c, i, "/shared", COORD__V1__LOCK_MODE__LOCK_SHARED, 0);
    crowd_settle(c);
    crowd_measure(c);
    force.path = text("/shared");
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    send_write(c, 0, &write);
    crowd_settle(c);
    for (uint32_t i = 0; i < holders; i++)
        told += c->clients[i].events == 1;
    CU_ASSERT_EQUAL(told, holders);
    end(c, 0);
}

/* ---- watches ---- */

static struct crowd *begin_watching(void)
{
    struct crowd *c = begin();

    crowd_open(c, many(c), admin);
    for (uint32_t i = 0; i < many(c); i++)
        watch(c, i, "/w", 0);
    crowd_settle(c);
    crowd_measure(c);
    return c;
}

static void run_until_first_is_told(struct crowd *c)
{
    for (int ms = 0; ms < 5000 && c->clients[0].events == 0; ms++)
        crowd_run(c, 1);
}

static void test_crowd__a_revision_reaches_each_watcher_whole_and_before_its_answers(void)
{
    struct crowd *c = begin_watching();
    uint32_t last = many(c) - 1, told = 0;

    create(c, last, "/w/a/b", false); /* one revision with three events */
    crowd_run(c, 50);
    CU_ASSERT_EQUAL(c->clients[last].events, 0);
    get(c, last - 1, "/w/a/b", false);
    send_write(c, last - 2, &(Coord__V1__Write)COORD__V1__WRITE__INIT); /* refused at once */
    crowd_settle(c);
    for (uint32_t i = 0; i <= last; i++)
        told += c->clients[i].events == 3 && c->clients[i].answers == c->clients[i].seq;
    CU_ASSERT_EQUAL(told, many(c));
    crowd_run(c, 6000); /* progress marks */
    end(c, 0);
}

static void test_crowd__a_deposed_leader_sends_no_part_of_a_revision(void)
{
    struct crowd *c = begin_watching();
    uint32_t redirected = 0, parts = 0;

    create(c, 0, "/w/a/b/c/d/e/f/g/h/i/j/k/l/m/n/o/p/q/r/s/t/u/v/w/x/y/z/a/b/c/d/e/f/g/h/i/j/k/l/m",
           false);
    crowd_run(c, 10);
    c->members[c->leader].cut = true;
    crowd_run(c, 5000);
    for (uint32_t i = 0; i < many(c); i++) {
        redirected += c->clients[i].redirected;
        parts += c->clients[i].events != 0 && c->clients[i].events != 40;
    }
    CU_ASSERT_EQUAL(redirected, many(c));
    CU_ASSERT_EQUAL(parts, 0);
    end(c, 1);
}

static void test_crowd__a_changed_list_resyncs_every_watch(void)
{
    struct crowd *c = begin_watching();
    uint32_t told = 0;

    let_read(c, 0, "/", "anyone");
    run_until_first_is_told(c);
    CU_ASSERT_EQUAL(c->clients[many(c) - 1].events, 0);
    crowd_settle(c);
    for (uint32_t i = 0; i < many(c); i++)
        told += c->clients[i].resyncs == 1;
    CU_ASSERT_EQUAL(told, many(c));
    end(c, 0);
}

static uint64_t work_of_secret_writes(struct crowd *c, uint32_t first)
{
    char path[PATH_BYTES];

    crowd_measure(c);
    for (uint32_t i = first; i < first + 100; i++)
        create(c, 0, numbered(path, "/secret", i), false);
    crowd_settle(c);
    return c->leader_work;
}

static void test_crowd__denied_watches_cost_as_much_as_one(void)
{
    struct crowd *c = begin();
    uint64_t before, revision;

    crowd_open(c, 1, admin);
    let_read(c, 0, "/", "anyone");
    let_read(c, 0, "/secret", "payments");
    crowd_open(c, 10, "search");
    watch(c, 1, "/", 0);
    crowd_settle(c);
    revision = state_revision(crowd_state(c));
    before = work_of_secret_writes(c, 0);
    for (uint32_t i = 0; i < 10000 / c->scale; i++)
        watch(c, 1 + i % 10, "/", revision);
    crowd_settle(c);
    CU_ASSERT(work_of_secret_writes(c, 100) <= before);
    for (uint32_t i = 1; i <= 10; i++)
        CU_ASSERT(c->clients[i].events == 0 && c->clients[i].answers == c->clients[i].seq);
    end(c, 0);
}

/* ---- caches and reads ---- */

/* Every client keeps `each` names below /c; they are the same for all if `each` is 1. */
static void begin_caching(struct crowd *c, uint32_t clients, uint32_t each)
{
    char path[PATH_BYTES];

    crowd_open(c, clients + 1, admin);
    for (uint32_t i = 1; i <= clients; i++) {
        renew_cache(c, i); /* the first is logged */
        crowd_pace(c, i);
    }
    crowd_settle(c);
    for (uint32_t i = 1; i <= clients; i++) {
        renew_cache(c, i);
        for (uint32_t k = 0; k < each; k++)
            get(c, i, numbered(path, "/c", each == 1 ? 0 : i * each + k), true);
    }
    crowd_settle(c);
    CU_ASSERT(c->clients[1].cached && c->clients[clients].cached);
    crowd_measure(c);
}

static void expect_write_behind_invalidates(struct crowd *c, uint32_t clients, uint32_t each)
{
    uint32_t told = 0;

    crowd_run(c, 800);
    CU_ASSERT_EQUAL(c->clients[0].answers, 0);
    for (uint32_t i = 1; i <= clients; i++) {
        told += c->clients[i].invalidates == each;
        renew_cache(c, i);
    }
    CU_ASSERT_EQUAL(told, clients);
    crowd_settle(c);
    CU_ASSERT(c->clients[0].answers == 1 && c->clients[0].refusals == 0);
    end(c, 0);
}

static void test_crowd__a_write_invalidates_the_copies_of_all(void)
{
    struct crowd *c = begin();

    begin_caching(c, many(c) / 2, 1);
    create(c, 0, "/c/0", false);
    expect_write_behind_invalidates(c, many(c) / 2, 1);
}

static void test_crowd__a_changed_list_invalidates_a_large_subtree(void)
{
    struct crowd *c = begin();

    begin_caching(c, 16, 4096 / c->scale);
    let_read(c, 0, "/c", "anyone");
    expect_write_behind_invalidates(c, 16, 4096 / c->scale);
}

static void test_crowd__many_listings_at_once_are_all_answered(void)
{
    struct crowd *c = begin();
    uint32_t readers = 4, each = 40, answered = 0;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__ListSessions list = COORD__V1__LIST_SESSIONS__INIT;

    crowd_open(c, 1, admin);
    let_read(c, 0, "/", "anyone");
    crowd_open(c, readers, "search");
    crowd_open(c, many(c) / 2, admin); /* each listing passes over these */
    crowd_measure(c);
    list.after = c->clients[readers].session;
    read.op_case = COORD__V1__READ__OP_SESSIONS;
    read.sessions = &list;
    for (uint32_t i = 1; i <= readers; i++)
        send_reads(c, i, &read, each);
    crowd_settle(c);
    for (uint32_t i = 1; i <= readers; i++)
        answered += c->clients[i].answers - c->clients[i].refusals;
    CU_ASSERT_EQUAL(answered, readers * each);
    end(c, 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_crowd__dead_waiters_expire_beside_a_caching_client),
        TEST(test_crowd__sessions_with_many_ephemeral_nodes_expire_together),
        TEST(test_crowd__a_follower_catches_up_in_short_rounds),
        TEST(test_crowd__many_lock_delays_outlast_a_leader_and_end),
        TEST(test_crowd__force_tells_many_holders),
        TEST(test_crowd__a_revision_reaches_each_watcher_whole_and_before_its_answers),
        TEST(test_crowd__a_deposed_leader_sends_no_part_of_a_revision),
        TEST(test_crowd__a_changed_list_resyncs_every_watch),
        TEST(test_crowd__denied_watches_cost_as_much_as_one),
        TEST(test_crowd__a_write_invalidates_the_copies_of_all),
        TEST(test_crowd__a_changed_list_invalidates_a_large_subtree),
        TEST(test_crowd__many_listings_at_once_are_all_answered),
    };

    return run_suite("crowd", cases, sizeof cases / sizeof cases[0], argc, argv);
}
