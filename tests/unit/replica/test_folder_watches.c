/* test_folder_watches.c - what a watch with Watch.folder is told, and when its client must read. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum { EVENTS_MAX = 24, VALUE_BYTES = 3000, MANY = 100, WINDOW_BYTES = 60 * 1024 };

static struct bench *b;
static struct bench_session root, alice;
static uint64_t seq;
static Coord__V1__SessionReply *reply;
static const Coord__V1__Event *events[EVENTS_MAX];

/* Returns the number of alice's new events, and puts them into `events`. */
static size_t take_events(void)
{
    size_t count = 0;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    reply = bench_replies(b, alice.stream);
    for (size_t i = 0; i < reply->n_items && count < EVENTS_MAX; i++)
        if (reply->items[i]->kind_case == COORD__V1__ITEM__KIND_EVENT)
            events[count++] = reply->items[i]->event;
    return count;
}

static void put(const char *path, const char *content)
{
    CU_ASSERT_EQUAL(bench_put(b, &root, ++seq, path, content), ERR_OK);
}

static void let_read(const char *path, const char *who)
{
    Coord__V1__AclEntry entry = COORD__V1__ACL_ENTRY__INIT, *entries = &entry;
    Coord__V1__Acl list = COORD__V1__ACL__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    entry.who = (char *)who;
    entry.right = COORD__V1__ACL_ENTRY__RIGHT__READ;
    list.path = (char *)path;
    list.entries = &entries;
    list.n_entries = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_ACL;
    write.set_acl = &list;
    bench_write(b, root.stream, ++seq, &write);
}

static void watch_folder(uint64_t known_revision)
{
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests = &request;
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;

    w.id = 1;
    w.path = (char *)"/f";
    w.content = w.subtree = w.folder = 1;
    w.known_revision = known_revision;
    request.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    request.watch = &w;
    request.seq = ++seq;
    m.requests = &requests;
    m.n_requests = 1;
    bench_send(b, alice.stream, &m.base);
}

static void confirm(uint64_t position)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;

    m.folder_position = position;
    bench_send(b, alice.stream, &m.base);
}

static uint64_t revision(void)
{
    return state_revision(replica_state(b->replica));
}

static void begin(void)
{
    b = bench_new(1);
    b->principal = "member:1";
    root = bench_session(b, 1);
    b->principal = "alice";
    alice = bench_session(b, 2);
    seq = 0;
    put("/f", "");
}

static void end(void)
{
    coord__v1__session_reply__free_unpacked(reply, NULL);
    reply = NULL;
    bench_free(b);
}

static void test_folder_watches__a_child_comes_with_its_value_and_a_grandchild_not_at_all(void)
{
    begin();
    watch_folder(0);
    put("/f/a", "one");
    CU_ASSERT_EQUAL_FATAL(take_events(), 1);
    CU_ASSERT(events[0]->value.len == 3 && memcmp(events[0]->value.data, "one", 3) == 0);
    CU_ASSERT_PTR_NOT_NULL_FATAL(events[0]->folder);
    CU_ASSERT_EQUAL(events[0]->folder->children_count, 1);
    CU_ASSERT_EQUAL(events[0]->folder->children_generation, revision());
    put("/f/a/deep", "two");
    let_read("/f/a/deep", "bob");
    CU_ASSERT_EQUAL(take_events(), 0);
    let_read("/f/a", "bob");
    CU_ASSERT_EQUAL_FATAL(take_events(), 1);
    CU_ASSERT_EQUAL(events[0]->kind, COORD__V1__EVENT__KIND__RESYNC);
    end();
}

static char *value(void)
{
    static char text[VALUE_BYTES + 1];

    return memset(text, 'x', VALUE_BYTES);
}

static bool can_apply(size_t i)
{
    return events[i]->folder != NULL && events[i]->value.len == VALUE_BYTES;
}

static void test_folder_watches__values_stop_until_the_client_confirms_them_all(void)
{
    begin();
    watch_folder(0);
    confirm(VALUE_BYTES); /* more than was sent, so it does not count */
    put("/f/a", value());
    put("/f/a", value());
    put("/f/b", "small");
    CU_ASSERT_EQUAL_FATAL(take_events(), 3);
    CU_ASSERT(can_apply(0) && events[1]->value.len == 0 && events[1]->folder == NULL);
    CU_ASSERT(events[2]->value.len == strlen("small") && events[2]->folder != NULL);
    confirm(events[0]->folder_position);
    put("/f/a", value());
    CU_ASSERT_FATAL(take_events() == 1 && !can_apply(0));
    confirm(events[0]->folder_position);
    put("/f/a", value());
    CU_ASSERT(take_events() == 1 && can_apply(0));
    end();
}

static void test_folder_watches__a_large_folder_has_more_room_and_a_transaction_the_most(void)
{
    static char paths[MANY][16];
    Coord__V1__Put puts[MANY];

    for (size_t i = 0; i < MANY; i++) {
        (void)snprintf(paths[i], sizeof paths[i], "/f/%zu", i);
        coord__v1__put__init(&puts[i]);
        puts[i].path = paths[i];
        puts[i].create = 1;
        puts[i].content = (ProtobufCBinaryData){VALUE_BYTES, (uint8_t *)value()};
    }
    begin();
    bench_put_all(b, root.stream, ++seq, puts, MANY);
    watch_folder(0);
    for (int i = 0; i < 4; i++)
        put("/f/0", value());
    CU_ASSERT_FATAL(take_events() == 4 && can_apply(2) && !can_apply(3));
    confirm(events[3]->folder_position);
    bench_put_all(b, root.stream, ++seq, puts, EVENTS_MAX);
    CU_ASSERT_EQUAL_FATAL(take_events(), EVENTS_MAX);
    for (size_t i = 0; i < EVENTS_MAX; i++)
        CU_ASSERT_EQUAL(can_apply(i), i < WINDOW_BYTES / VALUE_BYTES);
    end();
}

static void test_folder_watches__a_value_that_a_stopped_client_could_not_take_is_withheld(void)
{
    static char large[WINDOW_BYTES + 2];

    memset(large, 'x', WINDOW_BYTES + 1);
    begin();
    watch_folder(0);
    put("/f", large);
    CU_ASSERT_EQUAL_FATAL(take_events(), 1);
    CU_ASSERT(events[0]->value.len == 0 && events[0]->folder == NULL);
    confirm(events[0]->folder_position);
    put("/f", large + 1);
    CU_ASSERT_EQUAL_FATAL(take_events(), 1);
    CU_ASSERT(events[0]->value.len == WINDOW_BYTES && events[0]->folder != NULL);
    end();
}

static void test_folder_watches__a_replay_carries_no_value_that_outweighs_the_listing(void)
{
    begin();
    uint64_t known = revision();
    put("/f/a", "small");
    put("/f/b", value());
    watch_folder(known);
    CU_ASSERT_EQUAL_FATAL(take_events(), 2);
    CU_ASSERT(events[0]->value.len == strlen("small") && events[0]->folder != NULL);
    CU_ASSERT(events[1]->value.len == 0 && events[1]->folder == NULL);
    end();
}

static void test_folder_watches__a_replay_from_before_a_new_access_list_cannot_be_applied(void)
{
    begin();
    uint64_t known = revision();
    put("/f/a", "seen");
    put("/f/b", "hidden");
    let_read("/f/b", "bob");
    put("/f/c", "later");
    watch_folder(known);
    CU_ASSERT_EQUAL_FATAL(take_events(), 3);
    CU_ASSERT_PTR_NULL(events[0]->folder);
    CU_ASSERT_EQUAL(events[1]->kind, COORD__V1__EVENT__KIND__RESYNC);
    CU_ASSERT_PTR_NOT_NULL(events[2]->folder);
    end();
}

static void test_folder_watches__a_readable_child_shows_nothing_of_a_hidden_folder(void)
{
    begin();
    watch_folder(0);
    let_read("/f", "bob");
    let_read("/f/a", "alice");
    (void)take_events();
    put("/f/a", "one");
    CU_ASSERT_EQUAL_FATAL(take_events(), 1);
    CU_ASSERT_PTR_NULL(events[0]->folder);
    end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_folder_watches__a_child_comes_with_its_value_and_a_grandchild_not_at_all),
        TEST(test_folder_watches__values_stop_until_the_client_confirms_them_all),
        TEST(test_folder_watches__a_large_folder_has_more_room_and_a_transaction_the_most),
        TEST(test_folder_watches__a_value_that_a_stopped_client_could_not_take_is_withheld),
        TEST(test_folder_watches__a_replay_carries_no_value_that_outweighs_the_listing),
        TEST(test_folder_watches__a_replay_from_before_a_new_access_list_cannot_be_applied),
        TEST(test_folder_watches__a_readable_child_shows_nothing_of_a_hidden_folder),
    };

    return run_suite("folder_watches", cases, sizeof cases / sizeof cases[0], argc, argv);
}
