/* test_beats.c - KeepAlives on the stream of their session: answered as on a stream of
 * their own, or not at all. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum { LEASE_MS = 1000, BEAT_MS = 1800, STAMP = 1234, NO_ANSWER = -1 };

static const int OK = COORD__V1__STATUS__OK, EXPIRED = COORD__V1__STATUS__EXPIRED;

static struct cell *started(bool distrusts)
{
    struct cell *c = cell_new();

    c->config.lease_ms = LEASE_MS;
    c->config.distrusts_clocks = distrusts;
    cell_start_all(c);
    return c;
}

/* What the KeepAlive of `whose` is answered, sent on the stream of `s`. */
static int beat(struct cell *c, const struct cell_session *s, const struct cell_session *whose)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(whose), *beats[1] = {&beat};
    Coord__V1__SessionReply *reply;
    int status = NO_ANSWER;

    beat.stamp = STAMP;
    m.beats = beats;
    m.n_beats = 1;
    cell_send(c, s->stream, &m.base);
    cell_run(c, CELL_BEAT_MS);
    reply = cell_replies(c, s->stream);
    for (size_t i = 0; i < reply->n_items; i++) {
        const Coord__V1__Item *item = reply->items[i];

        if (item->kind_case != COORD__V1__ITEM__KIND_BEAT)
            continue;
        CU_ASSERT_EQUAL(status, NO_ANSWER);
        CU_ASSERT_EQUAL(item->beat->session, whose->session);
        CU_ASSERT_EQUAL(item->beat->stamp, STAMP);
        status = (int)item->beat->status;
    }
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return status;
}

static void test_beats__on_the_sessions_stream_renew_its_lease(void)
{
    struct cell *c = started(false);
    struct cell_session s = cell_session(c, cell_leader(c), 1);

    for (int i = 0; i < 5; i++) {
        cell_run(c, BEAT_MS);
        CU_ASSERT_EQUAL(beat(c, &s, &s), OK);
    }
    cell_free(c);
}

static void test_beats__with_a_wrong_secret_renew_nothing(void)
{
    struct cell *c = started(false);
    struct cell_session s = cell_session(c, cell_leader(c), 1);

    s.secret[0] ^= 1;
    CU_ASSERT_EQUAL(beat(c, &s, &s), EXPIRED);
    cell_free(c);
}

/* Returns the number of sessions that the answer to a KeepAlive on that stream reports. */
static uint64_t reported_count(struct cell *c, const struct cell_session *s, uint64_t stream)
{
    Coord__V1__SessionRequest inside = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__KeepAliveRequest apart = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__Beat beat = cell_beat_of(s), *beats[1] = {&beat};
    bool is_inside = stream == s->stream;

    inside.beats = apart.beats = beats;
    inside.n_beats = apart.n_beats = 1;
    cell_send(c, stream, is_inside ? &inside.base : &apart.base);
    cell_run(c, CELL_BEAT_MS);
    ProtobufCMessage *reply =
        message_take(&c->streams[stream].out, is_inside ? &coord__v1__session_reply__descriptor
                                                        : &coord__v1__keep_alive_reply__descriptor);
    uint64_t count = is_inside ? ((Coord__V1__SessionReply *)reply)->sessions_count
                               : ((Coord__V1__KeepAliveReply *)reply)->sessions_count;
    protobuf_c_message_free_unpacked(reply, NULL);
    return count;
}

static void test_beats__a_renewal_reports_the_number_of_sessions(void)
{
    struct cell *c = started(false);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1);
    uint64_t apart = cell_open(c, leader, REPLICA_STREAM_KEEPALIVE);

    (void)cell_session(c, leader, 2);
    CU_ASSERT_EQUAL(reported_count(c, &s, s.stream), 2);
    CU_ASSERT_EQUAL(reported_count(c, &s, apart), 2);
    s.secret[0] ^= 1;
    CU_ASSERT_EQUAL(reported_count(c, &s, apart), 0);
    cell_free(c);
}

static void test_beats__of_another_session_end_the_stream(void)
{
    struct cell *c = started(false);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1), other = cell_session(c, leader, 2);

    CU_ASSERT_EQUAL(beat(c, &s, &other), NO_ANSWER);
    CU_ASSERT_TRUE(c->streams[s.stream].closed);
    CU_ASSERT_FALSE(c->streams[other.stream].closed);
    cell_free(c);
}

/* Cut off, with its disk at a stand, it leads on for a while as it thinks. */
static void test_beats__a_leader_without_its_lease_answers_none(void)
{
    struct cell *c = started(false);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1);
    struct replica_view view;

    CU_ASSERT_EQUAL(beat(c, &s, &s), OK);
    c->members[leader].cut = c->members[leader].disk_stuck = true;
    cell_run(c, LEASE_MS);
    cell_view(c, leader, &view);
    CU_ASSERT_FALSE(view.serving);
    CU_ASSERT_EQUAL(beat(c, &s, &s), NO_ANSWER);
    cell_run(c, LEASE_MS);
    CU_ASSERT_EQUAL(beat(c, &s, &s), NO_ANSWER); /* nor later */
    cell_free(c);
}

/* There it would have to wait for a round. */
static void test_beats__without_trust_in_clocks_none_is_answered(void)
{
    struct cell *c = started(true);
    int leader = cell_leader(c), status;
    struct cell_session s = cell_session(c, leader, 1);

    CU_ASSERT_EQUAL(beat(c, &s, &s), NO_ANSWER);
    CU_ASSERT_EQUAL(cell_beat(c, leader, &s, LEASE_MS, &status), 1);
    CU_ASSERT_EQUAL(status, OK);
    CU_ASSERT_EQUAL(c->streams[s.stream].out.length, 0);
    cell_free(c);
}

/* What is left of the lease is gathered for the successor: it may not grow any more. */
static void test_beats__who_hands_over_answers_none(void)
{
    struct cell *c = started(false);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1);

    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = i != leader; /* so that it takes a while */
    cell_begin_hand_over(c, leader, (leader + 1) % CELL_MEMBERS);
    CU_ASSERT_EQUAL(beat(c, &s, &s), NO_ANSWER);
    CU_ASSERT_EQUAL(cell_leader(c), leader);
    cell_free(c);
}

static void test_beats__that_cannot_be_answered_still_keep_the_session_alive(void)
{
    struct cell *c = started(true);
    int leader = cell_leader(c);
    struct cell_session s = cell_session(c, leader, 1);

    for (int i = 0; i < 3; i++) {
        cell_run(c, BEAT_MS);
        CU_ASSERT_EQUAL(beat(c, &s, &s), NO_ANSWER);
    }
    CU_ASSERT_TRUE(state_session_exists(replica_state(c->members[leader].replica), s.session));
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_beats__on_the_sessions_stream_renew_its_lease),
        TEST(test_beats__with_a_wrong_secret_renew_nothing),
        TEST(test_beats__a_renewal_reports_the_number_of_sessions),
        TEST(test_beats__of_another_session_end_the_stream),
        TEST(test_beats__a_leader_without_its_lease_answers_none),
        TEST(test_beats__without_trust_in_clocks_none_is_answered),
        TEST(test_beats__who_hands_over_answers_none),
        TEST(test_beats__that_cannot_be_answered_still_keep_the_session_alive),
    };

    return run_suite("beats", cases, sizeof cases / sizeof cases[0], argc, argv);
}
