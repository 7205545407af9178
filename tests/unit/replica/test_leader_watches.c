/* test_leader_watches.c - a client asks a follower for the next leader. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/message.h"

enum { NOBODY = -1, ELECTED_MS = 450 };

static struct cell *c;
static int leader, follower;

static void found(void)
{
    c = cell_new();
    cell_start_all(c);
    leader = cell_leader(c);
    follower = (leader + 1) % CELL_MEMBERS;
}

static uint64_t term_of(int i)
{
    struct replica_view view;

    cell_view(c, i, &view);
    return view.ballot;
}

static uint64_t ask(int i, uint64_t after_term)
{
    Coord__V1__KeepAliveRequest m = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__AwaitLeader await = COORD__V1__AWAIT_LEADER__INIT;
    uint64_t stream = cell_open(c, i, REPLICA_STREAM_KEEPALIVE);

    await.after_term = after_term;
    m.await_leader = &await;
    cell_send(c, stream, &m.base);
    cell_send(c, stream, &m.base); /* a repetition does no harm */
    return stream;
}

static void expect_named(uint64_t stream, int i)
{
    CU_ASSERT_TRUE_FATAL(c->streams[stream].closed);
    Coord__V1__KeepAliveReply *reply =
        message_take(&c->streams[stream].out, &coord__v1__keep_alive_reply__descriptor);

    CU_ASSERT_STRING_EQUAL(reply->redirect->address,
                           i == NOBODY ? "" : c->config.members[i].address);
    CU_ASSERT_EQUAL(reply->redirect->term, i == NOBODY ? 0 : term_of(i));
    coord__v1__keep_alive_reply__free_unpacked(reply, NULL);
}

static void test_leader_watches__every_follower_is_quiet_until_it_knows_the_successor(void)
{
    uint64_t streams[CELL_MEMBERS];

    found();
    (void)ask(follower, UINT64_MAX); /* blocks nobody behind it */
    for (int k = 1; k < CELL_MEMBERS; k++)
        streams[k] = ask((leader + k) % CELL_MEMBERS, term_of(leader));
    cell_run(c, CELL_SETTLE_MS);
    for (int k = 1; k < CELL_MEMBERS; k++)
        CU_ASSERT_EQUAL(c->streams[streams[k]].out.length, 0);
    c->members[leader].cut = true;
    cell_run(c, ELECTED_MS);
    for (int k = 1; k < CELL_MEMBERS; k++)
        expect_named(streams[k], cell_leader(c));
    cell_free(c);
}

static void test_leader_watches__the_leader_and_a_follower_with_news_answer_at_once(void)
{
    found();
    expect_named(ask(leader, term_of(leader)), leader);
    expect_named(ask(follower, term_of(leader) - 1), leader);
    cell_free(c);
}

static void test_leader_watches__a_follower_that_is_cut_off_sends_its_clients_away(void)
{
    found();
    uint64_t stream = ask(follower, term_of(leader));

    c->members[follower].cut = true;
    cell_run(c, CELL_SETTLE_MS);
    expect_named(stream, NOBODY);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_leader_watches__every_follower_is_quiet_until_it_knows_the_successor),
        TEST(test_leader_watches__the_leader_and_a_follower_with_news_answer_at_once),
        TEST(test_leader_watches__a_follower_that_is_cut_off_sends_its_clients_away),
    };
    return run_suite("leader watches", cases, sizeof cases / sizeof cases[0], argc, argv);
}
