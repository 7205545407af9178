/* test_slow_disks.c - what clients and operators see while disks hang, in virtual time. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/leader.h"
#include "coordd/paxos/paxos.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_request.h"
#include "tests/unit/replica/cell.h"

enum {
    STALL_MS = LEADER_STALL_LEASES * PAXOS_LEASE_MS_DEFAULT,
    SYNC_MS = 10 * 1000,
    BEAT_EVERY_MS = CELL_SESSION_TTL_MS / 4,
};

static struct cell *started(struct cell *c)
{
    cell_start_all(c);
    (void)cell_leader(c);
    cell_run(c, CELL_SETTLE_MS);
    return c;
}

static void hang_all(struct cell *c, bool hang)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = hang;
}

static void test_slow_disks__sessions_are_renewed_behind_their_waiting_writes(void)
{
    for (int distrusts_clocks = 0; distrusts_clocks < 2; distrusts_clocks++) {
        struct cell *c = cell_new();

        c->config.distrusts_clocks = distrusts_clocks;
        int leader = cell_leader(started(c)), status = -1;
        struct cell_session s = cell_session(c, leader, 1);

        CU_ASSERT_EQUAL(cell_put_done(c, leader, "/a", "old"), COORD__V1__STATUS__OK);
        hang_all(c, true);
        cell_acquire(c, &s, 1, "/a");
        uint64_t put = cell_put(c, leader, "/a", "new");

        for (int ms = 0; ms < SYNC_MS; ms += BEAT_EVERY_MS) {
            CU_ASSERT_EQUAL(cell_beat(c, leader, &s, CELL_BEAT_MS, &status), 1);
            CU_ASSERT_EQUAL(status, COORD__V1__STATUS__OK);
            cell_run(c, BEAT_EVERY_MS);
        }
        CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", CELL_BEAT_MS), "old");
        hang_all(c, false);
        cell_run(c, 100);
        CU_ASSERT_EQUAL(cell_put_answer(c, put), COORD__V1__STATUS__OK);
        CU_ASSERT_EQUAL(cell_attach(c, leader, &s), COORD__V1__STATUS__OK);
        cell_free(c);
    }
}

static void test_slow_disks__an_idle_leader_tries_the_other_disks_before_it_goes(void)
{
    for (int others_hang = 0; others_hang < 2; others_hang++) {
        struct cell *c = started(cell_new());
        int leader = cell_leader(c);

        c->members[leader].disk_stuck = true;
        CU_ASSERT_EQUAL(cell_put_done(c, leader, "/a", "x"), COORD__V1__STATUS__OK);
        if (others_hang)
            hang_all(c, true);
        cell_run(c, STALL_MS + PAXOS_LEASE_MS_DEFAULT / 2);
        CU_ASSERT_EQUAL(cell_leader(c) == leader, others_hang);
        cell_free(c);
    }
}

static void test_slow_disks__a_priority_waits_for_its_member_s_disk(void)
{
    enum { WAIT_MS = 3 * STALL_SLOW_MS };
    struct cell *c = started(cell_new());
    int leader = cell_leader(c), preferred = (leader + 1) % CELL_MEMBERS;
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    struct replica_view before, after;

    cell_view(c, leader, &before);
    c->members[preferred].disk_stuck = true;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN;
    m.admin = PRIORITY((uint32_t)preferred + 1, 1);
    cell_send(c, cell_open(c, leader, REPLICA_STREAM_EXECUTE), &m.base);
    cell_run(c, WAIT_MS);
    cell_view(c, leader, &after);
    CU_ASSERT_TRUE(after.serving && after.ballot == before.ballot);
    c->members[preferred].disk_stuck = false;
    cell_run(c, WAIT_MS);
    CU_ASSERT_EQUAL(cell_leader(c), preferred);
    cell_free(c);
}

/* Returns the stream of the request. `to` is a member's id, or 0. */
static uint64_t ask_step_down(struct cell *c, int leader, uint32_t to)
{
    uint64_t stream = cell_open(c, leader, REPLICA_STREAM_EXECUTE);
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__StepDown step_down = COORD__V1__STEP_DOWN__INIT;

    step_down.to = to;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_STEP_DOWN;
    m.step_down = &step_down;
    cell_send(c, stream, &m.base);
    return stream;
}

static int step_down(struct cell *c, int leader, uint32_t to)
{
    uint64_t stream = ask_step_down(c, leader, to);

    cell_run(c, 2 * PAXOS_LEASE_MS_DEFAULT);
    return cell_put_answer(c, stream);
}

/* The cell is idle, so the leader has not timed the disks before the request. */
static void test_slow_disks__a_step_down_is_refused_exactly_if_most_disks_hang(void)
{
    for (uint32_t mask = 0; mask < 1u << CELL_MEMBERS; mask++) {
        struct cell *c = started(cell_new());
        int leader = cell_leader(c), status = -1;
        struct cell_session s = cell_session(c, leader, 1);
        bool is_refused = mask_count(mask) > CELL_MEMBERS / 2;

        for (int i = 0; i < CELL_MEMBERS; i++)
            c->members[i].disk_stuck = (mask >> i & 1) != 0;
        CU_ASSERT_EQUAL(step_down(c, leader, 0),
                        is_refused ? COORD__V1__STATUS__UNAVAILABLE : COORD__V1__STATUS__OK);
        if (is_refused) {
            CU_ASSERT_EQUAL(cell_beat(c, leader, &s, CELL_BEAT_MS, &status), 1);
            CU_ASSERT_EQUAL(status, COORD__V1__STATUS__OK);
            hang_all(c, false);
            cell_run(c, STALL_MS);
            CU_ASSERT_EQUAL(cell_leader(c), leader);
        }
        cell_free(c);
    }
}

static void test_slow_disks__a_step_down_is_refused_for_some_seconds_after_a_stall(void)
{
    struct cell *c = started(cell_new());
    int leader = cell_leader(c), heir = (leader + 1) % CELL_MEMBERS;
    uint64_t next_slot = paxos_next_slot(replica_paxos(c->members[leader].replica));

    hang_all(c, true);
    for (int i = 0; i < 4; i++)
        CU_ASSERT_EQUAL(step_down(c, leader, (uint32_t)heir + 1), COORD__V1__STATUS__UNAVAILABLE);
    CU_ASSERT_EQUAL(paxos_next_slot(replica_paxos(c->members[leader].replica)), next_slot + 1);
    hang_all(c, false);
    for (int i = 0; i < 2; i++)
        CU_ASSERT_EQUAL(cell_put_done(c, leader, "/a", "quick"), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(step_down(c, leader, (uint32_t)heir + 1), COORD__V1__STATUS__UNAVAILABLE);
    cell_run(c, STALL_SLOW_MS);
    cell_hand_over(c, leader, heir);
    cell_free(c);
}

static void test_slow_disks__a_second_step_down_is_sent_away_while_the_first_waits(void)
{
    struct cell *c = started(cell_new());
    int leader = cell_leader(c);
    uint64_t first = ask_step_down(c, leader, 0);

    CU_ASSERT_EQUAL(step_down(c, leader, 0), COORD__V1__STATUS__NOT_LEADER);
    CU_ASSERT_EQUAL(cell_put_answer(c, first), COORD__V1__STATUS__OK);
    cell_free(c);
}

/* The preferred member's own disk is quick. The others hang from a time when the cell is idle. */
static void test_slow_disks__a_priority_waits_for_a_minute_after_most_disks_hung(void)
{
    struct cell *c = started(cell_new());
    int leader = cell_leader(c), preferred = (leader + 1) % CELL_MEMBERS;
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;

    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN;
    m.admin = PRIORITY((uint32_t)preferred + 1, 1);
    cell_send(c, cell_open(c, leader, REPLICA_STREAM_EXECUTE), &m.base);
    cell_run(c, PAXOS_LEASE_MS_DEFAULT);
    hang_all(c, true);
    c->members[preferred].disk_stuck = false;
    cell_run(c, SYNC_MS);
    hang_all(c, false);
    cell_run(c, STALL_STAY_MS - STALL_MS);
    CU_ASSERT_EQUAL(cell_leader(c), leader);
    cell_run(c, 2 * STALL_MS);
    CU_ASSERT_EQUAL(cell_leader(c), preferred);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_slow_disks__sessions_are_renewed_behind_their_waiting_writes),
        TEST(test_slow_disks__an_idle_leader_tries_the_other_disks_before_it_goes),
        TEST(test_slow_disks__a_priority_waits_for_its_member_s_disk),
        TEST(test_slow_disks__a_step_down_is_refused_exactly_if_most_disks_hang),
        TEST(test_slow_disks__a_step_down_is_refused_for_some_seconds_after_a_stall),
        TEST(test_slow_disks__a_second_step_down_is_sent_away_while_the_first_waits),
        TEST(test_slow_disks__a_priority_waits_for_a_minute_after_most_disks_hung),
    };

    return run_suite("slow_disks", cases, sizeof cases / sizeof cases[0], argc, argv);
}
