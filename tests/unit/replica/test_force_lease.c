/* test_force_lease.c - the lease of a session whose lock was taken by force. */
#include <CUnit/CUnit.h>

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

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_force_lease__a_holder_that_lets_go_gets_extra_time_after_each_forced_unlock),
    };

    return run_suite("force_lease", cases, sizeof cases / sizeof cases[0], argc, argv);
}
