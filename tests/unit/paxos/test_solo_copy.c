/* test_solo_copy.c - the tables of positions and the wall clocks that one member hears of. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/paxos/rollback.h"
#include "coordd/paxos/walls.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

/* A peer's table with this position of the member, and this many rows. */
static struct blob *table(uint8_t verdict, struct position position, int rows, int extra_bytes)
{
    struct buffer b = BUFFER_INIT;

    buffer_put_u8(&b, verdict);
    for (int i = 0; i < rows; i++) {
        buffer_put_u64(&b, i == SELF ? solo.machine->incarnation : 0);
        buffer_put_u64(&b, position.ballot);
        buffer_put_u64(&b, position.slot);
    }
    for (int i = 0; i < extra_bytes; i++)
        buffer_put_u8(&b, 0);
    struct blob *bytes = blob_copy(buffer_slice(&b));

    buffer_release(&b);
    return bytes;
}

static void say_table(int from, struct blob *positions)
{
    solo_say(from, (struct message){.kind = MESSAGE_POSITIONS, .positions = positions});
}

static struct position later_promise(void)
{
    return (struct position){.ballot = solo_ballot(OTHER, 1)};
}

/* The row of this machine in a table. */
static struct position row_of(const struct blob *positions, int machine)
{
    struct reader r = reader_of(blob_slice(positions));
    struct position position;

    (void)reader_bytes(&r, 1 + 24 * (size_t)machine + 8);
    position.ballot = reader_u64(&r);
    position.slot = reader_u64(&r);
    return position;
}

static void test_copy__a_forgotten_promise_halts_the_member_at_every_later_start(void)
{
    solo_follow(cluster_new(3));
    say_table(OTHER, table(ROLLBACK_CURRENT, later_promise(), 3, 0));
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    solo_restart();
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    solo_end();
}

static void test_copy__an_outdated_directory_stays_outdated_when_it_is_copied(void)
{
    solo_follow(cluster_new(3));
    blob_unref(solo.machine->positions);
    solo.machine->positions = table(ROLLBACK_OUTDATED, (struct position){0}, 3, 0);
    solo.machine->copied = true;
    solo_restart();
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    solo_end();
}

static void test_copy__a_damaged_table_halts_nobody(void)
{
    solo_follow(cluster_new(3));
    say_table(OTHER, table(ROLLBACK_OUTDATED + 1, later_promise(), 3, 0));
    say_table(OTHER, table(ROLLBACK_CURRENT, later_promise(), 3, 5));
    say_table(OTHER, table(ROLLBACK_CURRENT, later_promise(), PAXOS_MEMBERS_MAX + 1, 0));
    CU_ASSERT_PTR_NULL(solo.machine->halted);
    blob_unref(solo.machine->positions);
    solo.machine->positions = table(ROLLBACK_OUTDATED, later_promise(), 0, 0);
    solo_restart();
    CU_ASSERT_PTR_NULL(solo.machine->halted);
    solo_end();
}

static void test_copy__a_peers_promise_is_saved(void)
{
    solo_follow(cluster_new(3));
    solo_say(OTHER, (struct message){.kind = MESSAGE_PREPARE,
                                     .ballot = later_promise().ballot,
                                     .first_slot = solo.chosen + 1});
    CU_ASSERT_EQUAL(row_of(solo.machine->positions, OTHER).ballot, later_promise().ballot);
    solo_end();
}

static uint64_t recorded_slot(int machine)
{
    struct blob *positions = paxos_positions(solo_core());
    uint64_t slot = row_of(positions, machine).slot;

    blob_unref(positions);
    return slot;
}

/* A sound member would halt when it read such a position (RB1). */
static void test_copy__a_slot_that_a_follower_has_no_row_of_this_ballot_for_is_not_recorded(void)
{
    solo_follow(cluster_new(3));
    uint64_t ballot = solo_stand();
    struct message m = {.kind = MESSAGE_ACCEPTED, .ballot = ballot, .held = solo.chosen};

    solo_say(PEER,
             (struct message){
                 .kind = MESSAGE_PROMISE, .ballot = ballot, .chosen = solo.chosen, .done = true});
    solo_say(PEER, m); /* release 0.1 never says `unlogged` */
    CU_ASSERT_EQUAL(recorded_slot(PEER), 0);
    m.held++;
    m.unlogged = true;
    solo_say(PEER, m);
    CU_ASSERT_EQUAL(recorded_slot(PEER), 0);
    m.unlogged = false;
    solo_say(PEER, m);
    CU_ASSERT_EQUAL(recorded_slot(PEER), m.held);
    solo_end();
}

static void small_accept_quorum(struct paxos_config *config)
{
    config->prepare_quorum = 4;
    config->accept_quorum = 2;
}

static void small_prepare_quorum(struct paxos_config *config)
{
    config->prepare_quorum = 2;
    config->accept_quorum = 4;
}

static bool votes_later(void)
{
    solo_run(ROLLBACK_CONFIRM_MS + 1);
    return (solo.machine->notes_mask >> PAXOS_NOTE_COPY_CONFIRMED & 1) != 0;
}

/* The one peer that it has not heard may have formed a quorum with it. */
static void test_copy__it_waits_for_a_member_of_every_quorum_of_either_kind(void)
{
    for (int accepts = 0; accepts <= 1; accepts++) {
        solo_follow(cluster_new_with(5, LEVEL_LATEST,
                                     accepts ? small_accept_quorum : small_prepare_quorum));
        solo.machine->copied = true;
        solo_restart();
        solo_say(PEER, solo_accept());
        solo_say(OTHER, (struct message){.kind = MESSAGE_PROBED});
        solo_say(3, (struct message){.kind = MESSAGE_PROBED});
        CU_ASSERT_FALSE(votes_later());
        solo_say(4, (struct message){.kind = MESSAGE_PROBED});
        CU_ASSERT_TRUE(votes_later());
        solo_end();
    }
}

static void test_copy__a_leader_that_was_heard_before_a_link_changed_does_not_shorten_the_wait(void)
{
    solo_follow(cluster_new(3));
    solo.machine->copied = true;
    solo_restart();
    solo_say(PEER, solo_accept());
    solo_link(PEER, false);
    solo_link(PEER, true);
    solo_say(PEER, (struct message){.kind = MESSAGE_PROBED});
    solo_say(OTHER, (struct message){.kind = MESSAGE_PROBED});
    CU_ASSERT_FALSE(votes_later());
    solo_end();
}

/* Each peer reports this wall clock, on the link that it has. */
static void report_wall(int64_t wall_ms)
{
    for (int i = 0; i < 3; i++) {
        solo.cluster->machines[i].paused = false;
        paxos_set_wall(solo.cluster->machines[i].paxos, solo.cluster->now_ns,
                       i == SELF ? 0 : wall_ms, true);
    }
    solo_run(10);
}

static void
test_walls__a_wall_clock_that_steps_back_widens_the_range_and_an_absurd_one_does_not(void)
{
    const int64_t wall_ms = INT64_C(1700000000000), back_ms = 60000;

    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    report_wall(wall_ms);
    for (int i = 0; i < 3; i += 2) {
        solo_link(i, false);
        solo_link_silently(i, true); /* the peer itself will greet */
        cluster_run(solo.cluster, 10);
    }
    CU_ASSERT_TRUE(paxos_walls(solo_core(), solo.cluster->now_ns, wall_ms).slowest_ms >
                   wall_ms - back_ms / 2);
    report_wall(wall_ms - back_ms);
    CU_ASSERT_TRUE(paxos_walls(solo_core(), solo.cluster->now_ns, wall_ms).slowest_ms <
                   wall_ms - back_ms / 2);
    report_wall(2 * (int64_t)WALLS_MS_MAX);
    CU_ASSERT_EQUAL(paxos_walls(solo_core(), solo.cluster->now_ns, wall_ms).fastest_ms, wall_ms);
    solo_end();
}

static void test_copy__the_leader_shares_its_table_also_while_writes_never_pause(void)
{
    int shared = 0;

    solo_lead(cluster_new(3));
    for (int ms = 0; ms < 3 * ROLLBACK_SHARE_EVERY_MS; ms++) {
        CU_ASSERT_TRUE_FATAL(cluster_propose(solo.cluster, SELF, "x"));
        cluster_run(solo.cluster, 1);
        cluster_feed(solo.cluster, PEER, SELF,
                     &(struct message){.kind = MESSAGE_ACCEPTED,
                                       .ballot = solo.ballot,
                                       .held = paxos_last_slot(solo_core())});
        shared += solo_sent(OTHER, MESSAGE_POSITIONS) != NULL;
        solo_run(0);
    }
    CU_ASSERT_TRUE(shared >= 3 && shared <= 5);
    solo_end();
}

static void test_copy__a_new_promise_does_not_hide_forgotten_votes(void)
{
    solo_follow(cluster_new(3));
    solo_restart();
    solo_run(2 * PAXOS_LEASE_MS_DEFAULT);
    solo_say(OTHER, (struct message){.kind = MESSAGE_PREPARE,
                                     .ballot = later_promise().ballot,
                                     .first_slot = solo.chosen + 1});
    solo_run(1);
    CU_ASSERT_EQUAL(solo.machine->promised, later_promise().ballot);
    say_table(PEER, table(ROLLBACK_CURRENT, (struct position){solo.ballot, solo.chosen + 1}, 3, 0));
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    solo_end();
}

static void test_copy__a_log_that_is_older_than_the_members_own_table_halts_it(void)
{
    solo_follow(cluster_new(3));
    blob_unref(solo.machine->positions);
    solo.machine->positions = table(ROLLBACK_CURRENT, later_promise(), 3, 0);
    solo_restart();
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    solo_end();
}

static void test_copy__a_candidate_saves_the_promises_that_it_gets(void)
{
    solo_follow(cluster_new(5));
    uint64_t ballot = solo_stand();

    solo_say(OTHER, (struct message){.kind = MESSAGE_PROMISE,
                                     .ballot = ballot,
                                     .first_slot = solo.chosen + 1,
                                     .chosen = solo.chosen});
    CU_ASSERT_EQUAL(row_of(solo.machine->positions, OTHER).ballot, ballot);
    solo_end();
}

static void test_copy__a_leader_that_stops_shares_the_positions_of_its_last_write(void)
{
    solo_lead(cluster_new(3));
    for (int i = 0; i < 2; i++) { /* the first write after a pause is shared at once */
        CU_ASSERT_TRUE_FATAL(cluster_propose(solo.cluster, SELF, "x"));
        solo_acknowledge(PEER);
    }
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_STOP});
    CU_ASSERT_EQUAL(row_of(solo_expect(OTHER, MESSAGE_POSITIONS)->positions, PEER).slot,
                    solo.chosen + 2);
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_copy__a_forgotten_promise_halts_the_member_at_every_later_start),
        TEST(test_copy__an_outdated_directory_stays_outdated_when_it_is_copied),
        TEST(test_copy__a_damaged_table_halts_nobody),
        TEST(test_copy__a_peers_promise_is_saved),
        TEST(test_copy__a_slot_that_a_follower_has_no_row_of_this_ballot_for_is_not_recorded),
        TEST(test_copy__it_waits_for_a_member_of_every_quorum_of_either_kind),
        TEST(test_copy__a_leader_that_was_heard_before_a_link_changed_does_not_shorten_the_wait),
        TEST(test_walls__a_wall_clock_that_steps_back_widens_the_range_and_an_absurd_one_does_not),
        TEST(test_copy__the_leader_shares_its_table_also_while_writes_never_pause),
        TEST(test_copy__a_new_promise_does_not_hide_forgotten_votes),
        TEST(test_copy__a_log_that_is_older_than_the_members_own_table_halts_it),
        TEST(test_copy__a_candidate_saves_the_promises_that_it_gets),
        TEST(test_copy__a_leader_that_stops_shares_the_positions_of_its_last_write),
    };

    return run_suite("solo_copy", cases, sizeof cases / sizeof cases[0], argc, argv);
}
