/* test_keeps_overdue.c - kept locks that end while the leader waits: for the caches that its
 * predecessor allowed, or for the leases of an earlier epoch. */
#include <CUnit/CUnit.h>

#include "coordd/service/inner.h"
#include "coordd/state/epoch.h"
#include "coordd/state/keep.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"
#include "tests/unit/replica/bench.h"

enum { MEMBERS = 3, SOON_MS = 50, KEEP_MS = 400 };

static struct cell *c;

/* Member 0 leads. */
static void begin(void)
{
    c = admin_cell_new(MEMBERS, LEVEL_LATEST);
    c->wall_offset_ms = INT64_C(1700000000000);
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, cell_leader(c), "/a", ""), ERR_OK);
    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
    cell_run(c, 2000); /* the members compare their wall clocks */
}

static struct state *state_of(int i)
{
    return (struct state *)replica_state(c->members[i].replica);
}

static void ask(const struct cell_session *s, Coord__V1__Request *request)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;

    request->seq = 1;
    m.requests = &request;
    m.n_requests = 1;
    cell_send(c, s->stream, &m.base);
    cell_run(c, SOON_MS);
}

static struct cell_session acquire(uint8_t nonce, const char *path, Coord__V1__Acquire *op)
{
    struct cell_session s = cell_session(c, 0, nonce);
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    op->path = (char *)path;
    op->handle = 1;
    op->wait = true;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = op;
    request.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    request.write = &write;
    ask(&s, &request);
    return s;
}

static struct cell_session share(uint8_t nonce, const char *path, uint32_t delay_ms)
{
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

    op.mode = COORD__V1__LOCK_MODE__LOCK_SHARED;
    op.lock_delay_ms = delay_ms;
    return acquire(nonce, path, &op);
}

static void campaign(uint8_t nonce, const char *path)
{
    Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

    op.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    op.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    op.content = (ProtobufCBinaryData){1, (uint8_t *)"v"};
    (void)acquire(nonce, path, &op);
}

static void keep(uint8_t nonce, const char *path)
{
    struct cell_session s = share(nonce, path, 0);

    cell_keep(c, &s, 2, path, KEEP_MS);
    cell_run(c, SOON_MS);
}

/* The end of the lock /t elects a candidate, which changes the node. So it waits in each later term
 * for a silent session that may have cached that node. */
static void begin_with_an_end_that_will_wait(void)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;

    begin();
    cache.stamp = 1;
    m.cache = &cache;
    cell_send(c, cell_session(c, 0, 1).stream, &m.base);
    CU_ASSERT_EQUAL(cell_put_done(c, 0, "/t", ""), ERR_OK);
    keep(2, "/t");
    campaign(9, "/t");
}

static void hand_over(int from, int to, int then_ms)
{
    cell_hand_over(c, from, to);
    cell_run(c, then_ms);
}

static void test_keeps_overdue__an_end_that_was_dropped_with_its_term_is_proposed_again(void)
{
    begin_with_an_end_that_will_wait();
    hand_over(0, 1, KEEP_MS);
    hand_over(1, 0, SOON_MS);
    hand_over(0, 1, SOON_MS);
    hand_over(1, 0, SOON_MS);
    CU_ASSERT_EQUAL(state_keeps_count(state_of(0)), 1);
    cell_run(c, CACHE_LEASE_MS + SOON_MS);
    CU_ASSERT_EQUAL(state_keeps_count(state_of(0)), 0);
    cell_free(c);
}

static void test_keeps_overdue__an_end_that_waits_does_not_prolong_another_lock(void)
{
    begin_with_an_end_that_will_wait();
    keep(3, "/a");
    CU_ASSERT_EQUAL(state_keeps_count(state_of(0)), 2);
    hand_over(0, 1, KEEP_MS + SOON_MS);
    CU_ASSERT_EQUAL(state_keeps_count(state_of(1)), 1);
    cell_free(c);
}

static void test_keeps_overdue__a_lock_past_its_end_is_listed_with_no_time_left(void)
{
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__ListLocks op = COORD__V1__LIST_LOCKS__INIT;

    begin_with_an_end_that_will_wait();
    hand_over(0, 1, KEEP_MS + SOON_MS);
    struct cell_session s = cell_session(c, 1, 3);

    op.path = (char *)"/t";
    read.op_case = COORD__V1__READ__OP_LOCKS;
    read.locks = &op;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    ask(&s, &request);
    Coord__V1__SessionReply *reply = cell_replies(c, s.stream);
    const Coord__V1__Answer *answer = bench_answered(reply, 1, true);

    CU_ASSERT_FATAL(answer != NULL && answer->status == COORD__V1__STATUS__OK);
    CU_ASSERT_FATAL(answer->locks->n_locks == 1 && answer->locks->locks[0]->n_holders == 1);
    CU_ASSERT_EQUAL(answer->locks->locks[0]->holders[0]->lease_left_ms, 0);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    cell_free(c);
}

/* The other holder may believe in its share until the wait is over. */
static void test_keeps_overdue__an_end_during_the_wait_of_an_epoch_starts_no_lock_delay(void)
{
    enum { WAIT_MS = 3000, DELAY_MS = 1000 };
    struct state_delay delay;

    begin();
    (void)share(1, "/a", DELAY_MS);
    keep(2, "/a");
    cell_run(c, SOON_MS);
    for (int i = 1; i < MEMBERS; i++)
        (void)state_begin_epoch(
            state_of(i), &(struct epoch_terms){
                             .epoch = 9, .time_s = 9, .cell = c->config.cell, .wait_ms = WAIT_MS});
    cell_crash(c, 0);
    const struct state *state = state_of(cell_leader(c));

    cell_run(c, WAIT_MS + DELAY_MS - SOON_MS);
    CU_ASSERT_EQUAL(state_keeps_count(state), 0);
    CU_ASSERT_TRUE(state_delay_at(state, slice_of_string("/a"), &delay));
    cell_run(c, DELAY_MS);
    CU_ASSERT_FALSE(state_delay_at(state, slice_of_string("/a"), &delay));
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_keeps_overdue__an_end_that_was_dropped_with_its_term_is_proposed_again),
        TEST(test_keeps_overdue__an_end_that_waits_does_not_prolong_another_lock),
        TEST(test_keeps_overdue__a_lock_past_its_end_is_listed_with_no_time_left),
        TEST(test_keeps_overdue__an_end_during_the_wait_of_an_epoch_starts_no_lock_delay),
    };

    return run_suite("keeps_overdue", cases, sizeof cases / sizeof cases[0], argc, argv);
}
