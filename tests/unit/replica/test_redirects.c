/* test_redirects.c - a client that comes while nobody leads. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum { DOWN_MS = 2, TOLD_MS = 20, WAITS_MS = 150 };

/* The address that the stream was redirected to, "-" if it was not. */
static void expect_redirected(struct cell *c, uint64_t stream, const char *address)
{
    Coord__V1__SessionReply *reply = cell_replies(c, stream);

    CU_ASSERT_TRUE(c->streams[stream].closed);
    CU_ASSERT_EQUAL_FATAL(reply->n_items, 1);
    CU_ASSERT_EQUAL_FATAL(reply->items[0]->kind_case, COORD__V1__ITEM__KIND_REDIRECT);
    CU_ASSERT_STRING_EQUAL(reply->items[0]->redirect->address, address);
    coord__v1__session_reply__free_unpacked(reply, NULL);
}

/* Comes back with the session at this member. */
static uint64_t come(struct cell *c, int i, const struct cell_session *s)
{
    struct cell_session again = *s;

    cell_send_attach(c, i, &again);
    return again.stream;
}

static void test_redirects__who_waits_is_served_by_the_next_leader_or_sent_to_it(void)
{
    struct cell *c = cell_new();
    uint64_t streams[CELL_MEMBERS] = {0};
    struct cell_session s;
    Coord__V1__SessionReply *reply;
    int dead, next;

    cell_start_all(c);
    dead = cell_leader(c);
    s = cell_session(c, dead, 1);
    cell_crash(c, dead);
    for (int i = 0; i < CELL_MEMBERS; i++)
        streams[i] = i == dead ? 0 : come(c, i, &s);
    cell_run(c, DOWN_MS);
    for (int i = 0; i < CELL_MEMBERS; i++)
        CU_ASSERT_FALSE(c->streams[streams[i]].closed);
    next = cell_leader(c);
    cell_run(c, TOLD_MS);
    for (int i = 0; i < CELL_MEMBERS; i++)
        if (i != dead && i != next)
            expect_redirected(c, streams[i], c->config.members[next].address);
    reply = cell_replies(c, streams[next]);
    CU_ASSERT_EQUAL(message_begun(reply, &s.session, s.secret), COORD__V1__STATUS__OK);
    CU_ASSERT_FALSE(c->streams[streams[next]].closed);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    cell_free(c);
}

static void test_redirects__nobody_waits_longer_than_he_is_patient(void)
{
    struct cell *c = cell_new();
    struct cell_session s;
    uint64_t stream;
    int leader, other;

    cell_start_all(c);
    leader = cell_leader(c);
    other = (leader + 1) % CELL_MEMBERS;
    s = cell_session(c, leader, 1);
    for (int i = 0; i < CELL_MEMBERS; i++)
        if (i != other)
            cell_crash(c, i);
    cell_run(c, CELL_SETTLE_MS);
    stream = come(c, other, &s);
    cell_run(c, WAITS_MS);
    CU_ASSERT_FALSE(c->streams[stream].closed);
    cell_run(c, WAITS_MS);
    CU_ASSERT_TRUE(c->streams[stream].closed);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_redirects__who_waits_is_served_by_the_next_leader_or_sent_to_it),
        TEST(test_redirects__nobody_waits_longer_than_he_is_patient),
    };
    return run_suite("redirects", cases, sizeof cases / sizeof cases[0], argc, argv);
}
