/* test_zookeeper_order.c - the order of a ZooKeeper connection's requests and events, and its
 * bounds. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/paxos/paxos.h"
#include "coordd/service/batch.h"
#include "libcoord/base/check.h"
#include "tests/unit/replica/relayed.h"

enum { PERSISTENT = 0, RECURSIVE = 1, ANY_WATCHER = 3 };

static uint64_t last_slot(struct relayed *r)
{
    struct replica_view view;

    cell_view(r->cell, cell_leader(r->cell), &view);
    return view.last_slot;
}

static size_t count_of(const char *text, const char *word)
{
    size_t count = 0;

    for (; (text = strstr(text, word)) != NULL; text++)
        count++;
    return count;
}

static void test_zookeeper__reads_between_writes_see_their_place_and_share_one_entry(void)
{
    struct relayed *r = relayed_new(3);
    uint64_t before = last_slot(r);

    CREATE(r, 1, "/a", "0", 0);
    GET(r, 1, "/a", true);
    SET(r, 1, "/a", "1");
    relayed_ask(r, 1, ZK_OP_PING, "");
    GET(r, 1, "/a", false);
    SET(r, 1, "/a", "2");
    EXISTS(r, 1, "/a", true);
    DELETE(r, 1, "/a");
    GET(r, 1, "/a", false);
    HEARS(r, 1,
          "/a; 0 v0 c0 a0; !3 /a; v1 c0 a0; ok; 1 v1 c0 a0; v2 c0 a0; v2 c0 a0; !2 /a; ok; -101");
    CU_ASSERT_EQUAL(last_slot(r), before + 1);
    relayed_free(r);
}

static void test_zookeeper__a_write_waits_for_a_request_that_it_cannot_pass(void)
{
    struct relayed *r = relayed_new(3);

    CREATE(r, 1, "/a", "", 0);
    relayed_ask(r, 1, ZK_OP_COUNT_DESCENDANTS, "s", "/a");
    relayed_ask(r, 1, ZK_OP_SET_DATA, "s", "/cut/off");
    relayed_ask(r, 1, ZK_OP_ADD_WATCH, "si", "/a", RECURSIVE);
    CREATE(r, 1, "/a/b", "", 0);
    HEARS(r, 1, "/a; 0; -5; 0; !1 /a/b; /a/b");
    relayed_free(r);
}

static void test_zookeeper__writes_wait_while_the_leaders_queue_is_full(void)
{
    static char large[BATCH_BYTES_FIRST + 1];
    struct relayed *r = relayed_new(1);

    memset(large, 'x', BATCH_BYTES_FIRST);
    r->cell->members[0].disk_stuck = true;
    /* The queue refuses a write only if two batches have waited behind a full window. */
    for (int i = 0; i < PAXOS_WINDOW + 2; i++) {
        char path[] = {'/', (char)('a' + i), '\0'};

        CREATE(r, 1, path, large, 0);
        relayed_run(r, 1);
    }
    relayed_run(r, BATCH_WAIT_MS_MAX + 100);
    CREATE(r, 1, "/late", "", 0);
    HEARS(r, 1, "");
    r->cell->members[0].disk_stuck = false;
    HEARS(r, 1, "/a; /b; /c; /d; /e; /f; /late");
    relayed_free(r);
}

static void test_zookeeper__a_watch_fires_once_and_a_connection_gets_one_event(void)
{
    struct relayed *r = relayed_new(1);

    relayed_connect(r, 2, 0, 4000);
    GET(r, 2, "/a", true);
    LIST(r, 2, "/a", true);
    EXISTS(r, 2, "/b", true);
    HEARS(r, 2, "timeout 4000; -101; -101; -101");
    CREATE(r, 1, "/a", "", 0);
    CREATE(r, 1, "/b", "", 0);
    SET(r, 1, "/b", "");
    HEARS(r, 2, "!1 /b");
    GET(r, 2, "/a", true);
    EXISTS(r, 2, "/a", true);
    LIST(r, 2, "/a", true);
    LIST(r, 2, "/", true);
    relayed_ask(r, 2, ZK_OP_ADD_WATCH, "si", "/", RECURSIVE);
    (void)relayed_heard(r, 2);
    DELETE(r, 1, "/a");
    HEARS(r, 2, "!2 /a; !4 /");
    relayed_ask(r, 2, ZK_OP_CHECK_WATCHES, "si", "/a", ANY_WATCHER);
    relayed_ask(r, 2, ZK_OP_CHECK_WATCHES, "si", "/", ANY_WATCHER);
    relayed_ask(r, 2, ZK_OP_REMOVE_WATCHES, "si", "/", ANY_WATCHER);
    DELETE(r, 2, "/b");
    HEARS(r, 2, "-121; ok; ok; ok");
    relayed_free(r);
}

static void test_zookeeper__persistent_watches_stay_and_events_need_the_right_to_read(void)
{
    struct relayed *r = relayed_new(1);

    relayed_connect(r, 2, 0, 4000);
    relayed_connect(r, 3, 0, 4000);
    relayed_ask(r, 2, ZK_OP_ADD_WATCH, "si", "/a", PERSISTENT);
    relayed_ask(r, 3, ZK_OP_ADD_WATCH, "si", "/a", RECURSIVE);
    relayed_run(r, RELAYED_SOON_MS);
    CREATE(r, 1, "/a", "", 0);
    CREATE(r, 1, "/a/b", "", 0);
    SET(r, 1, "/a", "");
    SET(r, 1, "/a/b", "");
    relayed_ask(r, 1, ZK_OP_SET_ACL, "siissi", "/a/b", 1, ZK_WRITE, "world", "anyone", -1);
    SET(r, 1, "/a/b", "");
    DELETE(r, 1, "/a/b");
    HEARS(r, 2, "timeout 4000; 0; !1 /a; !4 /a; !3 /a; !4 /a");
    HEARS(r, 3, "timeout 4000; 0; !1 /a; !1 /a/b; !3 /a; !3 /a/b");
    relayed_free(r);
}

static void test_zookeeper__restored_watches_fire_for_what_they_missed(void)
{
    static const char *const paths[] = {"/same", "/set", "/gone", "/parent"};
    struct relayed *r = relayed_new(1);
    uint64_t zxid;

    for (int i = 0; i < 4; i++)
        CREATE(r, 1, paths[i], "", 0);
    (void)relayed_heard(r, 1);
    zxid = r->connections[1].zxid;
    SET(r, 1, "/set", "");
    DELETE(r, 1, "/gone");
    CREATE(r, 1, "/parent/new", "", 0);
    (void)relayed_heard(r, 1);
    relayed_connect(r, 2, 1, 4000);
    relayed_auth(r, 2, "digest", "a:b");
    HEARS(r, 2, "timeout 60000; ok");
    CU_ASSERT_EQUAL(r->connections[2].zxid, 0);
    relayed_ask(r, 2, ZK_OP_SET_WATCHES2, "lisssississisi", zxid, 3, "/same", "/set", "/gone", 2,
                "/parent/new", "/later", 2, "/same", "/parent", 1, "/set", 0);
    HEARS(r, 2, "!3 /set; !2 /gone; !1 /parent/new; !4 /parent; ok");
    CU_ASSERT_EQUAL(r->connections[2].zxid, 0);
    CREATE(r, 2, "/later", "", 0);
    SET(r, 2, "/set", "");
    DELETE(r, 2, "/same");
    relayed_ask(r, 2, ZK_OP_SET_WATCHES, "lis", zxid, 1, "/gone");
    HEARS(r, 2, "!1 /later; /later; !3 /set; v2 c0 a0; !2 /same; ok; -5");
    relayed_free(r);
}

static void test_zookeeper__refused_requests_end_only_their_connection(void)
{
    struct relayed *r = relayed_new(1);
    Coord__V1__ZooKeeperUp cut = COORD__V1__ZOO_KEEPER_UP__INIT;
    uint8_t bytes[] = {0, 0, 0, 9, 1};

    for (int n = 2; n <= 6; n++)
        relayed_connect(r, n, 0, 4000);
    relayed_ask(r, 2, ZK_OP_RECONFIG, "");
    relayed_ask(r, 2, 77, "");
    CREATE(r, 2, "/never", "", 0);
    relayed_ask(r, 3, ZK_OP_SASL, "s", "");
    relayed_auth(r, 4, NULL, NULL);
    CREATE(r, 5, "/before", "", 0);
    cut.frames = (ProtobufCBinaryData){sizeof bytes, bytes};
    relayed_item(r, 5, &cut);
    CREATE(r, 5, "/never", "", 0);
    relayed_ask(r, 6, ZK_OP_AUTH, "iss", 0, "super", "");
    HEARS(r, 2, "timeout 4000; -6; -6; closed");
    HEARS(r, 3, "timeout 4000; -6; closed");
    HEARS(r, 4, "timeout 4000; -115; closed");
    HEARS(r, 5, "timeout 4000; /before; closed");
    HEARS(r, 6, "timeout 4000; -6; closed");
    for (int i = 0; i <= 1024; i++)
        relayed_ask(r, 1, ZK_OP_PING, "");
    HEARS(r, 1, "closed");
    relayed_connect(r, 7, 1, 4000);
    LIST(r, 7, "/", false);
    HEARS(r, 7, "timeout 60000; [before,zookeeper]");
    relayed_free(r);
}

static void test_zookeeper__a_client_that_reads_nothing_waits_and_delays_no_other(void)
{
    enum { LARGE_BYTES = 600 * 1000, EVENT_PATH_BYTES = 250, EVENTS_PER_ROUND = 1000 };
    struct relayed *r = relayed_new(1);
    uint8_t *large = check_calloc(1, LARGE_BYTES);
    char path[4 * EVENT_PATH_BYTES + 1] = "";
    int rounds = 0;

    relayed_connect(r, 2, 0, 60000);
    relayed_ask(r, 2, ZK_OP_CREATE, "sdoi", "/l", slice_of(large, LARGE_BYTES), 0);
    relayed_ask(r, 2, ZK_OP_ADD_WATCH, "si", "/", RECURSIVE);
    HEARS(r, 2, "timeout 60000; /l; 0");
    r->connections[2].reads_nothing = true;
    for (int i = 0; i < 5; i++)
        GET(r, 2, "/l", false);
    GET(r, 1, "/l", false);
    HEARS(r, 1, "#600000 v0 c0 a0");
    CU_ASSERT_EQUAL(count_of(relayed_heard(r, 2), "#"), 2);
    r->connections[2].reads_nothing = false;
    CU_ASSERT_EQUAL(count_of(relayed_heard(r, 2), "#"), 3);
    r->connections[2].reads_nothing = true;
    for (size_t at = 0; at + 1 < sizeof path; at += EVENT_PATH_BYTES) {
        memset(path + at, 'p', EVENT_PATH_BYTES);
        path[at] = '/';
        CREATE(r, 1, path, "", 0);
    }
    for (; rounds < 20 && strstr(relayed_heard(r, 2), "closed") == NULL; rounds++)
        for (int i = 0; i < EVENTS_PER_ROUND; i++)
            SET(r, 1, path, "");
    CU_ASSERT_EQUAL(rounds, 9); /* the first with 8 MiB of events */
    CU_ASSERT_EQUAL(count_of(relayed_heard(r, 1), " c0 a0"), (size_t)rounds * EVENTS_PER_ROUND);
    free(large);
    relayed_free(r);
}

static void test_zookeeper__many_watches_are_restored_and_freed_over_several_rounds(void)
{
    enum { WATCHES = 20000, TURN_WORK = 2000 };
    struct cell *cell = cell_new();
    struct buffer frame = BUFFER_INIT;
    Coord__V1__ZooKeeperUp item = COORD__V1__ZOO_KEEPER_UP__INIT;
    size_t begin = frames_begin(&frame);
    struct relayed *r;

    cell->config.members_count = 1;
    cell->config.turn_work = TURN_WORK;
    cell_start(cell, 0);
    r = relayed_new_on(cell);
    frames_put(&frame, "iilii", 1000 + ZK_OP_SET_WATCHES, ZK_OP_SET_WATCHES, (uint64_t)0, 0,
               WATCHES);
    for (int i = 0; i < WATCHES; i++) {
        char path[16];

        (void)snprintf(path, sizeof path, "/%d", i);
        frames_put(&frame, "s", path);
    }
    frames_put(&frame, "i", 0);
    zk_end_frame(&frame, begin);
    item.frames = (ProtobufCBinaryData){frame.length, frame.data};
    relayed_note_work(r);
    relayed_item(r, 1, &item);
    CREATE(r, 1, "/19999", "", 0);
    relayed_run(r, 500);
    HEARS(r, 1, "ok; !1 /19999; /19999");
    relayed_connect(r, 2, 1, 4000);
    relayed_run(r, 500);
    HEARS(r, 1, "closed");
    CU_ASSERT(r->most_work > 0 && r->most_work < 5 * TURN_WORK);
    buffer_release(&frame);
    relayed_free(r);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_zookeeper__reads_between_writes_see_their_place_and_share_one_entry),
        TEST(test_zookeeper__a_write_waits_for_a_request_that_it_cannot_pass),
        TEST(test_zookeeper__writes_wait_while_the_leaders_queue_is_full),
        TEST(test_zookeeper__a_watch_fires_once_and_a_connection_gets_one_event),
        TEST(test_zookeeper__persistent_watches_stay_and_events_need_the_right_to_read),
        TEST(test_zookeeper__restored_watches_fire_for_what_they_missed),
        TEST(test_zookeeper__refused_requests_end_only_their_connection),
        TEST(test_zookeeper__a_client_that_reads_nothing_waits_and_delays_no_other),
        TEST(test_zookeeper__many_watches_are_restored_and_freed_over_several_rounds),
    };
    return run_suite("zookeeper order", cases, sizeof cases / sizeof cases[0], argc, argv);
}
