/* test_flow.c - flow control alone: single calls, and a sender with an endless backlog on a link
 * of a given width and length. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/flow.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

enum {
    LEASE_MS = 350,
    HEARTBEAT_MS = 50,
    ENTRY_BYTES = 8 * KIB,
    WIDE = 1000 * KIB, /* bytes per ms */
    NARROW = KIB,
    ANSWERS_MAX = 4096,
    HELD = 100, /* at the start */
};

struct answer {
    int64_t sent_ns, due_ns;
    uint64_t held;
};

static struct {
    struct flow flow;
    int64_t now_ns, answered_ns;
    uint64_t round, held;
    size_t entry_bytes;
    /* the link */
    int trip_ms, width;
    int64_t busy_until_ns;
    struct answer answers[ANSWERS_MAX];
    unsigned first, end;
    int64_t longest_ns; /* of the round trips in the last run */
} w;

static struct flow *const f = &w.flow;

static void begin(int trip_ms, int width)
{
    w.now_ns = w.answered_ns = w.busy_until_ns = NS_PER_S;
    w.round = w.first = w.end = 0;
    w.held = HELD;
    w.trip_ms = trip_ms;
    w.width = width;
    w.entry_bytes = ENTRY_BYTES;
    flow_init(f, HELD, w.now_ns);
}

static void pass(int ms)
{
    w.now_ns += ms_to_ns(ms);
}

/* In a round of its own. */
static void send_entry(size_t bytes)
{
    struct log_entry entry = {.slot = f->next, .value = blob_new(bytes)};
    struct message m = {.round = ++w.round, .entries = &entry, .entries_count = 1};

    flow_on_sent(f, &m, w.now_ns);
    blob_unref(entry.value);
}

static int fill(size_t bytes)
{
    int count = 0;

    for (; flow_has_room(f); count++) {
        send_entry(bytes);
        CU_ASSERT_PTR_NULL_FATAL(flow_check(f));
    }
    return count;
}

static void answer(int64_t sent_ns, uint64_t held)
{
    (void)flow_on_answer(f, sent_ns, w.answered_ns, w.now_ns);
    w.answered_ns = ns_max(w.answered_ns, sent_ns);
    if (held > w.held) {
        w.held = held;
        flow_on_held(f, held, LEASE_MS, HEARTBEAT_MS, w.now_ns);
    }
    CU_ASSERT_PTR_NULL_FATAL(flow_check(f));
}

static void answer_heartbeat(int trip_ms)
{
    pass(trip_ms);
    answer(w.now_ns - ms_to_ns(trip_ms), w.held);
}

static void travel(size_t bytes)
{
    CHECK(w.end - w.first < ANSWERS_MAX);
    w.busy_until_ns = ns_max(w.busy_until_ns, w.now_ns) + ms_to_ns((int64_t)bytes) / w.width;
    w.answers[w.end++ % ANSWERS_MAX] = (struct answer){
        .sent_ns = w.now_ns, .due_ns = w.busy_until_ns + ms_to_ns(w.trip_ms), .held = f->next - 1};
}

static void send_backlog(void)
{
    while (flow_has_room(f)) {
        send_entry(w.entry_bytes);
        travel(w.entry_bytes);
    }
}

/* Sends whatever the flow allows, and heartbeats. Returns the KiB that have arrived. */
static uint64_t run(int total_ms)
{
    uint64_t held = w.held;

    w.longest_ns = 0;
    for (int ms = 0; ms < total_ms; ms++) {
        pass(1);
        while (w.first != w.end && w.answers[w.first % ANSWERS_MAX].due_ns <= w.now_ns) {
            struct answer a = w.answers[w.first++ % ANSWERS_MAX];

            w.longest_ns = ns_max(w.longest_ns, w.now_ns - a.sent_ns);
            answer(a.sent_ns, a.held);
            send_backlog();
        }
        CU_ASSERT_FALSE_FATAL(flow_tick(f, w.held, w.now_ns));
        if (flow_take_sample(f, w.now_ns) || ms % HEARTBEAT_MS == 0)
            travel(0);
        send_backlog();
    }
    return (w.held - held) * w.entry_bytes / KIB;
}

/* ---- the windows ---- */

static void test_flow__only_the_last_entry_goes_beyond_the_window(void)
{
    begin(1, WIDE);
    CU_ASSERT_EQUAL(flow_room_bytes(f), FLOW_BYTES_MIN);
    CU_ASSERT_EQUAL(fill(10 * KIB), 4);
    answer(w.now_ns, HELD + 4);
    CU_ASSERT_EQUAL(f->flight_bytes, 0);
    CU_ASSERT_EQUAL(fill(1024 * KIB), 1);
    send_entry(1);
    CU_ASSERT_PTR_NOT_NULL(flow_check(f));
}

static void test_flow__a_longer_link_holds_more_entries_up_to_the_ring(void)
{
    static const struct {
        int trip_ms, entries;
    } links[] = {{0, FLOW_ENTRIES}, {40, FLOW_ENTRIES + 100}, {250, FLOW_ENTRIES_MAX}};

    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        begin(links[i].trip_ms, WIDE);
        answer_heartbeat(links[i].trip_ms);
        CU_ASSERT_EQUAL(fill(1), links[i].entries);
    }
}

static void test_flow__distance_does_not_keep_the_window_small(void)
{
    begin(250, WIDE);
    (void)run(3000);
    CU_ASSERT_TRUE(f->window_bytes >= (uint64_t)FLOW_ENTRIES_MAX * ENTRY_BYTES);
}

static void test_flow__a_window_that_is_not_filled_does_not_grow(void)
{
    begin(1, WIDE);
    for (int i = 0; i < 100; i++) {
        send_entry(ENTRY_BYTES);
        answer(w.now_ns, f->next - 1);
    }
    CU_ASSERT_EQUAL(f->window_bytes, FLOW_BYTES_MIN);
}

/* Of the smaller entries, FLOW_ENTRIES do not fill the window of bytes. */
static void test_flow__the_window_shrinks_with_the_link(void)
{
    for (size_t bytes = ENTRY_BYTES; bytes <= 4 * ENTRY_BYTES; bytes *= 4) {
        begin(20, 8 * NARROW);
        w.entry_bytes = bytes;
        (void)run(2000);
        CU_ASSERT_TRUE(f->window_bytes > (uint64_t)LEASE_MS * NARROW);
        w.width = NARROW;
        (void)run(5000);
        (void)run(1000);
        CU_ASSERT_TRUE(w.longest_ns < ms_to_ns(LEASE_MS * 2 / 3));
    }
}

static void test_flow__a_new_link_starts_small_and_sends_the_rest_again(void)
{
    begin(70, WIDE);
    (void)run(1000);
    flow_on_link(f, w.held, w.now_ns);
    CU_ASSERT_EQUAL(f->next, w.held + 1);
    CU_ASSERT_EQUAL(flow_room_bytes(f), FLOW_BYTES_MIN);
    CU_ASSERT_EQUAL(f->fastest_ns, NEVER_NS);
}

/* ---- the fastest round trip ---- */

static void test_flow__the_fastest_round_trip_rises_late_and_falls_at_once(void)
{
    begin(1, WIDE);
    answer_heartbeat(1);
    for (int ms = 0; ms < FLOW_AGE_MS; ms += 100)
        answer_heartbeat(100);
    CU_ASSERT_EQUAL(f->fastest_ns, ms_to_ns(1));
    answer_heartbeat(80);
    answer_heartbeat(300);
    answer_heartbeat(300);
    CU_ASSERT_EQUAL(f->fastest_ns, ms_to_ns(80));
    answer_heartbeat(2);
    CU_ASSERT_EQUAL(f->fastest_ns, ms_to_ns(2));
}

static void test_flow__neither_noise_nor_a_pause_ages_it(void)
{
    begin(1, WIDE);
    answer_heartbeat(1);
    for (int ms = 0; ms < 2 * FLOW_DRAIN_MS; ms += FLOW_NOISE_MS) {
        answer_heartbeat(FLOW_NOISE_MS);
        CU_ASSERT_FALSE(flow_take_sample(f, w.now_ns));
    }
    pass(FLOW_DRAIN_MS);
    for (int ms = FLOW_DRAIN_MS; ms > 0; ms -= HEARTBEAT_MS)
        answer(w.now_ns - ms_to_ns(ms), w.held);
    CU_ASSERT_EQUAL(f->fastest_ns, ms_to_ns(1));
}

/* The smaller growth neither opens nor shrinks the window, so it has to be drained. */
static void test_flow__the_window_opens_again_after_a_route_has_grown(void)
{
    static const int trips_ms[] = {100, 250};

    for (size_t i = 0; i < sizeof trips_ms / sizeof trips_ms[0]; i++) {
        begin(trips_ms[i], WIDE);
        (void)run(3000);
        uint64_t from_the_start = run(2000);

        begin(1, 4 * NARROW);
        (void)run(1000);
        w.trip_ms = trips_ms[i];
        w.width = WIDE;
        (void)run(FLOW_DRAIN_MS + 4000);
        CU_ASSERT_TRUE(f->fastest_ns >= ms_to_ns(trips_ms[i]));
        CU_ASSERT_TRUE(run(2000) >= from_the_start * 3 / 4);
    }
}

static void test_flow__a_standing_queue_is_not_taken_for_distance(void)
{
    enum { TRIP_MS = 40, RUN_MS = 6 * FLOW_DRAIN_MS };

    begin(TRIP_MS, NARROW);
    CU_ASSERT_TRUE(run(RUN_MS) > RUN_MS * 95 / 100);
    CU_ASSERT_TRUE(f->fastest_ns <= ms_to_ns(TRIP_MS + 1));
    CU_ASSERT_TRUE(w.longest_ns < ms_to_ns(LEASE_MS - HEARTBEAT_MS));
}

/* ---- sending again ---- */

static void test_flow__entries_are_sent_again_only_when_a_later_round_was_answered(void)
{
    begin(1, WIDE);
    (void)fill(ENTRY_BYTES);
    pass(10 * FLOW_RESEND_MS);
    CU_ASSERT_FALSE(flow_tick(f, HELD, w.now_ns));
    answer_heartbeat(1);
    pass(FLOW_RESEND_MS);
    CU_ASSERT_FALSE(flow_tick(f, HELD, w.now_ns));
    pass(1);
    CU_ASSERT_TRUE(flow_tick(f, HELD, w.now_ns));
    CU_ASSERT_EQUAL(f->next, HELD + 1);
    CU_ASSERT_EQUAL(fill(1), 1);
    f->read_token = 1;
    answer(w.now_ns, HELD + 4);
    CU_ASSERT_EQUAL(f->next, HELD + 5);
    CU_ASSERT_EQUAL(f->read_token, 0);
    CU_ASSERT_EQUAL(fill(1), FLOW_ENTRIES);
}

static void test_flow__a_gap_is_filled_once_until_a_later_round_reports_it(void)
{
    begin(1, WIDE);
    (void)fill(ENTRY_BYTES);
    CU_ASSERT_FALSE(flow_on_gap(f, HELD + 4, w.round));
    CU_ASSERT_TRUE(flow_on_gap(f, HELD + 1, 3));
    CU_ASSERT_EQUAL(f->next, HELD + 2);
    uint64_t round = w.round + 1;

    (void)fill(ENTRY_BYTES);
    CU_ASSERT_FALSE(flow_on_gap(f, HELD + 1, round));
    CU_ASSERT_TRUE(flow_on_gap(f, HELD + 1, round + 1));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_flow__only_the_last_entry_goes_beyond_the_window),
        TEST(test_flow__a_longer_link_holds_more_entries_up_to_the_ring),
        TEST(test_flow__distance_does_not_keep_the_window_small),
        TEST(test_flow__a_window_that_is_not_filled_does_not_grow),
        TEST(test_flow__the_window_shrinks_with_the_link),
        TEST(test_flow__a_new_link_starts_small_and_sends_the_rest_again),
        TEST(test_flow__the_fastest_round_trip_rises_late_and_falls_at_once),
        TEST(test_flow__neither_noise_nor_a_pause_ages_it),
        TEST(test_flow__the_window_opens_again_after_a_route_has_grown),
        TEST(test_flow__a_standing_queue_is_not_taken_for_distance),
        TEST(test_flow__entries_are_sent_again_only_when_a_later_round_was_answered),
        TEST(test_flow__a_gap_is_filled_once_until_a_later_round_reports_it),
    };

    return run_suite("flow", cases, sizeof cases / sizeof cases[0], argc, argv);
}
