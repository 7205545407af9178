/* test_state_transient.c - nodes that go with their locks. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/state/acl.h"
#include "coordd/state/byzantine/links.h"
#include "coordd/state/epoch.h"
#include "coordd/state/quota.h"
#include "coordd/state/timeline.h"
#include "tests/support/runner.h"
#include "tests/unit/state/lab.h"

static struct lab lab, *const l = &lab;
static uint64_t a, b;
static char events[256];

#define TAKEN(call)  CU_ASSERT_EQUAL_FATAL(call, ERR_OK)
#define EVENTS(text) CU_ASSERT_STRING_EQUAL(lab_events(l, events, sizeof events), text)
#define NODES(count) CU_ASSERT_EQUAL(state_nodes_count(l->state) - 1, count)

static void begin(void)
{
    lab_init(l);
    l->transient = true;
    a = lab_open(l, 1);
    b = lab_open(l, 2);
}

static void cycle(const char *path)
{
    l->lowest[a] = l->seq[a];
    TAKEN(lab_acquire(l, a, 9, path));
    TAKEN(lab_release_lock(l, a, 9, path));
}

static size_t heap_bytes(void)
{
    struct mallinfo2 heap = mallinfo2();
    return heap.uordblks + heap.hblkhd;
}

static void test_transient__one_entry_creates_and_grants_and_tokens_rise(void)
{
    begin();
    TAKEN(lab_acquire(l, a, 1, "/o/1"));
    EVENTS("created /o, created /o/1, held /o/1");
    CU_ASSERT(l->out.events[2].not_elected);
    uint64_t generation = l->answer->granted->generation;
    char *old = lab_sequencer(l);
    TAKEN(lab_release_lock(l, a, 1, "/o/1"));
    EVENTS("deleted /o/1, deleted /o");
    CU_ASSERT(!l->out.events[0].was_free && l->out.events[1].was_free);
    TAKEN(lab_acquire(l, a, 1, "/o/1"));
    CU_ASSERT(l->answer->granted->generation > generation);
    CU_ASSERT_EQUAL(lab_check(l, old), ERR_STALE_SEQUENCER);
    free(old);
    lab_release(l);
}

static void test_transient__it_stays_for_its_last_holder_waiter_and_delay(void)
{
    begin();
    TAKEN(lab_acquire(l, a, 1, "/x"));
    l->transient = false;
    CU_ASSERT_EQUAL(lab_acquire_as(l, b, 1, "/x", COORD__V1__LOCK_MODE__LOCK_SHARED, true, 50),
                    LAB_WAITS);
    TAKEN(lab_end(l, a));
    TAKEN(lab_expire(l, b, 0));
    NODES(1);
    TAKEN(lab_end_first_delay(l, "/x", 50));
    NODES(0);
    lab_release(l);
}

static void test_transient__content_or_a_child_makes_it_permanent(void)
{
    begin();
    TAKEN(lab_campaign(l, b, 1, "/p/content", "v"));
    TAKEN(lab_acquire(l, b, 2, "/p/parent"));
    TAKEN(lab_create(l, 0, "/p/parent/child", ""));
    TAKEN(lab_end(l, b));
    TAKEN(lab_put(l, 0, "/p/content", ""));
    TAKEN(lab_delete(l, 0, "/p/parent/child"));
    l->transient = false;
    cycle("/p/content");
    cycle("/p/parent");
    NODES(3);
    lab_release(l);
}

static void test_transient__from_level_6_on_a_write_makes_it_permanent(void)
{
    for (uint32_t level = 5; level <= 6; level++) {
        begin();
        l->level = level;
        TAKEN(lab_acquire(l, a, 1, "/put/1"));
        TAKEN(lab_acquire(l, a, 2, "/made/1"));
        TAKEN(lab_put(l, 0, "/put", ""));
        CU_ASSERT_EQUAL(lab_create_parents(l, 0, "/made"), ERR_NODE_EXISTS);
        TAKEN(lab_put(l, a, "/put/1", "a leader's value"));
        TAKEN(lab_put(l, a, "/put/1", ""));
        TAKEN(lab_end(l, a));
        NODES(level == 6 ? 2 : 0);
        lab_release(l);
    }
}

static void test_transient__a_byzantine_cell_of_level_5_sends_the_events_of_0_4(void)
{
    for (uint32_t level = 5; level <= 6; level++) {
        lab_init(l);
        state_set_key_set(l->state, slice_of_string("term"));
        state_set_level(l->state, level);
        l->transient = true;
        TAKEN(lab_acquire(l, lab_open(l, 1), 1, "/order"));
        struct slice bytes = l->out.events[0].stat;
        Coord__V1__Stat *created = coord__v1__stat__unpack(NULL, bytes.length, bytes.data);
        CU_ASSERT_EQUAL(created->transient, level == 6);
        coord__v1__stat__free_unpacked(created, NULL);
        lab_release(l);
    }
}

static void test_transient__ancestors_go_with_the_last_lock_below_them(void)
{
    begin();
    TAKEN(lab_acquire(l, a, 1, "/p/q/1"));
    TAKEN(lab_acquire(l, a, 2, "/p/q/2"));
    cycle("/p");
    NODES(4);
    TAKEN(lab_end(l, a));
    NODES(0);
    TAKEN(lab_acquire(l, b, 1, "/p/1"));
    TAKEN(lab_delete_as(l, b, "/p/1", 1));
    NODES(0);
    lab_release(l);
}

static void test_transient__the_right_lock_removes_only_what_it_created(void)
{
    begin();
    TAKEN(lab_create_parents(l, 0, "/locks/flag"));
    TAKEN(lab_create_parents(l, 0, "/writes/old"));
    TAKEN(lab_allow(l, "/locks", ACL_LOCK));
    TAKEN(lab_allow(l, "/writes", ACL_WRITE));
    l->principal = "alice";
    cycle("/locks/new");
    cycle("/locks/flag");
    NODES(4);
    cycle("/writes/old");
    NODES(3);
    lab_release(l);
}

static void test_transient__the_root_and_an_ephemeral_node_stay(void)
{
    begin();
    cycle("/");
    TAKEN(lab_create_ephemeral(l, a, "/e"));
    cycle("/e");
    CU_ASSERT_EQUAL(lab_acquire(l, a, 1, "/e/x"), ERR_EPHEMERAL);
    NODES(1);
    lab_release(l);
}

static void test_transient__a_refused_request_creates_nothing(void)
{
    begin();
    TAKEN(lab_set_quota(l, "/o", QUOTA_NODES, 2));
    TAKEN(lab_set_quota(l, "/o", QUOTA_BYTES, 1));
    CU_ASSERT_EQUAL(lab_acquire(l, a, 1, "/o/1/lock"), ERR_QUOTA);
    CU_ASSERT_EQUAL(lab_campaign(l, a, 1, "/o/1", "long"), ERR_QUOTA);
    NODES(0);
    cycle("/o/1");
    cycle("/o/2");
    lab_release(l);
}

static void test_transient__a_restore_removes_it_with_its_holder(void)
{
    begin();
    TAKEN(lab_acquire(l, a, 1, "/o/1"));
    struct state *restored = lab_reload(l->state);
    (void)state_begin_epoch(restored,
                            &(struct epoch_terms){.epoch = 9, .time_s = 9, .cell = lab_cell});
    CU_ASSERT_PTR_NULL(state_check(restored));
    CU_ASSERT_EQUAL(state_nodes_count(restored), 1);
    state_free(restored);
    lab_release(l);
}

static void test_transient__many_locks_leave_no_node_and_no_memory(void)
{
    begin();
    /* The warm-up fills the history and its timeline, which are bounded. */
    enum { WARM_UP = TIMELINE_MARKS_MAX / 2, SLACK_BYTES = 64 * 1024 };
    uint32_t count = getenv("COORD_TEST_FULL") != NULL ? 1000000 : 30000;
    size_t before = 0;
    l->unchecked = true;
    for (uint32_t i = 0; i < WARM_UP + count; i++) {
        char path[32];
        if (i == WARM_UP)
            before = heap_bytes();
        (void)snprintf(path, sizeof path, "/orders/%u/lock", i);
        cycle(path);
    }
    NODES(0);
    CU_ASSERT(heap_bytes() <= before + SLACK_BYTES);
    CU_ASSERT_PTR_NULL(state_check(l->state));
    lab_release(l);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_transient__one_entry_creates_and_grants_and_tokens_rise),
        TEST(test_transient__it_stays_for_its_last_holder_waiter_and_delay),
        TEST(test_transient__content_or_a_child_makes_it_permanent),
        TEST(test_transient__from_level_6_on_a_write_makes_it_permanent),
        TEST(test_transient__a_byzantine_cell_of_level_5_sends_the_events_of_0_4),
        TEST(test_transient__ancestors_go_with_the_last_lock_below_them),
        TEST(test_transient__the_right_lock_removes_only_what_it_created),
        TEST(test_transient__the_root_and_an_ephemeral_node_stay),
        TEST(test_transient__a_refused_request_creates_nothing),
        TEST(test_transient__a_restore_removes_it_with_its_holder),
        TEST(test_transient__many_locks_leave_no_node_and_no_memory),
    };
    return run_suite("state_transient", cases, sizeof cases / sizeof cases[0], argc, argv);
}
