/* test_force_lease.c - the lease of a session whose lock was taken by force. */
#include <CUnit/CUnit.h>

#include "coordd/replica/inner.h"
#include "coordd/service/caches.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum { TTL_MS = 2000, HANDLE = 1 /* of bench_acquire */ };

static char path[] = "/a";

static void force(struct bench *b, uint8_t nonce)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock op = COORD__V1__FORCE_UNLOCK__INIT;

    op.path = path;
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &op;
    bench_write(b, bench_session(b, nonce).stream, 1, &write);
}

static void release(struct bench *b, const struct bench_session *s, uint64_t seq)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release op = COORD__V1__RELEASE__INIT;

    op.path = path;
    op.handle = HANDLE;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &op;
    bench_write(b, s->stream, seq, &write);
}

/* KeepAlives renew nothing until the Release is applied, and that may wait for a cache lease. */
static void test_force_lease__a_holder_that_lets_go_gets_extra_time_after_each_forced_unlock(void)
{
    struct bench *b = bench_new(1);
    struct bench_session holder = bench_session(b, 1);
    uint64_t seq = 0;

    CU_ASSERT_EQUAL(bench_put(b, &holder, ++seq, path, ""), ERR_OK);
    for (uint8_t nonce = 2; nonce <= 3; nonce++) {
        bench_acquire(b, &holder, ++seq, path, false);
        force(b, nonce);
        CU_ASSERT_EQUAL(bench_beat(b, &holder), ERR_NOT_HELD);
        release(b, &holder, ++seq);
        bench_run(b, TTL_MS + CACHE_LEASE_MS / 2);
        CU_ASSERT_EQUAL(bench_beat(b, &holder), ERR_OK);
    }
    bench_free(b);
}

static struct bench_session revoked_holder(struct bench *b, int since_renewal_ms,
                                           struct state_revoked *ret)
{
    struct bench_session holder = bench_session(b, 1);

    CU_ASSERT_EQUAL(bench_put(b, &holder, 1, path, ""), ERR_OK);
    bench_acquire(b, &holder, 2, path, false);
    CU_ASSERT_EQUAL(bench_beat(b, &holder), ERR_OK);
    bench_run(b, since_renewal_ms);
    force(b, 2);
    CU_ASSERT_TRUE_FATAL(state_revoked_next(b->replica->state, holder.session, 0, ret));
    return holder;
}

static void acknowledge(struct bench *b, const struct bench_session *s, uint64_t generation)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__AcknowledgeRevoked op = COORD__V1__ACKNOWLEDGE_REVOKED__INIT;

    op.handle = HANDLE;
    op.generation = generation;
    write.op_case = COORD__V1__WRITE__OP_ACKNOWLEDGE_REVOKED;
    write.acknowledge_revoked = &op;
    bench_write(b, s->stream, 3, &write);
}

/* Renews the session until its revoked lock is gone. Returns how long that took. */
static int lasts_ms(struct bench *b, const struct bench_session *s, uint64_t generation)
{
    enum { STEP_MS = 100 };
    int ms = 0;

    for (; ms < 2 * TTL_MS &&
           state_is_acknowledged(b->replica->state, s->session, HANDLE, generation);
         ms += STEP_MS) {
        CU_ASSERT_EQUAL(bench_beat(b, s), ERR_OK);
        bench_run(b, STEP_MS);
    }
    CU_ASSERT_EQUAL(bench_beat(b, s), ERR_OK);
    return ms;
}

static void test_force_lease__an_acknowledged_lock_ends_with_the_lease_that_was_promised(void)
{
    struct bench *b = bench_new(1);
    struct state_revoked taken;
    struct bench_session holder = revoked_holder(b, TTL_MS / 4, &taken);

    acknowledge(b, &holder, taken.generation);
    int ms = lasts_ms(b, &holder, taken.generation);

    CU_ASSERT(ms >= TTL_MS * 3 / 4 && ms < TTL_MS);
    bench_free(b);
}

static void test_force_lease__a_new_leader_gives_an_acknowledged_lock_a_whole_lease(void)
{
    struct bench *b = bench_new(1);
    struct state_revoked taken;
    struct bench_session holder = revoked_holder(b, TTL_MS / 2, &taken);

    acknowledge(b, &holder, taken.generation);
    bench_restart(b);
    int ms = lasts_ms(b, &holder, taken.generation);

    CU_ASSERT(ms > TTL_MS * 3 / 4 && ms < TTL_MS * 5 / 4);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_force_lease__an_acknowledged_lock_ends_with_the_lease_that_was_promised),
        TEST(test_force_lease__a_new_leader_gives_an_acknowledged_lock_a_whole_lease),
        TEST(test_force_lease__a_holder_that_lets_go_gets_extra_time_after_each_forced_unlock),
    };

    return run_suite("force_lease", cases, sizeof cases / sizeof cases[0], argc, argv);
}
