/* test_handed_over.c - how much one leader tells the next: one entry has to hold it, and
 * one message has to carry that. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "coordd/service/batch.h"
#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum {
    HOLDERS = 3,
    LOCKS = 1000, /* of each */
    AT_ONCE = 100,
    NAME_BYTES = 240, /* of each of the four parts of a path */
    DELAY_MS = 60000,
    EXPIRED_MS = 4000,
    LEASE_MS = 2000, /* the leader's: it leads on while nothing is chosen for four of them */
    SLOW_MS = 4000,  /* longer than the session's */
    BEAT_MS = 300,
    SETTLE_MS = 200,
};

static size_t largest; /* message that was sent */

static bool measure(struct cell *c, const struct cell_letter *l)
{
    (void)c;
    largest = l->bytes->length > largest ? l->bytes->length : largest;
    return false;
}

static void long_path(char path[4 * (NAME_BYTES + 1) + 1], int number)
{
    char *at = path;

    for (int part = 0; part < 4; part++) {
        *at++ = '/';
        memset(at, 'a' + part, NAME_BYTES);
        at += NAME_BYTES;
    }
    *at = '\0';
    (void)snprintf(at - 8, 9, "%08d", number);
}

/* Makes the node, and locks it with a delay. */
static void lock(struct cell *c, const struct cell_session *s, int holder, int first)
{
    static char paths[AT_ONCE][4 * (NAME_BYTES + 1) + 1];
    static struct message_put puts[AT_ONCE];
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request requests[2 * AT_ONCE], *pointers[2 * AT_ONCE];
    Coord__V1__Write writes[AT_ONCE];
    Coord__V1__Acquire acquires[AT_ONCE];

    for (int i = 0; i < AT_ONCE; i++) {
        long_path(paths[i], holder * LOCKS + first + i);
        message_put_init(&puts[i], paths[i], "");
        puts[i].put.parents = true;
        coord__v1__acquire__init(&acquires[i]);
        acquires[i].path = paths[i];
        acquires[i].handle = (uint64_t)(first + i + 1);
        acquires[i].mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
        acquires[i].lock_delay_ms = DELAY_MS;
        coord__v1__write__init(&writes[i]);
        writes[i].op_case = COORD__V1__WRITE__OP_ACQUIRE;
        writes[i].acquire = &acquires[i];
        for (int k = 0; k < 2; k++) {
            Coord__V1__Request *q = pointers[2 * i + k] = &requests[2 * i + k];

            coord__v1__request__init(q);
            q->kind_case = COORD__V1__REQUEST__KIND_WRITE;
            q->write = k == 0 ? &puts[i].write : &writes[i];
            q->seq = (uint64_t)(2 * (first + i) + k + 1);
        }
    }
    m.lowest = requests[0].seq;
    m.requests = pointers;
    m.n_requests = 2 * AT_ONCE;
    cell_send(c, s->stream, &m.base);
    cell_run(c, 10);
}

static int delays_count(const struct cell *c, int i)
{
    struct state_delay delay = {.path = {NULL, 0}};
    int count = 0;

    while (state_delay_next(replica_state(c->members[i].replica), delay.path, &delay))
        count++;
    return count;
}

/* What does not fit in is no secret to the next leader: it counts those delays anew. */
static void test_handed_over__many_delays_do_not_make_an_entry_that_reaches_nobody(void)
{
    struct cell *c = cell_new();
    int leader, next;

    cell_start_all(c);
    leader = cell_leader(c);
    next = (leader + 1) % CELL_MEMBERS;
    for (int holder = 0; holder < HOLDERS; holder++) {
        struct cell_session s = cell_session(c, leader, (uint8_t)(holder + 1));

        for (int first = 0; first < LOCKS; first += AT_ONCE)
            lock(c, &s, holder, first);
    }
    cell_run(c, EXPIRED_MS);
    CU_ASSERT_EQUAL_FATAL(delays_count(c, leader), HOLDERS * LOCKS);
    c->intercept = measure;
    cell_hand_over(c, leader, next);
    CU_ASSERT_TRUE(largest < 2 * (size_t)BATCH_BYTES_MAX);
    cell_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(delays_count(c, next), HOLDERS * LOCKS);
    cell_run(c, DELAY_MS + SETTLE_MS);
    CU_ASSERT_EQUAL(delays_count(c, next), 0);
    cell_free(c);
}

static void beat(struct cell *c, int leader, struct cell_session *s)
{
    int status = -1;

    CU_ASSERT_EQUAL(cell_beat(c, leader, s, CELL_BEAT_MS, &status), 1);
    CU_ASSERT_EQUAL(status, COORD__V1__STATUS__OK);
}

static void lock_and_revoke(struct cell *c, int leader, const struct cell_session *s)
{
    struct message_execute_put m;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;

    CU_ASSERT_EQUAL(cell_put_done(c, leader, "/a", ""), COORD__V1__STATUS__OK);
    cell_acquire(c, s, 1, "/a");
    cell_run(c, SETTLE_MS);
    message_execute_put_init(&m, "/a", "");
    force.path = m.put.put.path;
    m.put.write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    m.put.write.force_unlock = &force;
    cell_send(c, cell_open(c, leader, REPLICA_STREAM_EXECUTE), &m.request.base);
}

/* Pending writes take longer than the session's lease, while its client keeps asking. Returns
 * the status of its attach at the next leader. */
static int hand_over_slowly(void (*ask)(struct cell *c, int leader, struct cell_session *s),
                            bool revoked)
{
    struct cell *c = cell_new();
    int leader, next;

    c->config.lease_ms = LEASE_MS;
    cell_start_all(c);
    leader = cell_leader(c);
    next = (leader + 1) % CELL_MEMBERS;
    struct cell_session s = cell_session(c, leader, 1);
    if (revoked)
        lock_and_revoke(c, leader, &s);
    cell_run(c, SETTLE_MS);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = i != leader;
    (void)cell_put(c, leader, "/slow", "");
    cell_begin_hand_over(c, leader, next);
    for (int ms = 0; ms < SLOW_MS; ms += BEAT_MS) {
        ask(c, leader, &s);
        cell_run(c, BEAT_MS);
    }
    CU_ASSERT_EQUAL(cell_leader(c), leader);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = false;
    while (cell_leader(c) != next)
        cell_run(c, 1);
    cell_run(c, 2 * SETTLE_MS);
    int status = cell_attach(c, next, &s);
    cell_free(c);
    return status;
}

static void test_handed_over__a_session_outlives_what_is_still_to_be_chosen(void)
{
    CU_ASSERT_EQUAL(hand_over_slowly(beat, false), COORD__V1__STATUS__OK);
}

/* A client that lost its stream sends no KeepAlive until it is attached again. */
static void test_handed_over__a_session_that_is_reconnecting_keeps_its_lease(void)
{
    CU_ASSERT_EQUAL(hand_over_slowly(cell_send_attach, false), COORD__V1__STATUS__OK);
}

/* Whoever heard no answer asks again, and by then the one it named may lead. */
static void test_handed_over__to_whoever_leads_already_it_is_done(void)
{
    struct cell *c = cell_new();
    int leader, next;

    cell_start_all(c);
    leader = cell_leader(c);
    next = (leader + 1) % CELL_MEMBERS;
    for (int times = 0; times < 2; times++) {
        cell_ask_hand_over(c, cell_leader(c), next);
        cell_run(c, SETTLE_MS);
        CU_ASSERT_EQUAL(cell_put_answer(c, c->last_stream), COORD__V1__STATUS__OK);
        CU_ASSERT_EQUAL(cell_leader(c), next);
    }
    cell_free(c);
}

static void test_handed_over__an_overdue_lease_does_not_make_the_leader_spin(void)
{
    struct cell *c = cell_new();

    c->config.lease_ms = LEASE_MS;
    cell_start_all(c);
    int leader = cell_leader(c);
    (void)cell_session(c, leader, 1);
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->members[i].disk_stuck = i != leader;
    cell_begin_hand_over(c, leader, (leader + 1) % CELL_MEMBERS);
    cell_run(c, SLOW_MS);
    CU_ASSERT_EQUAL(cell_leader(c), leader);
    CU_ASSERT(c->members[leader].wake_at_ns > c->now_ns);
    cell_free(c);
}

static void beat_revoked(struct cell *c, int leader, struct cell_session *s)
{
    int status = -1;

    CU_ASSERT_EQUAL(cell_beat(c, leader, s, CELL_BEAT_MS, &status), 1);
    CU_ASSERT_EQUAL(status, COORD__V1__STATUS__NOT_HELD);
}

static void release_and_beat(struct cell *c, int leader, struct cell_session *s)
{
    cell_release(c, s, 2, "/a");
    beat_revoked(c, leader, s);
}

static void test_handed_over__a_revoked_holder_survives_only_if_it_released(void)
{
    CU_ASSERT_EQUAL(hand_over_slowly(release_and_beat, true), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(hand_over_slowly(beat_revoked, true), COORD__V1__STATUS__EXPIRED);
}

static void beat_inside(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Beat one = cell_beat_of(s), *beats[1] = {&one};

    m.beats = beats;
    m.n_beats = 1;
    cell_send(c, s->stream, &m.base);
}

static bool was_told_of_renewal(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionReply *reply = cell_replies(c, s->stream);
    bool told = false;

    for (size_t i = 0; i < reply->n_items; i++)
        told |= reply->items[i]->kind_case == COORD__V1__ITEM__KIND_BEAT &&
                reply->items[i]->beat->status == COORD__V1__STATUS__OK;
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return told;
}

static void delay_answers(struct cell *c, int leader, int ms)
{
    for (int i = 0; i < CELL_MEMBERS; i++)
        c->one_way_ms[i][leader] = ms;
}

/* The holder's own release crosses the revocation, so it extends nothing. A KeepAlive arrives
 * between the two, renews nothing, and waits for the leader's lease until the leases are gathered.
 */
static void test_handed_over__no_renewal_is_promised_that_the_next_leader_does_not_know(void)
{
    struct cell *c = cell_new();

    c->config.lease_ms = LEASE_MS;
    cell_start_all(c);
    int leader = cell_leader(c), next = (leader + 1) % CELL_MEMBERS;
    struct cell_session s = cell_session(c, leader, 1);
    lock_and_revoke(c, leader, &s);
    cell_run(c, 1);
    delay_answers(c, leader, 4 * SETTLE_MS);
    cell_release(c, &s, 2, "/a");
    cell_run(c, 3 * SETTLE_MS);
    CU_ASSERT_EQUAL(cell_put_answer(c, c->last_stream), COORD__V1__STATUS__OK);
    cell_begin_hand_over(c, leader, next);
    beat_inside(c, &s);
    delay_answers(c, leader, 0);
    cell_run(c, CELL_SESSION_TTL_MS - SETTLE_MS / 2);
    CU_ASSERT_EQUAL(cell_leader(c), next);
    CU_ASSERT(!was_told_of_renewal(c, &s) || cell_attach(c, next, &s) == COORD__V1__STATUS__OK);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_handed_over__many_delays_do_not_make_an_entry_that_reaches_nobody),
        TEST(test_handed_over__a_session_outlives_what_is_still_to_be_chosen),
        TEST(test_handed_over__a_session_that_is_reconnecting_keeps_its_lease),
        TEST(test_handed_over__to_whoever_leads_already_it_is_done),
        TEST(test_handed_over__an_overdue_lease_does_not_make_the_leader_spin),
        TEST(test_handed_over__a_revoked_holder_survives_only_if_it_released),
        TEST(test_handed_over__no_renewal_is_promised_that_the_next_leader_does_not_know),
    };

    return run_suite("handed over", cases, sizeof cases / sizeof cases[0], argc, argv);
}
