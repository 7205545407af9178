/* test_member_admin.c - requests about members and levels, carried out by whole replicas. */
#include <string.h>

#include "coordd/replica/inner.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"
#include "tests/unit/replica/message.h"

enum { OK = COORD__V1__STATUS__OK };

enum { LEVEL_BEFORE = LEVEL_LATEST - 1 }; /* of the old program in a rolling upgrade */

static const Coord__V1__MemberStatus *status(struct cell *c)
{
    return admin_do(c, NULL)->member;
}

static struct cell *led_by_the_first(uint32_t level)
{
    struct cell *c = admin_cell_new(3, level);

    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
    cell_run(c, 100);
    return c;
}

static void upgrade(struct cell *c, int i)
{
    c->config.level = LEVEL_LATEST;
    cell_crash(c, i);
    cell_start(c, i);
    cell_run(c, 1000);
}

/* The size of the last member list that the session got, or 0. */
static size_t addresses_told(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionReply *reply = cell_replies(c, s->stream);
    size_t count = 0;

    for (size_t i = 0; i < reply->n_items; i++)
        if (reply->items[i]->kind_case == COORD__V1__ITEM__KIND_MEMBERS)
            count = reply->items[i]->members->n_members;
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return count;
}

static void test_admin__a_lost_member_is_replaced_and_sessions_learn_the_addresses(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);
    struct cell_session s = cell_session(c, 0, 1);
    const Coord__V1__MemberStatus *m;
    int beat = -1;

    CU_ASSERT(admin_answer(c, admin_send(c, 1, ADD(4)))->status == COORD__V1__STATUS__NOT_LEADER);
    CU_ASSERT(strstr(admin_ask(c, REPLACE(.id = 3, .secret = SECRET(4)))->message, "alive") !=
              NULL);
    CU_ASSERT_EQUAL(status(c)->list_version, 1);
    cell_crash(c, 2);
    cell_run(c, 500);
    m = admin_do(c, REPLACE(.id = 3, .secret = SECRET(4)))->member;
    CU_ASSERT_FATAL(m->invited == 4 && m->n_members == 3 && m->n_list == 4);
    CU_ASSERT(m->list[3]->replaces == 3 && m->list[1]->ready && m->list[2]->silent_ms >= 400);
    admin_join(c, 4);
    CU_ASSERT_EQUAL(addresses_told(c, &s), 4);
    for (int t = 0; t < 1000; t += 500) {
        CU_ASSERT(cell_beat(c, cell_leader(c), &s, CELL_BEAT_MS, &beat) == 1 && beat == OK);
        cell_run(c, 500);
    }
    CU_ASSERT_EQUAL(status(c)->configuration, 1); /* it has not waited for the dead member */
    CU_ASSERT_FATAL(admin_voters_become(c, "1,2,4"));
    CU_ASSERT(state_handed_over(replica_state(c->members[0].replica)));
    CU_ASSERT(status(c)->configuration == 1 && status(c)->ballot < 1u << 24);
    cell_send_attach(c, cell_leader(c), &s);
    cell_run(c, CELL_BEAT_MS);
    CU_ASSERT_EQUAL(addresses_told(c, &s), 3);
    cell_crash(c, 0);
    CU_ASSERT_STRING_EQUAL(cell_get(c, cell_leader(c), "/a", 100), "first");
    cell_free(c);
}

static void test_admin__a_change_is_answered_when_the_leader_has_stored_it(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);
    uint64_t stream;

    c->members[0].disk_stuck = true;
    stream = admin_send(c, 0, ADD(4));
    cell_run(c, 100);
    CU_ASSERT_EQUAL(replica_members(c->members[0].replica)->version, 2);
    CU_ASSERT_EQUAL(c->streams[stream].out.length, 0);
    c->members[0].disk_stuck = false;
    cell_run(c, 10);
    CU_ASSERT_EQUAL(admin_answer(c, stream)->member->invited, 4);
    cell_free(c);
}

static void test_admin__a_cell_grows_from_one_and_shrinks_to_another(void)
{
    struct cell *c = admin_cell_new(1, LEVEL_LATEST);

    for (uint8_t id = 2; id <= 5; id++) {
        admin_do(c, ADD(id));
        admin_join(c, id);
        cell_run(c, 400); /* finished transfers do not keep the next one waiting */
        CU_ASSERT(status(c)->list[id - 1]->ready);
    }
    cell_ask_hand_over(c, 0, 1);
    CU_ASSERT(strstr(admin_answer(c, c->last_stream)->message, "not a voter") != NULL);
    admin_do(c, PROMOTE(IDS(2, 3, 4, 5)));
    CU_ASSERT_FATAL(admin_voters_become(c, "1,2,3,4,5"));
    admin_do(c, REMOVE(IDS(1, 2, 3, 4)));
    CU_ASSERT_FATAL(admin_voters_become(c, "5"));
    cell_run(c, 500);
    CU_ASSERT(c->members[0].halted && c->members[3].halted && !c->members[4].halted);
    CU_ASSERT_STRING_EQUAL(cell_get(c, 4, "/a", 100), "first");
    cell_free(c);
}

static void test_admin__a_spare_takes_over_from_a_dead_leader(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);

    admin_do(c, ADD(4));
    admin_join(c, 4);
    admin_do(c, AUTO(3000));
    cell_crash(c, 0);
    cell_run(c, 2900);
    CU_ASSERT_EQUAL(status(c)->configuration, 0);
    CU_ASSERT(admin_voters_become(c, "2,3,4"));
    cell_start(c, 0);
    cell_crash(c, 1);
    cell_run(c, 2900);
    CU_ASSERT(admin_voters_become(c, "1,3,4"));
    cell_free(c);
}

static void test_admin__a_newcomer_that_dies_during_the_hand_over_gets_no_vote(void)
{
    struct cell *c = admin_cell_new(1, LEVEL_LATEST);

    admin_do(c, ADD(2));
    admin_join(c, 2);
    cell_run(c, 1000);
    admin_do(c, PROMOTE(IDS(2), .even = true));
    CU_ASSERT(c->members[0].replica->admin.phase == ADMIN_HANDING_OVER);
    c->members[0].disk_stuck = true;
    cell_run(c, 5); /* the fixture would deliver its last Hello after the link is down */
    cell_crash(c, 1);
    c->members[0].disk_stuck = false;
    cell_run(c, 100);
    CU_ASSERT_EQUAL(cell_put_done(c, cell_leader(c), "/a", "second"), OK);
    cell_start(c, 1);
    CU_ASSERT(admin_voters_become(c, "1,2"));
    cell_free(c);
}

static void test_admin__voters_that_cannot_write_do_not_take_over(void)
{
    for (uint32_t last = 1; last <= 2; last++) { /* the leader, then a follower */
        struct cell *c = led_by_the_first(LEVEL_LATEST);

        admin_do(c, REMOVE(IDS(3 - last, 3)));
        c->members[last - 1].disk_stuck = true;
        cell_run(c, 2000);
        CU_ASSERT_EQUAL(cell_put_done(c, cell_leader(c), "/a", "second"), OK);
        c->members[last - 1].disk_stuck = false;
        CU_ASSERT(admin_voters_become(c, last == 1 ? "1" : "2"));
        cell_free(c);
    }
}

static void test_admin__a_spares_successor_that_gets_ready_cancels_no_change_of_voters(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);
    struct replica_view view;

    admin_do(c, ADD(4));
    admin_join(c, 4);
    admin_do(c, REPLACE(.id = 4, .secret = SECRET(5), .force = true));
    admin_join(c, 5);
    c->members[4].paused = true;
    cell_view(c, 0, &view);
    uint64_t ballot = view.ballot;
    admin_do(c, REMOVE(IDS(1, 3)));
    c->members[1].disk_stuck = true;
    cell_run(c, 50);
    c->members[4].paused = false;
    cell_run(c, 500);
    cell_view(c, 0, &view);
    CU_ASSERT(view.serving && view.ballot == ballot); /* it still waits for member 2 */
    c->members[1].disk_stuck = false;
    CU_ASSERT(admin_voters_become(c, "2"));
    cell_run(c, 1000);
    CU_ASSERT(status(c)->n_list == 2 && status(c)->configuration == 1);
    cell_free(c);
}

static void test_admin__a_voter_cannot_join_again_with_an_empty_log(void)
{
    struct cell *c = admin_cell_new(1, LEVEL_LATEST);
    Coord__V1__Admin *again = JOIN(c->config.cell, 2, cell_config(c, 1).incarnation, "h2:1");

    admin_do(c, ADD(2));
    admin_join(c, 2);
    admin_do(c, PROMOTE(IDS(2), .even = true));
    CU_ASSERT_FATAL(admin_voters_become(c, "1,2"));
    CU_ASSERT(strstr(admin_ask(c, again)->message, "already used") != NULL);
    cell_free(c);
}

/* Sends a write and, behind it, a read of the same node. */
static void write_and_read(struct cell *c, const struct cell_session *s, const char *path)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request first = COORD__V1__REQUEST__INIT, second = first,
                       *both[] = {&first, &second};
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;
    struct message_put put;

    message_put_init(&put, path, "x");
    first.seq = 1;
    first.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    first.write = &put.write;
    get.path = TEXT(path);
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    second.kind_case = COORD__V1__REQUEST__KIND_READ;
    second.read = &read;
    m.requests = both;
    m.n_requests = 2;
    cell_send(c, s->stream, &m.base);
}

static void test_admin__a_list_takes_its_turn_between_queued_writes(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);
    c->members[0].replica->config.trusts_clocks = true; /* the request waits for no round */
    struct cell_session s[] = {cell_session(c, 0, 1), cell_session(c, 0, 2)};
    uint64_t stream, slot = status(c)->applied;
    int succeeded = 0;

    cell_put(c, 0, "/a", "under way");
    write_and_read(c, &s[0], "/before");
    stream = admin_send(c, 0, ADD(4));
    write_and_read(c, &s[1], "/after");
    for (int t = 0; t < 20; t++) {
        cell_put(c, 0, "/a", "load");
        cell_run(c, 1);
    }
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), OK);
    CU_ASSERT(c->members[0].rows[slot + 2].kind == ENTRY_MEMBERS);
    for (int k = 0; k < 2; k++) {
        Coord__V1__SessionReply *reply = cell_replies(c, s[k].stream);

        for (size_t i = 0; i < reply->n_items; i++)
            succeeded += reply->items[i]->kind_case == COORD__V1__ITEM__KIND_ANSWERED &&
                         reply->items[i]->answered->answer->status == COORD__V1__STATUS__OK;
        coord__v1__session_reply__free_unpacked(reply, NULL);
    }
    CU_ASSERT_EQUAL(succeeded, 4);
    cell_free(c);
}

static void test_admin__waiting_requests_are_bounded_and_end_with_the_leadership(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);
    uint64_t first;

    first = c->last_stream + 1;
    for (uint64_t i = 0; i <= ADMIN_WAITING_MAX; i++)
        admin_send(c, 0, AUTO(100000 + i));
    CU_ASSERT_EQUAL(cell_put_answer(c, c->last_stream), COORD__V1__STATUS__THROTTLED);
    cell_run(c, 2); /* a round confirms the leader, and it takes the first */
    cell_step(c, 0, &(struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = first});
    cell_step(c, 0,
              &(struct replica_event){.kind = REPLICA_EVENT_STREAM_CLOSED, .stream = first + 1});
    CU_ASSERT_EQUAL(admin_answer(c, first + 2)->member->list_version, 3);
    c->members[0].cut = true;
    CU_ASSERT(admin_answer(c, first + 3)->status == COORD__V1__STATUS__MAYBE_APPLIED);
    CU_ASSERT(admin_answer(c, first + 4)->status == COORD__V1__STATUS__NOT_LEADER);
    cell_free(c);
}

static void test_admin__leadership_follows_priority_at_most_once_a_minute(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);

    admin_do(c, PRIORITY(3, 2));
    cell_run(c, 1500);
    CU_ASSERT_EQUAL_FATAL(cell_leader(c), 2);
    cell_hand_over(c, 2, 1);
    cell_run(c, 59000);
    CU_ASSERT_EQUAL(cell_leader(c), 1);
    cell_run(c, 2000);
    CU_ASSERT_EQUAL(cell_leader(c), 2);
    cell_free(c);
}

static void test_admin__the_level_rises_some_time_after_the_last_upgrade(void)
{
    struct cell *c = led_by_the_first(LEVEL_BEFORE);

    c->config.level_after_ms = 5000;
    upgrade(c, 1);
    upgrade(c, 2);
    cell_hand_over(c, 0, 1);
    cell_run(c, 6000);
    CU_ASSERT(strstr(admin_ask(c, RAISE())->message, "member 1 runs an older program") != NULL);
    CU_ASSERT(status(c)->stored_level == LEVEL_BEFORE && status(c)->level_rise_ms == 0);
    upgrade(c, 0);
    CU_ASSERT(status(c)->level_rise_ms > 3900 && status(c)->level_rise_ms < 4100);
    cell_run(c, 4200);
    CU_ASSERT_EQUAL(status(c)->level, LEVEL_LATEST);
    cell_free(c);
}

static void test_admin__an_old_cell_serves_only_once_it_has_risen(void)
{
    struct cell *c = led_by_the_first(LEVEL_OLDEST - 1);
    struct replica_view view;

    for (int i = 0; i < 3; i++)
        cell_crash(c, i);
    c->config.level = LEVEL_LATEST;
    c->config.level_oldest = LEVEL_OLDEST;
    c->config.level_hold = true;
    cell_start(c, 0);
    cell_start(c, 1);
    for (int ms = 0; ms < 2000; ms++) {
        cell_run(c, 1);
        for (int i = 0; i < 2; i++) {
            replica_view(c->members[i].replica, c->now_ns, &view);
            CU_ASSERT_FATAL(!view.serving ||
                            replica_members(c->members[i].replica)->level == LEVEL_OLDEST);
        }
    }
    CU_ASSERT_STRING_EQUAL(cell_get(c, cell_leader(c), "/a", 100), "first");
    cell_free(c);
}

static void test_admin__a_follower_takes_a_hold_that_lasts_until_the_raise(void)
{
    struct cell *c = led_by_the_first(LEVEL_BEFORE);

    c->config.level_after_ms = 100;
    upgrade(c, 2);
    CU_ASSERT(admin_answer(c, admin_send(c, 2, HOLD()))->member->level_hold);
    upgrade(c, 1);
    upgrade(c, 0);
    cell_run(c, 1000);
    CU_ASSERT(status(c)->level_hold && status(c)->stored_level == LEVEL_BEFORE);
    cell_crash(c, 2);
    CU_ASSERT(admin_ask(c, RAISE())->status == COORD__V1__STATUS__UNSUPPORTED);
    CU_ASSERT_EQUAL(admin_do(c, RAISE(NUMBERS(without, 3)))->member->level, LEVEL_LATEST);
    CU_ASSERT_FALSE(admin_do(c, RAISE())->member->level_hold);
    cell_free(c);
}

static void test_admin__a_raise_keeps_a_vote_that_the_cell_needs_to_write(void)
{
    struct cell *c = led_by_the_first(LEVEL_BEFORE);

    upgrade(c, 1);
    upgrade(c, 2);
    cell_hand_over(c, 0, 1);
    cell_run(c, 100);
    c->members[2].disk_stuck = true;
    CU_ASSERT(strstr(admin_ask(c, RAISE(NUMBERS(without, 1)))->message, "not writing: 3") != NULL);
    CU_ASSERT_EQUAL_FATAL(status(c)->stored_level, LEVEL_BEFORE);
    CU_ASSERT_EQUAL(cell_put_done(c, cell_leader(c), "/a", "second"), OK);
    c->members[2].disk_stuck = false;
    CU_ASSERT_EQUAL(admin_do(c, RAISE(NUMBERS(without, 1)))->member->level, LEVEL_LATEST);
    cell_free(c);
}

static void test_admin__a_voter_that_answers_a_new_leader_late_keeps_its_vote(void)
{
    struct cell *c = led_by_the_first(LEVEL_LATEST);

    admin_do(c, ADD(4));
    admin_join(c, 4);
    cell_run(c, 1000);
    admin_do(c, AUTO(1));
    c->members[2].paused = true;
    cell_hand_over(c, 0, 1);
    cell_run(c, 150);
    c->members[2].paused = false;
    cell_run(c, 1000);
    CU_ASSERT_EQUAL(status(c)->configuration, 0);
    cell_crash(c, 2);
    CU_ASSERT(admin_voters_become(c, "1,2,4"));
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_admin__a_lost_member_is_replaced_and_sessions_learn_the_addresses),
        TEST(test_admin__a_change_is_answered_when_the_leader_has_stored_it),
        TEST(test_admin__a_cell_grows_from_one_and_shrinks_to_another),
        TEST(test_admin__a_spare_takes_over_from_a_dead_leader),
        TEST(test_admin__a_newcomer_that_dies_during_the_hand_over_gets_no_vote),
        TEST(test_admin__voters_that_cannot_write_do_not_take_over),
        TEST(test_admin__a_spares_successor_that_gets_ready_cancels_no_change_of_voters),
        TEST(test_admin__a_voter_cannot_join_again_with_an_empty_log),
        TEST(test_admin__a_list_takes_its_turn_between_queued_writes),
        TEST(test_admin__waiting_requests_are_bounded_and_end_with_the_leadership),
        TEST(test_admin__leadership_follows_priority_at_most_once_a_minute),
        TEST(test_admin__an_old_cell_serves_only_once_it_has_risen),
        TEST(test_admin__the_level_rises_some_time_after_the_last_upgrade),
        TEST(test_admin__a_follower_takes_a_hold_that_lasts_until_the_raise),
        TEST(test_admin__a_raise_keeps_a_vote_that_the_cell_needs_to_write),
        TEST(test_admin__a_voter_that_answers_a_new_leader_late_keeps_its_vote),
    };

    return run_suite("member_admin", cases, sizeof cases / sizeof cases[0], argc, argv);
}
