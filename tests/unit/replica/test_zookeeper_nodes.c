/* test_zookeeper_nodes.c - what ZooKeeper's requests do to nodes, and which errors they get. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/check.h"
#include "tests/unit/replica/relayed.h"

enum { EPHEMERAL = 1, SEQUENTIAL = 2, CONTAINER = 4, TTL = 5 };

static void test_zookeeper__versions_count_sets_children_and_acls(void)
{
    struct relayed *r = relayed_new(1);

    relayed_ask(r, 1, ZK_OP_CREATE2, "ssoi", "/a", NULL, 0);
    GET(r, 1, "/a", false);
    SET(r, 1, "/a", "");
    GET(r, 1, "/a", false);
    HEARS(r, 1, "/a v0 c0 a0; null v0 c0 a0; v1 c0 a0;  v1 c0 a0");
    relayed_ask(r, 1, ZK_OP_SET_DATA, "ssi", "/a", "x", 0);
    relayed_ask(r, 1, ZK_OP_SET_DATA, "ssi", "/a", "x", 1);
    relayed_ask(r, 1, ZK_OP_SET_ACL, "soi", "/a", 1);
    relayed_ask(r, 1, ZK_OP_SET_ACL, "soi", "/a", 0);
    HEARS(r, 1, "-103; v2 c0 a0; -103; v2 c0 a1");
    CREATE(r, 1, "/a/b", "", 0);
    DELETE(r, 1, "/a");
    relayed_ask(r, 1, ZK_OP_COUNT_DESCENDANTS, "s", "/");
    DELETE(r, 1, "/a/b");
    EXISTS(r, 1, "/a", false);
    relayed_ask(r, 1, ZK_OP_DELETE, "si", "/a", 1);
    relayed_ask(r, 1, ZK_OP_SYNC, "s", "/a");
    HEARS(r, 1, "/a/b; -111; 5; ok; v2 c2 a1; -103; /a");
    relayed_free(r);
}

static void test_zookeeper__a_sequential_suffix_counts_every_create_of_its_parent(void)
{
    struct relayed *r = relayed_new(1);

    CREATE(r, 1, "/q", "", SEQUENTIAL);
    CREATE(r, 1, "/q", "", 0);
    CREATE(r, 1, "/q/plain", "", 0);
    DELETE(r, 1, "/q/plain");
    CREATE(r, 1, "/q/", "", SEQUENTIAL | EPHEMERAL);
    CREATE(r, 1, "/q/n0000000003", "", 0);
    CREATE(r, 1, "/q/n", "", SEQUENTIAL);
    relayed_ask(r, 1, ZK_OP_GET_EPHEMERALS, "s", "/q/0");
    relayed_ask(r, 1, ZK_OP_GET_EPHEMERALS, "s", "/r");
    HEARS(r, 1,
          "/q0000000000; /q; /q/plain; ok; /q/0000000001; /q/n0000000003; -110; "
          "[/q/0000000001]; []");
    relayed_free(r);
}

static void test_zookeeper__a_multi_is_all_or_nothing_in_one_revision(void)
{
    struct relayed *r = relayed_new(1);
    uint64_t before = state_revision(relayed_state(r));

    relayed_ask(r, 1, ZK_OP_MULTI, "hssoihssihsihsie", ZK_OP_CREATE, "/a", "1", SEQUENTIAL,
                ZK_OP_SET_DATA, "/", "2", 0, ZK_OP_CHECK, "/", 0, ZK_OP_DELETE, "/none", -1);
    relayed_ask(r, 1, ZK_OP_MULTI, "hsihssoie", ZK_OP_DELETE, "/none", -1, ZK_OP_CREATE, "/b", "",
                9);
    HEARS(r, 1, "{0, 0, -103, -2}; {-101, -2}");
    CU_ASSERT_EQUAL(r->connections[1].zxid, before);
    relayed_ask(r, 1, ZK_OP_MULTI, "hssoihssihsie", ZK_OP_CREATE, "/a", "1", SEQUENTIAL,
                ZK_OP_SET_DATA, "/a0000000000", "2", 0, ZK_OP_CHECK, "/", 0);
    relayed_ask(r, 1, ZK_OP_MULTI_READ, "hsbhsbhsbe", ZK_OP_GET_DATA, "/a0000000000", false,
                ZK_OP_GET_DATA, "/b", false, ZK_OP_GET_CHILDREN, "/zookeeper", false);
    HEARS(r, 1, "{/a0000000000, v1 c0 a0, ok}; {2 v1 c0 a0, -101, [config,quota]}");
    CU_ASSERT_EQUAL(r->connections[1].zxid, before + 1);
    relayed_free(r);
}

static void test_zookeeper__bad_paths_and_modes_get_their_errors_and_change_nothing(void)
{
    static const char *const bad[] = {"",
                                      "a",
                                      "/zookeeper/",
                                      "//a",
                                      "/.",
                                      "/\x01",
                                      "/\xff",
                                      "/\xee\x80\x80",
                                      "/\xf0\x9f\x98\x80"};
    struct relayed *r = relayed_new(1);
    uint64_t before = state_revision(relayed_state(r));
    char long_name[ZK_PATH_BYTES] = "/";

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        CREATE(r, 1, bad[i], "", 0);
        SET(r, 1, bad[i], "");
        GET(r, 1, bad[i], true);
        HEARS(r, 1, "-8; -8; -101");
    }
    memset(long_name + 1, 'n', STATE_PATH_BYTES_HARD - strlen("/zk"));
    CREATE(r, 1, long_name, "", 0);
    GET(r, 1, long_name, false);
    GET(r, 1, "/../a", false);
    relayed_ask(r, 1, ZK_OP_CREATE, "dsoi", slice_of("/a\0b", 4), "", 0);
    HEARS(r, 1, "-8; -101; -101; -8");
    CREATE(r, 1, "/", "", 0);
    CREATE(r, 1, "/no/parent", "", 0);
    CREATE(r, 1, "/a", "", 7);
    CREATE(r, 1, "/a", "", TTL);
    relayed_ask(r, 1, ZK_OP_CREATE_TTL, "ssoil", "/a", "", TTL, (uint64_t)0);
    DELETE(r, 1, "/");
    DELETE(r, 1, "/zookeeper/quota");
    HEARS(r, 1, "-110; -101; -8; -8; -8; -8; -8");
    CU_ASSERT_EQUAL(state_revision(relayed_state(r)), before);
    relayed_free(r);
}

static void test_zookeeper__acls_are_judged_for_each_node_and_connection(void)
{
    struct relayed *r = relayed_new(1);

    relayed_connect(r, 2, 0, 4000);
    relayed_ask(r, 1, ZK_OP_CREATE, "ssiissi", "/p", "s", 1, ZK_ALL, "auth", NULL, 0);
    relayed_auth(r, 1, "digest", "ann:hash");
    relayed_ask(r, 1, ZK_OP_CREATE, "ssiississississi", "/p", "s", 4, ZK_ALL, "auth", NULL, ZK_ALL,
                "digest", "ann:hash", ZK_READ, "ip", "10.1.0.0/16", ZK_ALL, "ip", "10.2.0.0/16", 0);
    CREATE(r, 1, "/p/open", "o", 0);
    relayed_ask(r, 1, ZK_OP_WHO_AM_I, "");
    HEARS(r, 1, "-114; ok; /p; /p/open; [ip:10.1.2.3,digest:ann]");
    GET(r, 2, "/p", false);
    SET(r, 2, "/p", "");
    CREATE(r, 2, "/p/x", "", 0);
    DELETE(r, 2, "/p/open");
    SET(r, 2, "/p/open", "");
    relayed_ask(r, 2, ZK_OP_SET_ACL, "soi", "/p", -1);
    relayed_ask(r, 2, ZK_OP_GET_ACL, "s", "/p");
    HEARS(r, 2,
          "timeout 4000; s v0 c1 a0; -102; -102; -102; v1 c0 a0; -102; "
          "[31:digest:ann:x,1:ip:10.1.0.0/16,31:ip:10.2.0.0/16] v0 c1 a0");
    relayed_ask(r, 1, ZK_OP_SET_ACL, "siissi", "/p", 1, ZK_ADMIN, "digest", "ann:hash", -1);
    relayed_ask(r, 1, ZK_OP_GET_ACL, "s", "/p");
    relayed_ask(r, 1, ZK_OP_SET_ACL, "sii", "/p", 0, -1);
    relayed_ask(r, 1, ZK_OP_SET_ACL, "siissi", "/p", 1, ZK_ALL, "sasl", "a@b@c", -1);
    relayed_ask(r, 1, ZK_OP_SET_ACL, "siissi", "/p", 1, ZK_ALL, "ip", "10.1.2.3/33", -1);
    HEARS(r, 1, "v0 c1 a1; [16:digest:ann:hash] v0 c1 a1; -114; -114; -114");
    GET(r, 2, "/p", false);
    EXISTS(r, 2, "/p", false);
    relayed_auth(r, 2, "super", "");
    LIST(r, 2, "/p", false);
    HEARS(r, 2, "-102; v0 c1 a1; ok; [open]");
    relayed_free(r);
}

static void test_zookeeper__containers_and_ttl_nodes_are_reaped_when_due(void)
{
    struct relayed *r = relayed_new(1);
    static const char *const containers[] = {"/emptied", "/unused", "/used"};

    for (int i = 0; i < 3; i++)
        relayed_ask(r, 1, ZK_OP_CREATE_CONTAINER, "ssoi", containers[i], "", CONTAINER);
    relayed_ask(r, 1, ZK_OP_CREATE_TTL, "ssoil", "/old", "", TTL, (uint64_t)1000);
    relayed_ask(r, 1, ZK_OP_CREATE_TTL, "ssoil", "/written", "", TTL, (uint64_t)40000);
    CREATE(r, 1, "/emptied/x", "", 0);
    CREATE(r, 1, "/used/x", "", 0);
    DELETE(r, 1, "/emptied/x");
    relayed_run(r, 30000);
    SET(r, 1, "/written", "");
    EXISTS(r, 1, "/emptied", true);
    (void)relayed_heard(r, 1);
    relayed_run(r, 31000);
    LIST(r, 1, "/", false);
    HEARS(r, 1, "!2 /emptied; [unused,used,written,zookeeper]");
    relayed_free(r);
}

static void test_zookeeper__nodes_with_long_paths_are_reaped_too(void)
{
    struct relayed *r = relayed_new(1);
    char name[2000], child[sizeof name + 2];

    for (int bytes = 300; bytes < (int)sizeof name; bytes += 1000) {
        (void)snprintf(name, sizeof name, "/t%0*d", bytes, 0);
        relayed_ask(r, 1, ZK_OP_CREATE_TTL, "ssoil", name, "", TTL, (uint64_t)1000);
        name[1] = 'c';
        (void)snprintf(child, sizeof child, "%s/x", name);
        relayed_ask(r, 1, ZK_OP_CREATE_CONTAINER, "ssoi", name, "", CONTAINER);
        CREATE(r, 1, child, "", 0);
        DELETE(r, 1, child);
        (void)relayed_heard(r, 1);
    }
    const struct state *state = replica_state(r->cell->members[0].replica);
    CU_ASSERT_EQUAL(zk_counts(state).reapable, 4);
    relayed_run(r, 61000);
    CU_ASSERT_EQUAL(zk_counts(state).reapable, 0);
    relayed_free(r);
}

static void test_zookeeper__native_writes_count_and_are_watched(void)
{
    struct relayed *r = relayed_new(1);
    int leader = cell_leader(r->cell);

    relayed_ask(r, 1, ZK_OP_CREATE, "ssiissi", "/a", NULL, 1, ZK_READ, "world", "anyone", 0);
    GET(r, 1, "/a", true);
    LIST(r, 1, "/a", true);
    HEARS(r, 1, "/a; null v0 c0 a0; []");
    CU_ASSERT_EQUAL(cell_put_done(r->cell, leader, "/zk/a", "native"), ERR_OK);
    CU_ASSERT_EQUAL(cell_put_done(r->cell, leader, "/zk/a/b", "new"), ERR_OK);
    GET(r, 1, "/a", false);
    relayed_ask(r, 1, ZK_OP_GET_ACL, "s", "/a/b");
    HEARS(r, 1, "!3 /a; !4 /a; native v1 c1 a0; [1:world:anyone] v0 c0 a0");
    relayed_free(r);
}

static void test_zookeeper__the_cells_quotas_apply(void)
{
    struct relayed *r = relayed_new(1);
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__QuotaLimit limit = COORD__V1__QUOTA_LIMIT__INIT, *limits[] = {&limit};
    char path[] = "/zk", anyone[] = "anyone";

    quota.path = path;
    quota.limits = limits;
    quota.n_limits = 1;
    limit.kind = COORD__V1__QUOTA_LIMIT__KIND__BYTES;
    limit.limit = 4;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_SET_QUOTA, &quota), ERR_OK);
    CREATE(r, 1, "/a", "12345", 0);
    CREATE(r, 1, "/a", "1234", 0);
    SET(r, 1, "/a", "12345");
    HEARS(r, 1, "-1; /a; -1");
    EXISTS(r, 1, "/x", true);
    HEARS(r, 1, "-101");
    quota.path = path + strlen(path);
    quota.who = anyone;
    limit.kind = COORD__V1__QUOTA_LIMIT__KIND__WATCHES;
    limit.limit = 1;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_SET_QUOTA, &quota), ERR_OK);
    EXISTS(r, 1, "/y", true);
    CREATE(r, 1, "/x", "", 0);
    EXISTS(r, 1, "/y", true);
    HEARS(r, 1, "-1; !1 /x; /x; -101");
    limit.kind = COORD__V1__QUOTA_LIMIT__KIND__RATE;
    limit.limit = 2;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_SET_QUOTA, &quota), ERR_OK);
    for (int i = 0; i < 3; i++)
        EXISTS(r, 1, "/y", false);
    HEARS(r, 1, "-101; -101");
    relayed_run(r, 500);
    HEARS(r, 1, "-101");
    relayed_free(r);
}

static void test_zookeeper__the_cells_access_lists_apply_and_a_change_ends_the_stream(void)
{
    struct cell *cell = admin_cell_new(1, LEVEL_LATEST);
    struct relayed *r = relayed_new_on(cell);
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries[] = {&entry};
    char path[] = "/zk/hidden", who[] = "user:other";

    CREATE(r, 1, "/hidden", "", 0);
    HEARS(r, 1, "/hidden");
    entry.who = who;
    entry.right = COORD__V1__ACL_ENTRY__RIGHT__ADMIN;
    list.path = path;
    list.entries = entries;
    list.n_entries = 1;
    cell->principal = "member:1";
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_SET_ACL, &list), ERR_OK);
    CU_ASSERT(cell->streams[r->stream].closed);
    cell->principal = NULL;
    relayed_dial(r, 0, "/zk");
    relayed_connect(r, 2, 1, 4000);
    relayed_ask(r, 2, ZK_OP_ADD_WATCH, "si", "/", 1);
    EXISTS(r, 2, "/hidden", false);
    SET(r, 2, "/hidden", "");
    CREATE(r, 2, "/hidden/", "", SEQUENTIAL);
    DELETE(r, 2, "/hidden");
    LIST(r, 2, "/", false);
    HEARS(r, 2, "timeout 60000; 0; -102; -102; -102; -102; [zookeeper]");
    cell->principal = "member:1";
    CU_ASSERT_EQUAL(cell_put_done(cell, 0, "/zk/hidden", "x"), ERR_OK);
    CU_ASSERT_EQUAL(cell_put_done(cell, 0, "/zk/shown", "x"), ERR_OK);
    HEARS(r, 2, "!1 /shown");
    relayed_free(r);
}

static void test_zookeeper__a_reply_above_four_mib_leaves_in_pieces(void)
{
    enum { LARGE_BYTES = 1000 * 1000 };
    struct relayed *r = relayed_new(1);
    uint8_t *large = check_calloc(1, LARGE_BYTES);

    relayed_ask(r, 1, ZK_OP_CREATE, "sdoi", "/l", slice_of(large, LARGE_BYTES), 0);
    relayed_ask(r, 1, ZK_OP_MULTI_READ, "hsbhsbhsbhsbhsbe", ZK_OP_GET_DATA, "/l", false,
                ZK_OP_GET_DATA, "/l", false, ZK_OP_GET_DATA, "/l", false, ZK_OP_GET_DATA, "/l",
                false, ZK_OP_GET_DATA, "/l", false);
    GET(r, 1, "/l", false);
    CU_ASSERT_PTR_NOT_NULL(strstr(relayed_heard(r, 1), ", #1000000 v0 c0 a0}; #1000000 v0 c0 a0"));
    free(large);
    relayed_free(r);
}

static void ask_many(struct relayed *r, int opcode, const struct buffer *part, int count)
{
    struct buffer parts = BUFFER_INIT;

    for (int i = 0; i < count; i++)
        buffer_put(&parts, part->data, part->length);
    relayed_ask(r, 1, opcode, "re", buffer_slice(&parts));
    buffer_release(&parts);
}

static void test_zookeeper__a_multi_that_would_hold_up_the_leader_is_refused(void)
{
    struct relayed *r = relayed_new(1);
    struct buffer check = BUFFER_INIT, get = BUFFER_INIT;
    char *id = check_calloc(1, 60000 + 1);

    memset(id, 'x', 60000);
    id[1] = ':';
    relayed_ask(r, 1, ZK_OP_CREATE, "ssiississi", "/a", "", 2, ZK_ALL, "digest", id, ZK_READ,
                "world", "anyone", 0);
    HEARS(r, 1, "/a");
    frames_put(&check, "hsi", ZK_OP_CHECK, "/a", -1);
    frames_put(&get, "hsb", ZK_OP_GET_DATA, "/a", false);
    ask_many(r, ZK_OP_MULTI, &check, 500);
    CU_ASSERT_PTR_NULL(strstr(relayed_heard(r, 1), "-1"));
    ask_many(r, ZK_OP_MULTI, &check, 600);
    CU_ASSERT_PTR_NOT_NULL(strstr(relayed_heard(r, 1), "-1, -2"));
    ask_many(r, ZK_OP_MULTI_READ, &get, 1200);
    HEARS(r, 1, "-1");
    buffer_release(&check);
    buffer_release(&get);
    free(id);
    relayed_free(r);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_zookeeper__versions_count_sets_children_and_acls),
        TEST(test_zookeeper__a_sequential_suffix_counts_every_create_of_its_parent),
        TEST(test_zookeeper__a_multi_is_all_or_nothing_in_one_revision),
        TEST(test_zookeeper__bad_paths_and_modes_get_their_errors_and_change_nothing),
        TEST(test_zookeeper__acls_are_judged_for_each_node_and_connection),
        TEST(test_zookeeper__containers_and_ttl_nodes_are_reaped_when_due),
        TEST(test_zookeeper__nodes_with_long_paths_are_reaped_too),
        TEST(test_zookeeper__native_writes_count_and_are_watched),
        TEST(test_zookeeper__the_cells_quotas_apply),
        TEST(test_zookeeper__the_cells_access_lists_apply_and_a_change_ends_the_stream),
        TEST(test_zookeeper__a_reply_above_four_mib_leaves_in_pieces),
        TEST(test_zookeeper__a_multi_that_would_hold_up_the_leader_is_refused),
    };
    return run_suite("zookeeper nodes", cases, sizeof cases / sizeof cases[0], argc, argv);
}
