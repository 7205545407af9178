/* test_zookeeper_sessions.c - ZooKeeper's sessions, and the streams of relays. */
#include <string.h>

#include "tests/unit/replica/relayed.h"

enum { EPHEMERAL = 1, TIMEOUT_MS = 2000 };

static void test_zookeeper__every_request_renews_the_session_and_silence_ends_it(void)
{
    struct relayed *r = relayed_new(1);

    relayed_connect(r, 2, 0, 1);
    relayed_connect(r, 3, 0, 1000000);
    CREATE(r, 2, "/e", "", EPHEMERAL);
    CREATE(r, 2, "/e/child", "", 0);
    HEARS(r, 2, "timeout 2000; /e; -108");
    HEARS(r, 3, "timeout 60000");
    for (int i = 0; i < 5; i++) {
        relayed_run(r, TIMEOUT_MS - 200);
        EXISTS(r, 2, "/none", false);
        HEARS(r, 2, "-101");
    }
    EXISTS(r, 1, "/e", true);
    relayed_run(r, TIMEOUT_MS + 500);
    HEARS(r, 1, "v0 c0 a0; !2 /e");
    HEARS(r, 2, "closed");
    relayed_connect(r, 4, 2, TIMEOUT_MS);
    HEARS(r, 4, "timeout 0; closed");
    relayed_free(r);
}

static void test_zookeeper__a_handshake_moves_the_session_behind_its_ordered_writes(void)
{
    struct relayed *r = relayed_new(1);

    r->cell->members[0].disk_stuck = true;
    CREATE(r, 1, "/ordered", "", EPHEMERAL);
    relayed_ask(r, 1, ZK_OP_WHO_AM_I, "");
    CREATE(r, 1, "/queued", "", 0);
    relayed_run(r, 1);
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    LIST(r, 2, "/", false);
    HEARS(r, 1, "closed");
    HEARS(r, 2, "timeout 60000");
    r->cell->members[0].disk_stuck = false;
    HEARS(r, 2, "[ordered,zookeeper]");
    relayed_ask(r, 2, ZK_OP_CLOSE_SESSION, "");
    CREATE(r, 2, "/late", "", 0);
    HEARS(r, 2, "ok; closed");
    relayed_connect(r, 3, 0, TIMEOUT_MS);
    LIST(r, 3, "/", false);
    HEARS(r, 3, "timeout 2000; [zookeeper]");
    relayed_free(r);
}

static void test_zookeeper__a_wrong_password_or_the_other_protocol_gets_no_session(void)
{
    struct relayed *r = relayed_new(1);
    struct cell_session native = cell_session(r->cell, 0, 1);
    struct cell_session foreign = {.session = r->connections[1].session};

    memcpy(foreign.secret, r->connections[1].password, sizeof foreign.secret);
    CU_ASSERT_EQUAL(cell_attach(r->cell, 0, &foreign), ERR_EXPIRED);
    r->connections[7].session = native.session;
    memcpy(r->connections[7].password, native.secret, sizeof native.secret);
    relayed_connect(r, 2, 7, TIMEOUT_MS);
    HEARS(r, 2, "timeout 0; closed");
    r->connections[7].session = foreign.session;
    relayed_connect(r, 3, 7, TIMEOUT_MS);
    HEARS(r, 3, "timeout 0; closed");
    relayed_ask(r, 1, ZK_OP_PING, "");
    HEARS(r, 1, "ok");
    relayed_free(r);
}

static void test_zookeeper__a_killed_session_is_called_expired_only_when_its_nodes_are_gone(void)
{
    struct relayed *r = relayed_new(1);
    Coord__V1__KillSession kill = COORD__V1__KILL_SESSION__INIT;

    relayed_connect(r, 2, 0, TIMEOUT_MS);
    CREATE(r, 2, "/e", "", EPHEMERAL);
    HEARS(r, 2, "timeout 2000; /e");
    kill.session = r->connections[2].session;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_KILL_SESSION, &kill), ERR_OK);
    HEARS(r, 2, "closed");
    relayed_connect(r, 3, 2, TIMEOUT_MS);
    EXISTS(r, 1, "/e", true);
    HEARS(r, 3, "closed");
    relayed_run(r, TIMEOUT_MS);
    HEARS(r, 1, "v0 c0 a0; !2 /e");
    relayed_connect(r, 4, 2, TIMEOUT_MS);
    HEARS(r, 4, "timeout 0; closed");
    relayed_free(r);
}

static void test_zookeeper__a_leader_without_its_lease_answers_nothing(void)
{
    struct relayed *r = relayed_new(3);
    int old = cell_leader(r->cell);
    struct replica_view view;

    CREATE(r, 1, "/e", "", EPHEMERAL);
    HEARS(r, 1, "/e");
    r->cell->members[old].cut = true;
    do {
        relayed_run(r, 1);
        cell_view(r->cell, old, &view);
    } while (view.lease_until_ns > r->cell->now_ns);
    CU_ASSERT(view.serving);
    relayed_ask(r, 1, ZK_OP_PING, "");
    relayed_connect(r, 2, 1, TIMEOUT_MS);
    relayed_run(r, CELL_SETTLE_MS);
    HEARS(r, 1, "");
    HEARS(r, 2, "");
    CU_ASSERT(r->cell->streams[r->stream].closed);
    CU_ASSERT_NOT_EQUAL(cell_leader(r->cell), old);
    relayed_dial(r, cell_leader(r->cell), "/zk");
    relayed_connect(r, 3, 1, TIMEOUT_MS);
    SET(r, 3, "/e", "");
    HEARS(r, 3, "timeout 60000; v1 c0 a0");
    relayed_free(r);
}

/* The client gives up before the majority is back. */
static void test_zookeeper__a_handshake_that_waits_renews_at_once(void)
{
    struct relayed *r = relayed_new(3);
    struct cell_server *leader = &r->cell->members[cell_leader(r->cell)];
    Coord__V1__ZooKeeperUp hang_up = COORD__V1__ZOO_KEEPER_UP__INIT;

    relayed_connect(r, 2, 0, TIMEOUT_MS);
    HEARS(r, 2, "timeout 2000");
    relayed_run(r, TIMEOUT_MS - 300);
    leader->cut = true;
    relayed_run(r, RELAYED_SOON_MS);
    relayed_connect(r, 3, 2, TIMEOUT_MS);
    HEARS(r, 3, "");
    hang_up.close = true;
    relayed_item(r, 3, &hang_up);
    relayed_run(r, 1);
    leader->cut = false;
    relayed_run(r, TIMEOUT_MS / 2);
    CU_ASSERT(state_session_exists(relayed_state(r), r->connections[2].session));
    relayed_free(r);
}

static void test_zookeeper__an_expiring_session_gets_no_reply_before_its_connection_closes(void)
{
    struct relayed *r = relayed_new(1);

    relayed_connect(r, 2, 0, TIMEOUT_MS);
    relayed_connect(r, 3, 0, TIMEOUT_MS);
    HEARS(r, 2, "timeout 2000");
    HEARS(r, 3, "timeout 2000");
    r->cell->members[0].disk_stuck = true; /* the expiry is decided, and not applied */
    relayed_run(r, TIMEOUT_MS + 500);
    EXISTS(r, 2, "/", false);
    relayed_ask(r, 2, 77, "");
    relayed_ask(r, 3, ZK_OP_PING, "");
    relayed_auth(r, 3, NULL, NULL);
    HEARS(r, 2, "closed");
    HEARS(r, 3, "closed");
    r->cell->members[0].disk_stuck = false;
    relayed_free(r);
}

static void tell_stream(struct relayed *r, enum replica_event_kind kind)
{
    struct replica_event e = {.kind = kind, .stream = r->stream};

    cell_step(r->cell, r->cell->streams[r->stream].member, &e);
}

static void test_zookeeper__a_handshake_answered_during_a_hand_over_has_renewed_its_session(void)
{
    struct relayed *r = relayed_new(3);
    int old = cell_leader(r->cell), next = (old + 1) % 3;
    uint64_t session;

    relayed_connect(r, 2, 0, TIMEOUT_MS);
    HEARS(r, 2, "timeout 2000");
    session = r->connections[2].session;
    relayed_run(r, TIMEOUT_MS - 300);
    tell_stream(r, REPLICA_EVENT_STREAM_LAGS);
    relayed_connect(r, 3, 2, TIMEOUT_MS);
    HEARS(r, 3, "");
    relayed_run(r, 800); /* past the old deadline */
    cell_ask_hand_over(r->cell, old, next);
    tell_stream(r, REPLICA_EVENT_STREAM_DRAINED);
    HEARS(r, 3, "timeout 2000");
    CU_ASSERT_EQUAL(cell_leader(r->cell), next);
    relayed_run(r, TIMEOUT_MS - 500);
    CU_ASSERT(state_session_exists(relayed_state(r), session));
    relayed_free(r);
}

static int begun_at(struct relayed *r, const char *root)
{
    relayed_dial(r, 0, root);
    relayed_run(r, RELAYED_SOON_MS);
    CU_ASSERT_EQUAL(r->cell->streams[r->stream].closed, r->begun != ERR_OK);
    return r->begun;
}

static void test_zookeeper__a_stream_needs_a_tree_that_serves_and_ends_with_it(void)
{
    static const char *const nodes[] = {"/new/zookeeper/config", "/new/zookeeper/quota",
                                        "/new/zookeeper", "/new"};
    struct relayed *r = relayed_new(1);
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    Coord__V1__ZooKeeperImport import = COORD__V1__ZOO_KEEPER_IMPORT__INIT;
    Coord__V1__Delete remove = COORD__V1__DELETE__INIT;
    char root[] = "/new";

    CU_ASSERT_EQUAL(begun_at(r, "zk"), ERR_INVALID);
    CU_ASSERT_EQUAL(begun_at(r, "/a"), ERR_NO_NODE);
    CU_ASSERT_EQUAL(begun_at(r, "/zk/zookeeper"), ERR_NO_NODE);
    init.path = import.root = root;
    init.importing = import.done = true;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_ZOOKEEPER_INIT, &init), ERR_OK);
    CU_ASSERT_EQUAL(begun_at(r, root), ERR_UNAVAILABLE);
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_ZOOKEEPER_IMPORT, &import), ERR_OK);
    CU_ASSERT_EQUAL(begun_at(r, root), ERR_OK);
    for (int i = 0; i < 4; i++) {
        CU_ASSERT_FALSE(r->cell->streams[r->stream].closed);
        remove.path = (char *)(uintptr_t)nodes[i];
        CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_DELETE, &remove), ERR_OK);
    }
    CU_ASSERT(r->cell->streams[r->stream].closed);
    relayed_free(r);
}

/* The first request of a session also asks for the cache lease. */
static bool may_cache(struct relayed *r, const struct cell_session *s, const char *path,
                      size_t *ret_invalidated)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *requests[] = {&q};
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    Coord__V1__SessionReply *reply;
    bool cached = false;

    get.path = (char *)(uintptr_t)path;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    read.cache = true;
    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = &read;
    cache.stamp = 1;
    m.cache = &cache;
    m.requests = requests;
    m.n_requests = 1;
    cell_send(r->cell, s->stream, &m.base);
    cell_run(r->cell, RELAYED_SOON_MS);
    reply = cell_replies(r->cell, s->stream);
    for (size_t i = 0; i < reply->n_items; i++) {
        const Coord__V1__Item *item = reply->items[i];

        cached |= item->kind_case == COORD__V1__ITEM__KIND_ANSWERED && item->answered->cached;
        *ret_invalidated += item->kind_case == COORD__V1__ITEM__KIND_INVALIDATE;
    }
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return cached;
}

static void test_zookeeper__no_native_client_caches_a_path_of_a_tree(void)
{
    struct relayed *r = relayed_new(1);
    struct cell_session s = cell_session(r->cell, 0, 1);
    Coord__V1__ZooKeeperInit init = COORD__V1__ZOO_KEEPER_INIT__INIT;
    char root[] = "/new";
    size_t invalidated = 0;

    (void)may_cache(r, &s, "/a", &invalidated);
    CU_ASSERT(may_cache(r, &s, "/new/missing", &invalidated));
    CU_ASSERT_FALSE(may_cache(r, &s, "/zk", &invalidated));
    CU_ASSERT_FALSE(may_cache(r, &s, "/zk/missing/below", &invalidated));
    init.path = root;
    CU_ASSERT_EQUAL(relayed_native(r, COORD__V1__WRITE__OP_ZOOKEEPER_INIT, &init), -1);
    (void)may_cache(r, &s, "/a", &invalidated);
    CU_ASSERT_EQUAL(invalidated, 1);
    relayed_free(r);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_zookeeper__every_request_renews_the_session_and_silence_ends_it),
        TEST(test_zookeeper__a_handshake_moves_the_session_behind_its_ordered_writes),
        TEST(test_zookeeper__a_wrong_password_or_the_other_protocol_gets_no_session),
        TEST(test_zookeeper__a_killed_session_is_called_expired_only_when_its_nodes_are_gone),
        TEST(test_zookeeper__a_leader_without_its_lease_answers_nothing),
        TEST(test_zookeeper__a_handshake_that_waits_renews_at_once),
        TEST(test_zookeeper__an_expiring_session_gets_no_reply_before_its_connection_closes),
        TEST(test_zookeeper__a_handshake_answered_during_a_hand_over_has_renewed_its_session),
        TEST(test_zookeeper__a_stream_needs_a_tree_that_serves_and_ends_with_it),
        TEST(test_zookeeper__no_native_client_caches_a_path_of_a_tree),
    };
    return run_suite("zookeeper sessions", cases, sizeof cases / sizeof cases[0], argc, argv);
}
