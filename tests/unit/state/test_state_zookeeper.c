/* test_state_zookeeper.c - ZooKeeper trees in the state: their commands, records and undo.
 * tests/unit/replica/test_zookeeper_*.c has what clients see. */
#include <string.h>

#include "coordd/state/epoch.h"
#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/prng.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

#define TEXT(s) ((char *)(uintptr_t)(s))

typedef Coord__V1__ZooKeeperPart part_message;

static Coord__V1__ZooKeeperAcl open_entry = COORD__V1__ZOO_KEEPER_ACL__INIT;
static Coord__V1__ZooKeeperAcl own_entry = COORD__V1__ZOO_KEEPER_ACL__INIT;
static Coord__V1__ZooKeeperAcl *entries[] = {&open_entry, &own_entry};

static int run(struct lab *l, Coord__V1__Command__OpCase op, void *arguments)
{
    Coord__V1__Command c = COORD__V1__COMMAND__INIT;
    c.op_case = op;
    c.create = arguments;
    return lab_run(l, &c);
}

static int init(struct lab *l, const char *path, bool importing)
{
    Coord__V1__ZooKeeperInit m = COORD__V1__ZOO_KEEPER_INIT__INIT;
    m.path = TEXT(path);
    m.importing = importing;
    return run(l, COORD__V1__COMMAND__OP_ZOOKEEPER_INIT, &m);
}

/* With the tree /zk, and the ZooKeeper session 1. */
static void begin(struct lab *l)
{
    Coord__V1__OpenSession open = COORD__V1__OPEN_SESSION__INIT;
    uint8_t secret[STATE_SECRET_BYTES] = {0xff, 0xff, 0xff};
    open_entry.perms = own_entry.perms = ZK_ALL;
    open_entry.scheme = TEXT("world");
    open_entry.id = TEXT("anyone");
    own_entry.scheme = TEXT("digest");
    own_entry.id = TEXT("ann:hash");
    lab_init(l);
    open.nonce = open.secret = (ProtobufCBinaryData){sizeof secret, secret};
    open.ttl_ms = LIMIT_SESSION_TTL_MIN_MS;
    open.zookeeper = true;
    CU_ASSERT_EQUAL_FATAL(run(l, COORD__V1__COMMAND__OP_OPEN_SESSION, &open), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(init(l, "/zk", false), ERR_OK);
}

static part_message part_of(Coord__V1__ZooKeeperPart__Kind kind, const char *path)
{
    part_message part = COORD__V1__ZOO_KEEPER_PART__INIT;
    part.kind = kind;
    part.path = TEXT(path);
    part.version = -1;
    part.acl = entries;
    part.n_acl = 1;
    return part;
}

static const struct zk_result *write_as(struct lab *l, uint64_t number, uint64_t ballot,
                                        part_message *parts, size_t count)
{
    Coord__V1__ZooKeeperWrite m = COORD__V1__ZOO_KEEPER_WRITE__INIT;
    part_message *list[4];
    for (size_t i = 0; i < count; i++)
        list[i] = &parts[i];
    m.session = 1;
    m.number = number;
    m.ballot = ballot;
    m.root = TEXT("/zk");
    m.parts = list;
    m.n_parts = count;
    CU_ASSERT_EQUAL(run(l, COORD__V1__COMMAND__OP_ZOOKEEPER_WRITE, &m), LAB_WAITS);
    CU_ASSERT_EQUAL(l->out.zookeeper.results->number, number);
    return l->out.zookeeper.results;
}

static enum zk_error write_parts(struct lab *l, part_message *parts, size_t count)
{
    return write_as(l, state_session_last_seq(l->state, 1) + 1, 0, parts, count)->error;
}

static const struct znode *at(const struct lab *l, const char *path)
{
    return zk_find(l->state, slice_of_string(path));
}

static void test_zookeeper__init_makes_a_tree_only_at_a_missing_path_outside_of_trees(void)
{
    struct lab l;
    char events[256];
    begin(&l);
    CU_ASSERT_EQUAL(init(&l, "/zk", false), ERR_NODE_EXISTS);
    CU_ASSERT_EQUAL(init(&l, "/", false), ERR_NODE_EXISTS);
    CU_ASSERT_EQUAL(init(&l, "/zk/inner/most", false), ERR_INVALID);
    CU_ASSERT_EQUAL(init(&l, "/apps/one", false), ERR_OK);
    CU_ASSERT_EQUAL(l.out.events_count, 5);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_events(&l, events, sizeof events), "/one/zookeeper/quota"));
    CU_ASSERT_PTR_NULL(at(&l, "/apps"));
    CU_ASSERT_EQUAL(zk_tree_at(l.state, slice_of_string("/apps/one")), ZK_TREE_SERVES);
    lab_release(&l);
}

static void test_zookeeper__the_stat_of_an_event_says_whether_its_node_is_in_a_tree(void)
{
    struct lab l;
    size_t counts[2] = {0};
    begin(&l);
    CU_ASSERT_EQUAL(init(&l, "/apps/one", false), ERR_OK);
    for (size_t i = 0; i < l.out.events_count; i++) {
        struct slice packed = l.out.events[i].stat;
        Coord__V1__Stat *stat = coord__v1__stat__unpack(NULL, packed.length, packed.data);
        CU_ASSERT_EQUAL(stat->zookeeper == NULL, strcmp(stat->path, "/apps") == 0);
        counts[stat->zookeeper != NULL]++;
        coord__v1__stat__free_unpacked(stat, NULL);
    }
    CU_ASSERT_TRUE(counts[false] == 1 && counts[true] == 4);
    lab_release(&l);
}

static void test_zookeeper__no_write_applies_behind_a_gap_or_in_another_term(void)
{
    part_message a = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/a");
    struct lab l;
    begin(&l);
    CU_ASSERT(write_as(&l, 2, 0, &a, 1)->is_void);
    state_apply_leader_start(l.state, 7);
    CU_ASSERT(write_as(&l, 1, 0, &a, 1)->is_void);
    CU_ASSERT_PTR_NULL(at(&l, "/zk/a"));
    CU_ASSERT_FALSE(write_as(&l, 1, 7, &a, 1)->is_void);
    CU_ASSERT(write_as(&l, 1, 7, &a, 1)->is_void);
    CU_ASSERT_PTR_NOT_NULL(at(&l, "/zk/a"));
    lab_release(&l);
}

static void test_zookeeper__native_clients_cannot_lock_a_node_or_use_a_session(void)
{
    struct lab l;
    begin(&l);
    CU_ASSERT_EQUAL(lab_acquire(&l, lab_open(&l, 2), 1, "/zk/zookeeper"), ERR_UNSUPPORTED);
    CU_ASSERT_EQUAL(lab_create(&l, 1, "/outside", ""), ERR_EXPIRED);
    lab_release(&l);
}

static void test_zookeeper__a_native_stat_has_the_versions_and_masks_digests(void)
{
    part_message a = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/a");
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__GetStat get = COORD__V1__GET_STAT__INIT;
    struct lab l;
    begin(&l);
    a.n_acl = 2;
    CU_ASSERT_EQUAL(write_parts(&l, &a, 1), ZK_OK);
    CU_ASSERT_EQUAL(lab_put(&l, 0, "/zk/a", "x"), ERR_OK);
    get.path = TEXT("/zk/a");
    read.op_case = COORD__V1__READ__OP_STAT;
    read.stat = &get;
    Coord__V1__Answer *answer = lab_read(&l, &read);
    CU_ASSERT_EQUAL(answer->stat->zookeeper->version, 1);
    CU_ASSERT_STRING_EQUAL(answer->stat->zookeeper->acl[1]->id, "ann:x");
    coord__v1__answer__free_unpacked(answer, NULL);
    lab_release(&l);
}

static void test_zookeeper__a_reap_is_judged_again_when_it_is_applied(void)
{
    part_message node = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/t");
    Coord__V1__ZooKeeperReap reap = COORD__V1__ZOO_KEEPER_REAP__INIT;
    struct lab l;
    begin(&l);
    node.ttl_ms = 100;
    reap.path = TEXT("/zk/t");
    CU_ASSERT_EQUAL(write_parts(&l, &node, 1), ZK_OK);
    l.time_ms += 200;
    CU_ASSERT_EQUAL(lab_put(&l, 0, "/zk/t", "again"), ERR_OK);
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_REAP, &reap), ERR_BAD_GENERATION);
    l.time_ms += 200;
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_REAP, &reap), ERR_OK);
    CU_ASSERT_PTR_NULL(at(&l, "/zk/t"));
    lab_release(&l);
}

static void test_zookeeper__an_import_keeps_the_counters_and_rises_above_the_source(void)
{
    static const char *const paths[] = {"/", "/a", "/a/b", "/no/parent"};
    const uint64_t source_zxid = UINT64_C(5) << 32;
    Coord__V1__ZooKeeperImport m = COORD__V1__ZOO_KEEPER_IMPORT__INIT;
    Coord__V1__ZooKeeperNode nodes[4], *list[4];
    struct lab l;
    begin(&l);
    for (int i = 0; i < 4; i++) {
        coord__v1__zoo_keeper_node__init(list[i] = &nodes[i]);
        nodes[i].path = TEXT(paths[i]);
        nodes[i].acl = entries;
        nodes[i].n_acl = 2;
        nodes[i].version = -2;
        nodes[i].creations = 9;
        nodes[i].mtime_ms = 77;
    }
    m.root = TEXT("/in");
    m.above_zxid = source_zxid;
    m.nodes = list;
    m.n_nodes = 4;
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &m), ERR_NO_NODE);
    CU_ASSERT_EQUAL(init(&l, "/in", true), ERR_OK);
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &m), ERR_NO_NODE);
    CU_ASSERT_STRING_EQUAL(l.answer->message, "/no/parent: has no permanent parent");
    CU_ASSERT(state_revision(l.state) < source_zxid && at(&l, "/in/a") == NULL);
    CU_ASSERT_EQUAL(zk_stat_of(at(&l, "/in")).version, 0);
    m.n_nodes = 3;
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &m), ERR_OK);
    m.done = true;
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &m), ERR_OK);
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &m), ERR_INVALID);
    struct zk_stat a = zk_stat_of(at(&l, "/in/a"));
    CU_ASSERT(a.czxid > source_zxid && zk_stat_of(at(&l, "/in/a/b")).czxid > a.czxid);
    CU_ASSERT(a.version == -2 && a.cversion == 17 && a.mtime_ms == 77);
    CU_ASSERT_EQUAL(lab_put(&l, 0, "/in/a", ""), ERR_OK);
    CU_ASSERT_EQUAL(zk_stat_of(at(&l, "/in/a")).version, 0); /* -1 would match any */
    lab_release(&l);
}

static void make_admin(struct lab *l, const char *path, const char *who)
{
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *all[] = {&entry};
    entry.who = TEXT(who);
    entry.right = COORD__V1__ACL_ENTRY__RIGHT__ADMIN;
    list.path = TEXT(path);
    list.entries = all;
    list.n_entries = 1;
    l->principal = "member:1";
    CU_ASSERT_EQUAL(run(l, COORD__V1__COMMAND__OP_SET_ACL, &list), ERR_OK);
}

static int import_above(struct lab *l, const char *principal, uint64_t zxid)
{
    Coord__V1__ZooKeeperImport m = COORD__V1__ZOO_KEEPER_IMPORT__INIT;
    m.root = TEXT("/team/in");
    m.above_zxid = zxid;
    l->principal = principal;
    return run(l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &m);
}

static void test_zookeeper__only_an_admin_of_the_cell_raises_its_revision_by_an_import(void)
{
    const uint64_t bound = UINT64_C(1) << 50;
    struct lab l;
    begin(&l);
    CU_ASSERT_EQUAL(init(&l, "/team/in", true), ERR_OK);
    make_admin(&l, "/team", "team");
    CU_ASSERT_EQUAL(import_above(&l, "team", 1000), ERR_PERMISSION); /* no list covers the root */
    make_admin(&l, "/", "carol");
    uint64_t before = state_revision(l.state);
    CU_ASSERT_EQUAL(import_above(&l, "team", before), ERR_PERMISSION);
    CU_ASSERT_EQUAL(import_above(&l, "team", before - 1), ERR_OK);
    CU_ASSERT_EQUAL(import_above(&l, "carol", bound), ERR_INVALID);
    CU_ASSERT_EQUAL(state_revision(l.state), before);
    CU_ASSERT_EQUAL(import_above(&l, "carol", bound - 1), ERR_OK);
    CU_ASSERT_EQUAL(state_revision(l.state), bound);
    lab_release(&l);
}

static void limit_bytes(struct lab *l, const char *path, uint64_t most)
{
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits[] = {&limit};
    quota.path = TEXT(path);
    quota.limits = limits;
    quota.n_limits = 1;
    limit.kind = COORD__V1__QUOTA_LIMIT__KIND__BYTES;
    limit.limit = most;
    CU_ASSERT_EQUAL(run(l, COORD__V1__COMMAND__OP_SET_QUOTA, &quota), ERR_OK);
}

/* Both entries together then count for 44 bytes. */
static void lengthen_own_entry(void)
{
    own_entry.id = TEXT("a-user-with-a-name-that-is-long-enough:0123456789012345678901234567");
}

static void test_zookeeper__a_long_acl_counts_for_the_quota_of_bytes_at_each_node(void)
{
    part_message a = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/a");
    part_message b = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/b");
    part_message set = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__SET_ACL, "/b");
    Coord__V1__ZooKeeperImport import = COORD__V1__ZOO_KEEPER_IMPORT__INIT;
    Coord__V1__ZooKeeperNode node = COORD__V1__ZOO_KEEPER_NODE__INIT, *nodes[] = {&node};
    struct lab l;
    begin(&l);
    lengthen_own_entry();
    limit_bytes(&l, "/", 2 * 44);
    a.n_acl = b.n_acl = set.n_acl = 2;
    CU_ASSERT_EQUAL(write_parts(&l, &a, 1), ZK_OK);
    CU_ASSERT_EQUAL(lab_create_parents(&l, 0, "/zk/a/inherits/too"), ERR_QUOTA);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/zk/a/inherits", ""), ERR_OK);
    CU_ASSERT_EQUAL(write_parts(&l, &b, 1), ZK_SYSTEM_ERROR);
    b.n_acl = 1;
    CU_ASSERT_EQUAL(write_parts(&l, &b, 1), ZK_OK);
    CU_ASSERT_EQUAL(write_parts(&l, &set, 1), ZK_SYSTEM_ERROR);
    node.path = TEXT("/");
    node.acl = entries;
    node.n_acl = 2;
    import.root = TEXT("/in");
    import.nodes = nodes;
    import.n_nodes = 1;
    CU_ASSERT_EQUAL(init(&l, "/in", true), ERR_OK);
    CU_ASSERT_EQUAL(run(&l, COORD__V1__COMMAND__OP_ZOOKEEPER_IMPORT, &import), ERR_QUOTA);
    CU_ASSERT_EQUAL(lab_delete(&l, 0, "/zk/a/inherits"), ERR_OK);
    CU_ASSERT_EQUAL(write_parts(&l, &set, 1), ZK_OK);
    CU_ASSERT_EQUAL(write_parts(&l, &set, 1), ZK_OK);
    lab_release(&l);
}

static void test_zookeeper__the_acls_of_new_parents_do_not_count_for_a_quota_below_them(void)
{
    part_message a = part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/a");
    struct lab l;
    begin(&l);
    lengthen_own_entry();
    a.n_acl = 2;
    CU_ASSERT_EQUAL(write_parts(&l, &a, 1), ZK_OK);
    limit_bytes(&l, "/zk/a/b/c", 44);
    CU_ASSERT_EQUAL(lab_create_parents(&l, 0, "/zk/a/b/c/d"), ERR_QUOTA);
    CU_ASSERT_EQUAL(lab_create_parents(&l, 0, "/zk/a/b/c"), ERR_OK);
    lab_release(&l);
}

static part_message draw_part(struct prng *p)
{
    static const char *const paths[] = {"/a", "/a/b", "/a/b/c", "/d", "/d/"};
    static uint8_t data[] = "data";
    uint64_t which = prng_below(p, 5);
    part_message part = part_of(
        (Coord__V1__ZooKeeperPart__Kind)prng_below(p, COORD__V1__ZOO_KEEPER_PART__KIND__FAIL),
        paths[which]);
    uint64_t mode = prng_below(p, 8);
    part.n_acl = 1 + prng_below(p, 2);
    part.data = (ProtobufCBinaryData){prng_below(p, sizeof data), data};
    part.null_data = prng_chance(p, 1, 4);
    part.ephemeral = mode == 0;
    part.container = mode == 1;
    part.ttl_ms = mode == 2;
    part.sequential = prng_chance(p, 1, 20);
    return part;
}

static void keep_nodes(void *bytes, struct slice key, struct slice value)
{
    enum { META = 1, SESSION = 2 };
    if (key.data[0] == META || key.data[0] == SESSION)
        return;
    buffer_put_slice(bytes, key);
    buffer_put_slice(bytes, value);
}

static void test_zookeeper__random_writes_survive_their_records_and_failed_ones_leave_nothing(void)
{
    struct buffer before = BUFFER_INIT, after = BUFFER_INIT;
    int failed_late = 0, succeeded = 0;
    struct prng p;
    struct lab l;
    begin(&l);
    lengthen_own_entry();
    limit_bytes(&l, "/zk", 1 << 20); /* the invariants count its usage anew */
    prng_init(&p, 33);
    for (int i = 0; i < 1500; i++) {
        part_message parts[4];
        size_t count = 1 + prng_below(&p, 4);
        for (size_t k = 0; k < count; k++)
            parts[k] = draw_part(&p);
        buffer_clear(&before);
        buffer_clear(&after);
        state_records(l.state, keep_nodes, &before);
        bool failed = write_parts(&l, parts, count) != ZK_OK;
        state_records(l.state, keep_nodes, &after);
        CU_ASSERT(!failed || slice_equal(buffer_slice(&before), buffer_slice(&after)));
        failed_late += failed && l.out.zookeeper.results->failed > 0;
        succeeded += !failed;
        if (i % 10 == 0) {
            struct state *loaded = lab_reload(l.state);
            CU_ASSERT(lab_same_hash(loaded, l.state));
            CU_ASSERT_EQUAL(state_bytes(loaded), state_bytes(l.state));
            state_free(l.state);
            l.state = loaded;
        }
    }
    CU_ASSERT(failed_late > 100 && succeeded > 100);
    buffer_release(&before);
    buffer_release(&after);
    lab_release(&l);
}

static void test_zookeeper__a_restore_keeps_the_tree_and_ends_its_sessions(void)
{
    part_message parts[] = {part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/stays"),
                            part_of(COORD__V1__ZOO_KEEPER_PART__KIND__CREATE, "/stays/goes"),
                            part_of(COORD__V1__ZOO_KEEPER_PART__KIND__SET, "/stays")};
    struct lab l;
    begin(&l);
    parts[1].ephemeral = true;
    CU_ASSERT_EQUAL(write_parts(&l, parts, 3), ZK_OK);
    (void)state_begin_epoch(l.state, &(struct epoch_terms){.epoch = 9, .cell = lab_cell});
    CU_ASSERT_PTR_NULL(state_check(l.state));
    CU_ASSERT_EQUAL(zk_counts(l.state).sessions + zk_counts(l.state).ephemerals, 0);
    CU_ASSERT_EQUAL(zk_stat_of(at(&l, "/zk/stays")).version, 1);
    CU_ASSERT_EQUAL(zk_stat_of(at(&l, "/zk/stays")).cversion, 2);
    lab_release(&l);
}

static void test_zookeeper__a_tree_is_not_taken_for_a_permit(void)
{
    struct lab l;
    begin(&l);
    CU_ASSERT_EQUAL(lab_create(&l, 0, "/s", ""), ERR_OK);
    CU_ASSERT_EQUAL(init(&l, "/s/permit-1-of-1", false), ERR_OK);
    CU_ASSERT_EQUAL(lab_permit(&l, lab_open(&l, 2), 1, "/s", 1, true), ERR_INVALID);
    lab_release(&l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_zookeeper__init_makes_a_tree_only_at_a_missing_path_outside_of_trees),
        TEST(test_zookeeper__the_stat_of_an_event_says_whether_its_node_is_in_a_tree),
        TEST(test_zookeeper__no_write_applies_behind_a_gap_or_in_another_term),
        TEST(test_zookeeper__native_clients_cannot_lock_a_node_or_use_a_session),
        TEST(test_zookeeper__a_native_stat_has_the_versions_and_masks_digests),
        TEST(test_zookeeper__a_reap_is_judged_again_when_it_is_applied),
        TEST(test_zookeeper__an_import_keeps_the_counters_and_rises_above_the_source),
        TEST(test_zookeeper__random_writes_survive_their_records_and_failed_ones_leave_nothing),
        TEST(test_zookeeper__a_restore_keeps_the_tree_and_ends_its_sessions),
        TEST(test_zookeeper__a_long_acl_counts_for_the_quota_of_bytes_at_each_node),
        TEST(test_zookeeper__the_acls_of_new_parents_do_not_count_for_a_quota_below_them),
        TEST(test_zookeeper__only_an_admin_of_the_cell_raises_its_revision_by_an_import),
        TEST(test_zookeeper__a_tree_is_not_taken_for_a_permit),
    };
    return run_suite("state zookeeper", cases, sizeof cases / sizeof cases[0], argc, argv);
}
