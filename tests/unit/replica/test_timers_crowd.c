/* test_timers_crowd.c - many timers that are due at the same moment, and a client that writes
 * meanwhile. */
#include <CUnit/CUnit.h>
#include <stdio.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "coordd/state/keep.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/keeper.h"

enum { CROWD = 24, TTL_MS = 2000, HELD_MS = 1000, ROUNDS_MAX = 2000 };

static struct bench *b;
static struct bench_session sessions[CROWD];
static char paths[CROWD][8];

/* A turn has room for two commands, so that a small crowd takes many turns. */
static void begin(void)
{
    b = bench_new(1);
    b->replica->service.budget.turn = 2 * (uint64_t)WORK_CHANGE;
}

/* One session takes a lock on each path, with the handles from 1 on. */
static struct bench_session hold_all(uint64_t *seq, uint32_t delay_ms)
{
    struct bench_session s = bench_session(b, 1);

    for (int i = 0; i < CROWD; i++) {
        Coord__V1__Write write = COORD__V1__WRITE__INIT;
        Coord__V1__Acquire op = COORD__V1__ACQUIRE__INIT;

        (void)snprintf(paths[i], sizeof paths[i], "/%d", i);
        CU_ASSERT_EQUAL(bench_put(b, &s, ++*seq, paths[i], ""), ERR_OK);
        op.path = paths[i];
        op.handle = (uint64_t)i + 1;
        op.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
        op.lock_delay_ms = delay_ms;
        write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
        write.acquire = &op;
        bench_write(b, s.stream, ++*seq, &write);
        CU_ASSERT_EQUAL(keeper_hear(b, &s).status, ERR_OK);
    }
    return s;
}

/* A new client writes when the first timer has fired, and is answered before half of them have. */
static void write_overtakes(int (*left)(void))
{
    struct bench_session s = bench_session(b, CROWD + 1);
    int rounds = 0;

    CU_ASSERT_EQUAL(left(), CROWD);
    b->keeps_round = true;
    for (; left() == CROWD; bench_wake(b))
        CU_ASSERT_FATAL(++rounds < ROUNDS_MAX);
    keeper_put(b, &s, 1, "/other", "");
    for (; keeper_hear(b, &s).status != ERR_OK; bench_wake(b))
        CU_ASSERT_FATAL(++rounds < ROUNDS_MAX);
    CU_ASSERT(left() > CROWD / 2);
    for (; left() > 0; bench_wake(b))
        CU_ASSERT_FATAL(++rounds < ROUNDS_MAX);
}

static int sessions_left(void)
{
    int count = 0;

    for (int i = 0; i < CROWD; i++)
        count += state_session_exists(replica_state(b->replica), sessions[i].session);
    return count;
}

static void test_timers_crowd__a_write_does_not_wait_for_all_sessions_to_expire(void)
{
    begin();
    for (int i = 0; i < CROWD; i++)
        sessions[i] = bench_session(b, (uint8_t)(i + 1));
    bench_run(b, TTL_MS / 2);
    write_overtakes(sessions_left);
    bench_free(b);
}

static int delays_left(void)
{
    struct state_delay delay;
    int count = 0;

    for (int i = 0; i < CROWD; i++)
        count += state_delay_at(replica_state(b->replica), slice_of_string(paths[i]), &delay);
    return count;
}

static void test_timers_crowd__a_write_does_not_wait_for_all_lock_delays_to_end(void)
{
    uint64_t seq = 0;

    begin();
    (void)hold_all(&seq, HELD_MS);
    bench_run(b, TTL_MS + HELD_MS / 2);
    write_overtakes(delays_left);
    bench_free(b);
}

static int keeps_left(void)
{
    return (int)state_keeps_count(replica_state(b->replica));
}

static void test_timers_crowd__a_write_does_not_wait_for_all_kept_locks_to_end(void)
{
    uint64_t seq = 0;

    begin();
    struct bench_session s = hold_all(&seq, 0);

    for (int i = 0; i < CROWD; i++) {
        Coord__V1__Write write = COORD__V1__WRITE__INIT;
        Coord__V1__Keep op = COORD__V1__KEEP__INIT;

        op.path = paths[i];
        op.handle = (uint64_t)i + 1;
        op.keep_ms = HELD_MS;
        write.op_case = COORD__V1__WRITE__OP_KEEP;
        write.keep = &op;
        bench_write(b, s.stream, ++seq, &write);
    }
    write_overtakes(keeps_left);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_timers_crowd__a_write_does_not_wait_for_all_sessions_to_expire),
        TEST(test_timers_crowd__a_write_does_not_wait_for_all_lock_delays_to_end),
        TEST(test_timers_crowd__a_write_does_not_wait_for_all_kept_locks_to_end),
    };

    return run_suite("timers_crowd", cases, sizeof cases / sizeof cases[0], argc, argv);
}
