/* test_zookeeper_limits.c - ZooKeeper's clients under the cell's quotas and access lists, and the
 * work that one of them can cause at the leader. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "coordd/replica/inner.h"
#include "coordd/replica/stats.h"
#include "coordd/service/zookeeper/inner.h"
#include "tests/unit/replica/relayed.h"

enum { EPHEMERAL = 1, SEQUENTIAL = 2, TIMEOUT_MS = 2000 };

static void set_quota(struct relayed *r, Coord__V1__QuotaLimit__Kind kind, uint64_t most)
{
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits[] = {&limit};

    quota.who = TEXT("anyone");
    quota.limits = limits;
    quota.n_limits = 1;
    limit.kind = kind;
    limit.limit = most;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_SET_QUOTA, &quota), ERR_OK);
}

static void set_list(struct relayed *r, const char *path, const char *who)
{
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries[] = {&entry};

    entry.who = TEXT(who);
    entry.right = COORD__V1__ACL_ENTRY__RIGHT__WRITE;
    list.path = TEXT(path);
    list.entries = entries;
    list.n_entries = 1;
    r->cell->principal = "member:1";
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_SET_ACL, &list), ERR_OK);
    r->cell->principal = NULL;
}

/* ---- quotas ---- */

static void test_zookeeper__reads_between_writes_get_no_watch_above_the_quota(void)
{
    struct relayed *r = relayed_new(1);

    set_quota(r, COORD__V1__QUOTA_LIMIT__KIND__WATCHES, 1);
    CREATE(r, 1, "/a", "", 0);
    EXISTS(r, 1, "/x", true);
    EXISTS(r, 1, "/y", true);
    GET(r, 1, "/a", true);
    LIST(r, 1, "/a", true);
    CREATE(r, 1, "/b", "", 0);
    HEARS(r, 1, "/a; -101; -1; -1; -1; /b");
    relayed_free(r);
}

static void test_zookeeper__above_the_quota_a_session_restores_only_the_watches_that_it_had(void)
{
    struct relayed *r = relayed_new(1);

    EXISTS(r, 1, "/x", true);
    EXISTS(r, 1, "/y", true);
    HEARS(r, 1, "-101; -101");
    set_quota(r, COORD__V1__QUOTA_LIMIT__KIND__WATCHES, 1);
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    relayed_ask(r, 2, ZK_OP_SET_WATCHES, "liissi", (uint64_t)0, 0, 2, "/x", "/y", 0);
    HEARS(r, 2, "timeout 60000; ok");
    relayed_ask(r, 2, ZK_OP_SET_WATCHES, "liisi", (uint64_t)0, 0, 1, "/z", 0);
    HEARS(r, 2, "closed");
    cell_crash(r->cell, 0); /* the next leader cannot know what it had */
    cell_start(r->cell, 0);
    relayed_dial(r, cell_leader(r->cell), "/zk");
    relayed_connect(r, 3, 1, TIMEOUT_MS);
    relayed_ask(r, 3, ZK_OP_SET_WATCHES, "liissi", (uint64_t)0, 0, 2, "/x", "/y", 0);
    HEARS(r, 3, "timeout 60000; ok");
    relayed_free(r);
}

static void test_zookeeper__connections_take_turns_at_their_principals_rate(void)
{
    struct relayed *r = relayed_new(1);

    relayed_connect(r, 2, 0, 60000);
    HEARS(r, 2, "timeout 60000");
    set_quota(r, COORD__V1__QUOTA_LIMIT__KIND__RATE, 10);
    for (int i = 0; i < 200; i++)
        EXISTS(r, 1, "/none", false);
    relayed_run(r, 1);
    EXISTS(r, 2, "/none", false);
    CREATE(r, 2, "/a", "", 0);
    relayed_run(r, 500);
    HEARS(r, 2, "-101; /a");
    relayed_free(r);
}

static void test_zookeeper__a_wait_for_the_rate_does_not_count_as_overload(void)
{
    struct relayed *r = relayed_new(1);
    struct replica_stats stats = {0};

    set_quota(r, COORD__V1__QUOTA_LIMIT__KIND__RATE, 1);
    for (int i = 0; i < 5; i++)
        EXISTS(r, 1, "/none", false);
    relayed_run(r, 100);
    stats_of_service(&r->cell->members[0].replica->service, &stats);
    CU_ASSERT(stats.refused_quota > 0);
    CU_ASSERT_EQUAL(stats.refused_overload, 0);
    relayed_free(r);
}

static void test_zookeeper__a_principal_above_its_rate_can_attach_its_sessions(void)
{
    struct relayed *r = relayed_new(1);

    set_quota(r, COORD__V1__QUOTA_LIMIT__KIND__RATE, 1);
    EXISTS(r, 1, "/none", false);
    HEARS(r, 1, "-101");
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    relayed_connect(r, 3, 0, TIMEOUT_MS);
    HEARS(r, 2, "timeout 60000");
    HEARS(r, 3, "");
    relayed_run(r, 1000);
    HEARS(r, 3, "timeout 2000");
    relayed_free(r);
}

/* ---- shares ---- */

/* The tests raise its totals, as if other principals held all but a few units. */
static struct zookeeper *totals(struct relayed *r)
{
    return r->cell->members[0].replica->service.zookeeper;
}

static void dial_as(struct relayed *r, const char *principal, int n)
{
    r->cell->principal = principal;
    relayed_dial(r, 0, "/zk");
    relayed_connect(r, n, 0, 60000);
    HEARS(r, n, "timeout 60000");
}

static void watch_four(struct relayed *r, int n)
{
    for (char path[] = "/a"; path[1] <= 'd'; path[1]++)
        EXISTS(r, n, path, true);
}

static void test_zookeeper__a_principal_leaves_watches_for_the_next(void)
{
    enum { PATH_BYTES = sizeof "/zk/a" - 1 };

    for (int by_bytes = 0; by_bytes <= 1; by_bytes++) {
        struct relayed *r = relayed_new(1);

        if (by_bytes)
            totals(r)->watches_bytes += ZK_WATCHES_BYTES_MAX - 4 * PATH_BYTES;
        else
            totals(r)->watches_count += ZK_WATCHES_MAX - 4;
        dial_as(r, "ann", 2);
        watch_four(r, 2);
        HEARS(r, 2, "-101; -101; -101; -1");
        dial_as(r, "ann", 3); /* another relay has no other share */
        EXISTS(r, 3, "/x", true);
        HEARS(r, 3, "-1");
        relayed_connect(r, 4, 2, 60000); /* the old connection's watches go */
        HEARS(r, 4, "timeout 60000");
        watch_four(r, 3);
        HEARS(r, 3, "-101; -101; -101; -1");
        dial_as(r, "bob", 5);
        EXISTS(r, 5, "/x", true);
        HEARS(r, 5, "-101");
        relayed_free(r);
    }
}

static void test_zookeeper__watches_are_restored_whoever_came_back_first(void)
{
    struct relayed *r = relayed_new(1);

    dial_as(r, "ann", 2);
    watch_four(r, 2);
    HEARS(r, 2, "-101; -101; -101; -101");
    relayed_connect(r, 3, 2, 60000);
    HEARS(r, 3, "timeout 60000");
    totals(r)->watches_count += ZK_WATCHES_MAX - 5;
    relayed_ask(r, 3, ZK_OP_SET_WATCHES, "liissssi", (uint64_t)0, 0, 4, "/a", "/b", "/c", "/d", 0);
    HEARS(r, 3, "ok");
    relayed_ask(r, 3, ZK_OP_SET_WATCHES, "liisi", (uint64_t)0, 0, 1, "/new", 0);
    HEARS(r, 3, "closed");
    relayed_free(r);
}

static void test_zookeeper__a_principal_leaves_connections_for_the_next(void)
{
    struct relayed *r = relayed_new(1);

    totals(r)->connections_count = ZK_CONNECTIONS_MAX - 4;
    for (int n = 2; n <= 4; n++)
        dial_as(r, "ann", n);
    relayed_connect(r, 5, 0, 60000);
    HEARS(r, 5, "closed");
    dial_as(r, "bob", 6);
    relayed_free(r);
}

/* ---- access lists ---- */

static int begun_at(struct relayed *r, const char *root)
{
    relayed_dial(r, 0, root);
    relayed_run(r, RELAYED_SOON_MS);
    return r->begun;
}

static void test_zookeeper__a_relay_without_a_right_does_not_learn_whether_a_tree_exists(void)
{
    struct relayed *r = relayed_new(1);

    set_list(r, "/", "user:other");
    CU_ASSERT_EQUAL(begun_at(r, "/zk"), ERR_PERMISSION);
    CU_ASSERT(r->cell->streams[r->stream].closed);
    CU_ASSERT_EQUAL(begun_at(r, "/none"), ERR_PERMISSION);
    set_list(r, "/zk/part", "anyone");
    CU_ASSERT_EQUAL(begun_at(r, "/zk"), ERR_OK);
    relayed_free(r);
}

static void test_zookeeper__a_sessions_own_ephemeral_nodes_are_hidden_by_a_list(void)
{
    struct relayed *r = relayed_new(1);

    CREATE(r, 1, "/hidden", "", EPHEMERAL);
    CREATE(r, 1, "/shown", "", EPHEMERAL);
    HEARS(r, 1, "/hidden; /shown");
    set_list(r, "/zk/hidden", "user:other");
    relayed_dial(r, 0, "/zk");
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    relayed_ask(r, 2, ZK_OP_GET_EPHEMERALS, "s", "/");
    HEARS(r, 2, "timeout 60000; [/shown]");
    relayed_free(r);
}

static void test_zookeeper__counts_and_listings_leave_out_what_a_list_hides(void)
{
    static const char *const paths[] = {"/d",      "/d/a",        "/d/a/hidden",   "/d/a-",
                                        "/d/a-/1", "/d/a-/shown", "/d/a-/shown/1", "/d/b",
                                        "/e"};
    struct relayed *r = relayed_new(1);

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        CREATE(r, 1, paths[i], "", 0);
    relayed_ask(r, 1, ZK_OP_COUNT_DESCENDANTS, "s", "/d");
    CU_ASSERT_PTR_NOT_NULL(strstr(relayed_heard(r, 1), "/e; 7"));
    set_list(r, "/zk/d", "anyone");
    set_list(r, "/zk/d/a/hidden", "user:other");
    set_list(r, "/zk/d/a-", "user:other");
    set_list(r, "/zk/d/a-/1", "user:other");
    set_list(r, "/zk/d/a-/shown", "anyone");
    set_list(r, "/zk/d/aa", "user:other");
    set_list(r, "/zk/d/b", "anyone");
    set_list(r, "/zk/e", "user:other");
    relayed_dial(r, 0, "/zk");
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    relayed_ask(r, 2, ZK_OP_COUNT_DESCENDANTS, "s", "/d");
    relayed_ask(r, 2, ZK_OP_COUNT_DESCENDANTS, "s", "/d/a");
    LIST(r, 2, "/d", false);
    LIST(r, 2, "/", false);
    HEARS(r, 2, "timeout 60000; 4; 0; [a,b]; [d,zookeeper]");
    relayed_free(r);
}

static void test_zookeeper__a_list_that_leaves_the_relay_its_view_disturbs_no_connection(void)
{
    struct relayed *r = relayed_new(1);

    EXISTS(r, 1, "/a", true);
    HEARS(r, 1, "-101");
    set_list(r, "/zk", "anyone");
    set_list(r, "/", "user:other");
    set_list(r, "/zk/a", "anyone");
    CU_ASSERT_FALSE_FATAL(r->cell->streams[r->stream].closed);
    CREATE(r, 1, "/a", "", 0);
    HEARS(r, 1, "!1 /a; /a");
    set_list(r, "/zk", "user:other");
    CU_ASSERT(r->cell->streams[r->stream].closed);
    relayed_free(r);
}

static void test_zookeeper__a_session_has_its_whole_timeout_after_a_hand_over(void)
{
    struct relayed *r = relayed_new(3);
    int before = cell_leader(r->cell);

    relayed_connect(r, 2, 0, TIMEOUT_MS);
    relayed_connect(r, 3, 0, 5000);
    relayed_run(r, TIMEOUT_MS / 2);
    service_begin_hand_over(&r->cell->members[before].replica->service, 0, 0);
    relayed_run(r, 3900);
    CU_ASSERT_NOT_EQUAL(cell_leader(r->cell), before);
    CU_ASSERT_EQUAL(zk_counts(relayed_state(r)).sessions, 3);
    relayed_run(r, 1000);
    CU_ASSERT_EQUAL(zk_counts(relayed_state(r)).sessions, 2);
    relayed_free(r);
}

/* ---- work ---- */

/* The reads look small when they come. By the time that they are served, their directory has
 * grown to 4 MB. */
static void test_zookeeper__reads_between_writes_that_grow_do_not_hold_up_the_leader(void)
{
    enum { MULTIS = 7, CREATES = 2250, NAME_BYTES = 240, READS = 10, REPLY_WORK = 80 * 1000 };
    struct relayed *r = relayed_new(1);
    struct buffer parts = BUFFER_INIT;
    char path[NAME_BYTES + sizeof "/d/"] = "/d/";

    memset(path + strlen(path), 'n', NAME_BYTES);
    for (int i = 0; i < CREATES; i++)
        frames_put(&parts, "hssoi", ZK_OP_CREATE, path, "", SEQUENTIAL);
    for (int n = 2; n <= 6; n++)
        relayed_connect(r, n, 0, 60000);
    CREATE(r, 1, "/d", "", 0);
    HEARS(r, 1, "/d");
    r->cell->members[0].disk_stuck = true;
    for (int i = 0; i < MULTIS; i++)
        relayed_ask(r, 1 + i % 2, ZK_OP_MULTI, "re", buffer_slice(&parts));
    relayed_run(r, RELAYED_SOON_MS);
    for (int n = 3; n <= 5; n++) {
        SET(r, n, "/d", "");
        for (int i = 0; i < READS; i++)
            LIST(r, n, "/d", false);
        SET(r, n, "/d", "");
    }
    SET(r, 6, "/", "");
    EXISTS(r, 6, "/none", false);
    SET(r, 6, "/", "");
    relayed_run(r, RELAYED_SOON_MS);
    r->cell->members[0].disk_stuck = false;
    relayed_note_work(r);
    relayed_run(r, 500);
    CU_ASSERT_EQUAL(zk_counts(relayed_state(r)).nodes, 5 + MULTIS * CREATES);
    CU_ASSERT(r->most_work > REPLY_WORK && r->most_work < 12 * REPLY_WORK);
    HEARS(r, 6, "timeout 60000; v1 c0 a0; -101; v2 c0 a0");
    buffer_release(&parts);
    relayed_free(r);
}

static uint64_t entries_of_sets(struct relayed *r, const char *path, int count)
{
    struct replica_view before, after;

    cell_view(r->cell, 0, &before);
    for (int i = 0; i < count; i++)
        SET(r, 1, path, "");
    CU_ASSERT_PTR_NULL(strstr(relayed_heard(r, 1), "closed"));
    cell_view(r->cell, 0, &after);
    return after.last_slot - before.last_slot;
}

/* Every member compares each identity with each entry of an ACL, and an entry takes one step. */
static void test_zookeeper__an_entry_holds_few_writes_with_many_identities(void)
{
    enum { IDENTITIES = 63, SETS = 600 };
    struct relayed *r = relayed_new(1);

    CU_ASSERT(entries_of_sets(r, "/", SETS) <= 2);
    for (int i = 0; i < IDENTITIES; i++) {
        char id[16];

        (void)snprintf(id, sizeof id, "%d:h", i);
        relayed_auth(r, 1, "digest", id);
    }
    for (int i = 0; i < 4; i++) /* the first entries of a term are small anyway */
        (void)entries_of_sets(r, "/", SETS);
    CU_ASSERT(entries_of_sets(r, "/", SETS) >= 10);
    relayed_free(r);
}

/* Makes a directory of so many levels below /zk, and returns its path. Each level has 16 bytes. */
static const char *deep_directory(struct relayed *r, int levels)
{
    static char path[ZK_PATH_BYTES];

    for (int i = 0; i < levels; i++) {
        (void)snprintf(path + 16 * i, 17, "/%015d", 0);
        CREATE(r, 1, path, "", 0);
    }
    (void)relayed_heard(r, 1);
    return path;
}

/* The reply to a multi of so many equal parts, which it frees. */
static const char *repeated(struct relayed *r, int opcode, struct buffer *part, int count)
{
    struct buffer parts = BUFFER_INIT;

    for (int i = 0; i < count; i++)
        buffer_put(&parts, part->data, part->length);
    relayed_ask(r, 1, opcode, "re", buffer_slice(&parts));
    buffer_release(&parts);
    buffer_release(part);
    return relayed_heard(r, 1);
}

static bool takes_checks(struct relayed *r, const char *path, int count)
{
    struct buffer part = BUFFER_INIT;

    frames_put(&part, "hsi", ZK_OP_CHECK, path, -1);
    const char *reply = repeated(r, ZK_OP_MULTI, &part, count);
    bool passed = strncmp(reply, "{ok, ok", 7) == 0;

    CU_ASSERT(passed || strncmp(reply, "{-1, -2, -2", 11) == 0);
    return passed;
}

static void test_zookeeper__a_multi_above_1000_parts_is_limited_by_the_weight_of_its_paths(void)
{
    enum { WEIGHT = 64 + 2 * 16 + sizeof "/zk/zookeeper" - 1, FITTING = (1 << 20) / WEIGHT };
    struct relayed *r = relayed_new(1);
    const char *deep = deep_directory(r, 60);

    CU_ASSERT(takes_checks(r, "/zookeeper", FITTING));
    CU_ASSERT_FALSE(takes_checks(r, "/zookeeper", FITTING + 1));
    CU_ASSERT(takes_checks(r, deep, 1000));
    CU_ASSERT_FALSE(takes_checks(r, deep, 1001));
    relayed_free(r);
}

static void
test_zookeeper__a_sessions_ephemeral_nodes_are_limited_by_the_weight_of_their_paths(void)
{
    enum { WEIGHT = 64 + 62 * 16 + 3 + 60 * 16 + 11, FITTING = (4 << 20) / WEIGHT, PARTS = 500 };
    struct relayed *r = relayed_new(1);
    struct buffer part = BUFFER_INIT;
    char prefix[ZK_PATH_BYTES], first[ZK_PATH_BYTES + 10];

    (void)snprintf(prefix, sizeof prefix, "%.1000s/", deep_directory(r, 60));
    (void)snprintf(first, sizeof first, "%s%010d", prefix, 0);
    for (int left = FITTING; left > 0; left -= PARTS) {
        frames_put(&part, "hssoi", ZK_OP_CREATE, prefix, "", EPHEMERAL | SEQUENTIAL);
        (void)repeated(r, ZK_OP_MULTI, &part, left < PARTS ? left : PARTS);
    }
    CU_ASSERT_EQUAL(zk_counts(relayed_state(r)).ephemerals, FITTING);
    CREATE(r, 1, prefix, "", EPHEMERAL | SEQUENTIAL);
    DELETE(r, 1, first);
    CREATE(r, 1, prefix, "", EPHEMERAL | SEQUENTIAL);
    HEARS(r, 1, "-1; ok; #971");
    relayed_free(r);
}

static void test_zookeeper__an_entry_holds_few_writes_with_deep_paths(void)
{
    enum { SETS = 400 };
    struct relayed *r = relayed_new(1);
    const char *deep = deep_directory(r, 60);

    for (int i = 0; i < 4; i++) /* the first entries of a term are small anyway */
        (void)entries_of_sets(r, deep, SETS);
    CU_ASSERT(entries_of_sets(r, deep, SETS) >= 8);
    relayed_free(r);
}

static void test_zookeeper__a_multi_read_ends_after_a_few_turns(void)
{
    struct relayed *r = relayed_new(1);
    struct buffer part = BUFFER_INIT;

    frames_put(&part, "hssoi", ZK_OP_CREATE, "/", "", SEQUENTIAL);
    (void)repeated(r, ZK_OP_MULTI, &part, 100);
    frames_put(&part, "hsb", ZK_OP_GET_CHILDREN, "/", false);
    relayed_note_work(r);
    CU_ASSERT(relayed_same(repeated(r, ZK_OP_MULTI_READ, &part, 2800), "-1"));
    CU_ASSERT(r->most_work < 7 * WORK_TURN);
    relayed_free(r);
}

static void test_zookeeper__a_long_listing_takes_many_turns_and_leaves_out_hidden_children(void)
{
    enum { MULTIS = 25, PARTS = 8000 };
    struct relayed *r = relayed_new(1);
    struct buffer part = BUFFER_INIT;

    for (int i = 0; i < MULTIS; i++) {
        frames_put(&part, "hssoi", ZK_OP_CREATE, "/", "", SEQUENTIAL);
        (void)repeated(r, ZK_OP_MULTI, &part, PARTS);
    }
    set_list(r, "/zk/0000150001", "user:other");
    relayed_dial(r, 0, "/zk");
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    relayed_run(r, 1000);
    relayed_note_work(r);
    LIST(r, 2, "/", false);
    relayed_run(r, 1000);
    const char *heard = relayed_heard(r, 2);
    CU_ASSERT(strstr(heard, ",0000150000,0000150002,") && strstr(heard, "199999,zookeeper]"));
    CU_ASSERT(r->most_work < 3 * WORK_TURN);
    CU_ASSERT(totals(r)->long_bytes == 0 && totals(r)->listings.count == 0);
    relayed_free(r);
}

static void watch_tree(struct relayed *r, bool value)
{
    struct cell_session s = cell_session(r->cell, 0, 1);
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *requests[] = {&q};
    Coord__V1__Watch watch = COORD__V1__WATCH__INIT;

    watch.id = q.seq = 1;
    watch.path = TEXT("/zk");
    watch.content = watch.subtree = true;
    watch.value = value;
    q.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    q.watch = &watch;
    m.requests = requests;
    m.n_requests = 1;
    cell_send(r->cell, s.stream, &m.base);
}

/* Processor time, so that other load on the machine does not count. */
static clock_t cost_of_watched_multi(bool value)
{
    enum { NODES = 5000 };
    struct relayed *r = relayed_new(1);
    struct buffer creates = BUFFER_INIT, sets = BUFFER_INIT;
    clock_t start;

    for (int i = 0; i < NODES; i++) {
        char path[16];

        (void)snprintf(path, sizeof path, "/%05d", i);
        frames_put(&creates, "hssoi", ZK_OP_CREATE, path, "", 0);
        frames_put(&sets, "hssi", ZK_OP_SET_DATA, path, "x", -1);
    }
    relayed_ask(r, 1, ZK_OP_MULTI, "re", buffer_slice(&creates));
    (void)relayed_heard(r, 1);
    watch_tree(r, value);
    start = clock();
    relayed_ask(r, 1, ZK_OP_MULTI, "re", buffer_slice(&sets));
    CU_ASSERT_PTR_NOT_NULL(strstr(relayed_heard(r, 1), "v1 c0 a0}"));
    start = clock() - start;
    buffer_release(&creates);
    buffer_release(&sets);
    relayed_free(r);
    return start;
}

static void test_zookeeper__native_watches_with_values_add_little_to_a_large_multi(void)
{
    bool cheap = false;

    for (int tries = 0; tries < 3 && !cheap; tries++) {
        clock_t with = cost_of_watched_multi(true), without = cost_of_watched_multi(false);

        printf("%ld us with values, %ld us without; ", (long)with, (long)without);
        cheap = with < 4 * without;
    }
    CU_ASSERT(cheap);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_zookeeper__reads_between_writes_get_no_watch_above_the_quota),
        TEST(test_zookeeper__above_the_quota_a_session_restores_only_the_watches_that_it_had),
        TEST(test_zookeeper__connections_take_turns_at_their_principals_rate),
        TEST(test_zookeeper__a_wait_for_the_rate_does_not_count_as_overload),
        TEST(test_zookeeper__a_principal_above_its_rate_can_attach_its_sessions),
        TEST(test_zookeeper__a_relay_without_a_right_does_not_learn_whether_a_tree_exists),
        TEST(test_zookeeper__a_sessions_own_ephemeral_nodes_are_hidden_by_a_list),
        TEST(test_zookeeper__reads_between_writes_that_grow_do_not_hold_up_the_leader),
        TEST(test_zookeeper__an_entry_holds_few_writes_with_many_identities),
        TEST(test_zookeeper__native_watches_with_values_add_little_to_a_large_multi),
        TEST(test_zookeeper__a_multi_above_1000_parts_is_limited_by_the_weight_of_its_paths),
        TEST(test_zookeeper__a_sessions_ephemeral_nodes_are_limited_by_the_weight_of_their_paths),
        TEST(test_zookeeper__an_entry_holds_few_writes_with_deep_paths),
        TEST(test_zookeeper__a_multi_read_ends_after_a_few_turns),
        TEST(test_zookeeper__counts_and_listings_leave_out_what_a_list_hides),
        TEST(test_zookeeper__a_principal_leaves_watches_for_the_next),
        TEST(test_zookeeper__watches_are_restored_whoever_came_back_first),
        TEST(test_zookeeper__a_principal_leaves_connections_for_the_next),
        TEST(test_zookeeper__a_list_that_leaves_the_relay_its_view_disturbs_no_connection),
        TEST(test_zookeeper__a_session_has_its_whole_timeout_after_a_hand_over),
        TEST(test_zookeeper__a_long_listing_takes_many_turns_and_leaves_out_hidden_children),
    };
    return run_suite("zookeeper limits", cases, sizeof cases / sizeof cases[0], argc, argv);
}
