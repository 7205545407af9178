/* test_distance.c - counts round trips in virtual time, with members in sites of 2, 2 and 1. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/paxos/flow.h"
#include "coordd/paxos/walls.h"
#include "coordd/replica/inner.h"
#include "coordd/service/batch.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_request.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum {
    TRIP_MS = 70,
    OVERHEAD_MS = 5, /* steps of the cell's clock, and the wait for a slot */
    WRITERS_MAX = 64,
    FAR = CELL_MEMBERS - 1,
};

static void separate(struct cell *c, const char *sites)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        for (int k = 0; k < CELL_MEMBERS; k++)
            c->one_way_ms[i][k] = sites[i] == sites[k] ? 0 : TRIP_MS / 2;
}

static struct cell *started(struct cell *c, const char *sites, int leader)
{
    separate(c, sites);
    cell_start_all(c);
    (void)cell_leader(c);
    cell_run(c, 1000);
    if (cell_leader(c) != leader)
        cell_hand_over(c, cell_leader(c), leader);
    cell_run(c, 500);
    return c;
}

static char *new_content(size_t bytes)
{
    return memset(check_calloc(1, bytes + 1), 'x', bytes);
}

static void send_put(struct cell *c, const struct cell_session *s, uint64_t seq,
                     const char *content)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[1] = {&request};
    struct message_put put;

    message_put_init(&put, "/a", content);
    request.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    request.write = &put.write;
    request.seq = seq;
    m.lowest = seq > WRITERS_MAX ? seq - WRITERS_MAX : 1;
    m.requests = requests;
    m.n_requests = 1;
    cell_send(c, s->stream, &m.base);
}

/* Keeps `writers` writes under way for 15 round trips. Returns the longest of the last third. */
static int longest_write_ms(int writers, size_t bytes)
{
    enum { RUN_MS = 15 * TRIP_MS };
    struct cell *c = started(cell_new(), "aabbc", 0);
    struct cell_session s = cell_session(c, 0, 1);
    char *content = new_content(bytes);
    int sent_ms[WRITERS_MAX], sent = 0, answered = 0, longest_ms = 0, next_ms = 0;

    for (int ms = 0; ms < RUN_MS; ms++) {
        Coord__V1__SessionReply *reply = cell_replies(c, s.stream);

        for (size_t i = 0; i < reply->n_items; i++) {
            if (reply->items[i]->kind_case != COORD__V1__ITEM__KIND_ANSWERED)
                continue;
            int took_ms = ms - sent_ms[answered++ % WRITERS_MAX];

            CU_ASSERT_EQUAL(reply->items[i]->answered->answer->status, COORD__V1__STATUS__OK);
            if (ms > RUN_MS * 2 / 3 && took_ms > longest_ms)
                longest_ms = took_ms;
        }
        coord__v1__session_reply__free_unpacked(reply, NULL);
        /* Writers that are not kept apart fall into step, and then share one slot. */
        if (sent - answered < writers && ms >= next_ms) {
            next_ms = ms + TRIP_MS / writers;
            sent_ms[sent++ % WRITERS_MAX] = ms;
            send_put(c, &s, (uint64_t)sent, content);
        }
        cell_run(c, 1);
    }
    CU_ASSERT_TRUE(longest_ms >= TRIP_MS);
    cell_free(c);
    free(content);
    return longest_ms;
}

static void test_distance__a_write_takes_one_round_trip(void)
{
    for (int writers = 1; writers < WRITERS_MAX; writers *= 4)
        CU_ASSERT_TRUE(longest_write_ms(writers, 100) <= TRIP_MS + OVERHEAD_MS);
    /* These writes arrive in every step of the clock, so a batch gathers for as long as it may. */
    CU_ASSERT_TRUE(longest_write_ms(WRITERS_MAX, 100) <= TRIP_MS + OVERHEAD_MS + BATCH_GATHER_MS);
}

static void test_distance__a_large_write_takes_one_round_trip(void)
{
    CU_ASSERT_TRUE(longest_write_ms(4, 100 * 1000) <= TRIP_MS + OVERHEAD_MS);
}

/* Without a wake-up it would wait for the next message. */
static void test_distance__a_write_behind_a_burst_waits_only_briefly(void)
{
    struct cell *c = started(cell_new(), "aabbc", 0);
    struct cell_session s = cell_session(c, 0, 1);
    uint64_t stream;

    cell_run(c, TRIP_MS / 2);
    for (uint64_t seq = 1; seq <= WRITERS_MAX; seq++)
        send_put(c, &s, seq, "x");
    cell_run(c, 2);
    stream = cell_put(c, 0, "/b", "x");
    cell_run(c, TRIP_MS + OVERHEAD_MS);
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), COORD__V1__STATUS__OK);
    cell_free(c);
}

/* The leader dies with a write under way. Returns the time until its successor has committed. */
static int fail_over_ms(uint64_t seed, int old, int *ret_leader)
{
    struct cell *c = cell_new();
    int64_t died_ns;
    int ms;

    c->seed = seed;
    (void)started(c, "aabbc", old);
    (void)cell_put(c, old, "/a", "x");
    cell_run(c, 1 + (int)(seed % TRIP_MS));
    died_ns = c->now_ns;
    cell_crash(c, old);
    *ret_leader = cell_leader(c);
    CU_ASSERT_EQUAL(cell_put_done(c, *ret_leader, "/a", "y"), COORD__V1__STATUS__OK);
    ms = (int)((c->now_ns - died_ns) / NS_PER_MS);
    cell_free(c);
    return ms;
}

static void test_distance__a_neighbour_succeeds_a_killed_leader_in_eight_round_trips(void)
{
    for (uint64_t run = 0; run < 12; run++) {
        int old = (int)(run % 4), leader;

        CU_ASSERT_TRUE(fail_over_ms(run * 17, old, &leader) <= 8 * TRIP_MS);
        CU_ASSERT_EQUAL(leader, old ^ 1);
    }
}

static void test_distance__a_leader_without_a_neighbour_is_replaced_in_ten(void)
{
    enum { RUNS = 12 };
    int leader, ms = 0;

    for (uint64_t run = 0; run < RUNS; run++)
        ms += fail_over_ms(run * 17, FAR, &leader);
    CU_ASSERT_TRUE(ms / RUNS <= 10 * TRIP_MS);
}

static int heir_of_the_first(struct cell *c)
{
    int heir = 0;

    cell_ask_hand_over(c, 0, -1);
    for (int ms = 0; ms < 1500 && heir == 0; ms++) {
        cell_run(c, 1);
        heir = cell_leader(c);
    }
    cell_free(c);
    return heir;
}

static void test_distance__a_hand_over_prefers_the_nearest_member(void)
{
    CU_ASSERT_EQUAL(heir_of_the_first(started(cell_new(), "aabbc", 0)), 1);
    CU_ASSERT_EQUAL(heir_of_the_first(started(cell_new(), "abbac", 0)), 3);
}

static void set_priority(struct cell *c, int member, uint32_t priority)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    uint64_t stream = cell_open(c, 0, REPLICA_STREAM_EXECUTE);

    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN;
    m.admin = PRIORITY((uint32_t)member + 1, priority);
    cell_send(c, stream, &m.base);
    cell_run(c, 5 * TRIP_MS);
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), COORD__V1__STATUS__OK);
}

static void test_distance__a_priority_counts_more_than_nearness(void)
{
    struct cell *c = started(cell_new(), "aabbc", 0);

    set_priority(c, 0, 2);
    set_priority(c, 2, 1);
    CU_ASSERT_EQUAL(heir_of_the_first(c), 2);
}

static int reported_trip_ms(struct cell *c, int i)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    uint64_t stream = cell_open(c, i, REPLICA_STREAM_EXECUTE);
    Coord__V1__Answer *answer;
    int ms;

    read.op_case = COORD__V1__READ__OP_STATUS;
    read.status = &status;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    m.read = &read;
    cell_send(c, stream, &m.base);
    answer = message_take(&c->streams[stream].out, &coord__v1__answer__descriptor);
    CU_ASSERT_EQUAL_FATAL(answer->body_case, COORD__V1__ANSWER__BODY_MEMBER);
    ms = (int)(answer->member->quorum_trip_us / 1000);
    coord__v1__answer__free_unpacked(answer, NULL);
    return ms;
}

static void test_distance__each_member_reports_its_round_trip_to_a_majority(void)
{
    struct cell *c = started(cell_new(), "aaaab", FAR);

    for (int i = 0; i < CELL_MEMBERS; i++)
        CU_ASSERT_EQUAL(reported_trip_ms(c, i), i == FAR ? TRIP_MS : 2);
    separate(c, "baaaa");
    cell_run(c, 2 * WALLS_ASK_MS + 1000);
    for (int i = 0; i < CELL_MEMBERS; i++)
        CU_ASSERT_EQUAL(reported_trip_ms(c, i), i == 0 ? TRIP_MS : 2);
    cell_free(c);
}

/* One writer leaves no pause for a heartbeat, so every answer waits for a sync. */
static void write_steadily(struct cell *c, int sync_ms, int total_ms)
{
    for (int ms = 0; ms < total_ms; ms += sync_ms + 2) {
        uint64_t stream = cell_put(c, 0, "/a", "x");

        for (int i = 0; i < CELL_MEMBERS; i++)
            c->members[i].disk_stuck = true;
        cell_run(c, sync_ms);
        for (int i = 0; i < CELL_MEMBERS; i++)
            c->members[i].disk_stuck = false;
        cell_run(c, 2);
        CU_ASSERT_EQUAL(cell_put_answer(c, stream), COORD__V1__STATUS__OK);
    }
}

static void test_distance__the_leader_notices_a_longer_route_and_takes_no_sync_for_one(void)
{
    struct cell *c = started(cell_new(), "aaaaa", 0);

    for (int ms = 0; ms < 2 * FLOW_AGE_MS; ms += 250) {
        write_steadily(c, 25, 250);
        CU_ASSERT_EQUAL(reported_trip_ms(c, 0), 2);
    }
    separate(c, "baaaa");
    cell_run(c, 2 * FLOW_AGE_MS + 1000); /* the first rise is to the time of a sync */
    CU_ASSERT_EQUAL(reported_trip_ms(c, 0), TRIP_MS);
    separate(c, "aaaaa");
    cell_run(c, 200);
    CU_ASSERT_EQUAL(reported_trip_ms(c, 0), 2);
    cell_free(c);
}

/* A follower whose figure lagged behind the leader's would seem to be the better leader. */
static void test_distance__all_members_report_a_longer_route_soon_after_the_leader(void)
{
    struct cell *c = started(cell_new(), "aaaaa", 0);

    separate(c, "abcde");
    cell_run(c, 2 * FLOW_AGE_MS + 2000);
    for (int i = 0; i < CELL_MEMBERS; i++)
        CU_ASSERT_EQUAL(reported_trip_ms(c, i), TRIP_MS);
    cell_free(c);
}

static uint32_t lost_chunk; /* 0: none */

static bool loses_a_chunk(struct cell *c, const struct cell_letter *l)
{
    Coord__V1__Message *m = cell_message(l);
    bool lost = m->body_case == COORD__V1__MESSAGE__BODY_TRANSFERRED && lost_chunk != 0 &&
                m->transferred->chunk == lost_chunk;

    (void)c;
    lost_chunk = lost ? 0 : lost_chunk;
    coord__v1__message__free_unpacked(m, NULL);
    return lost;
}

enum { CHUNKS = 200 };

static int catch_up_trips(void)
{
    struct cell *c = cell_new();
    char *content = new_content(c->members[0].chunk_bytes), path[16];
    struct replica_view view, leader;
    int trips = 0;

    c->config.checkpoint_slots = 10;
    c->config.log_keep_slots = 5;
    c->config.log_keep_entries = 4;
    (void)started(c, "aaaab", 0);
    cell_crash(c, FAR);
    for (int i = 0; i < CHUNKS; i++) {
        (void)snprintf(path, sizeof path, "/n%d", i);
        CU_ASSERT_EQUAL_FATAL(cell_put_done(c, 0, path, content), COORD__V1__STATUS__OK);
    }
    cell_run(c, 500);
    cell_view(c, 0, &leader);
    c->intercept = loses_a_chunk;
    cell_start(c, FAR);
    do {
        cell_run(c, TRIP_MS);
        cell_view(c, FAR, &view);
    } while (++trips < 2 * CHUNKS && view.applied < leader.applied);
    CU_ASSERT_TRUE(leader.floor > CHUNKS / 2 && cell_same_state(c, 0, FAR));
    cell_free(c);
    free(content);
    return trips;
}

static void test_distance__a_snapshot_has_several_chunks_in_flight(void)
{
    CU_ASSERT_TRUE(catch_up_trips() < CHUNKS / 5);
}

static void test_distance__a_lost_chunk_is_sent_again_with_those_behind_it(void)
{
    lost_chunk = CHUNKS * 3 / 4;
    CU_ASSERT_TRUE(catch_up_trips() < CHUNKS / 4);
    CU_ASSERT_EQUAL(lost_chunk, 0);
}

static void test_distance__a_short_lease_is_lengthened_only_between_sites(void)
{
    for (int is_distant = 0; is_distant < 2; is_distant++) {
        struct cell *c = started(cell_new(), is_distant ? "aabbc" : "aaabc", 0);
        struct cell_session s = cell_session(c, 0, 1);
        uint32_t least_ms = is_distant ? 1100 + 32 * TRIP_MS : CELL_SESSION_TTL_MS;
        struct state_session granted;

        CU_ASSERT_TRUE_FATAL(
            state_session_next(c->members[0].replica->state, s.session - 1, &granted));
        CU_ASSERT(granted.ttl_ms >= least_ms);
        CU_ASSERT(granted.ttl_ms <= least_ms + (is_distant ? 32 * OVERHEAD_MS : 0));
        cell_free(c);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_distance__a_write_takes_one_round_trip),
        TEST(test_distance__a_short_lease_is_lengthened_only_between_sites),
        TEST(test_distance__a_large_write_takes_one_round_trip),
        TEST(test_distance__a_write_behind_a_burst_waits_only_briefly),
        TEST(test_distance__a_neighbour_succeeds_a_killed_leader_in_eight_round_trips),
        TEST(test_distance__a_leader_without_a_neighbour_is_replaced_in_ten),
        TEST(test_distance__a_hand_over_prefers_the_nearest_member),
        TEST(test_distance__a_priority_counts_more_than_nearness),
        TEST(test_distance__each_member_reports_its_round_trip_to_a_majority),
        TEST(test_distance__the_leader_notices_a_longer_route_and_takes_no_sync_for_one),
        TEST(test_distance__all_members_report_a_longer_route_soon_after_the_leader),
        TEST(test_distance__a_snapshot_has_several_chunks_in_flight),
        TEST(test_distance__a_lost_chunk_is_sent_again_with_those_behind_it),
    };

    return run_suite("distance", cases, sizeof cases / sizeof cases[0], argc, argv);
}
