/* test_many_locks.c - the leader's work for revocations and lock delays stays bounded. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <sys/time.h>
#include <time.h>

#include "coordd/service/batch.h"
#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum { LOCKS = 1000, EXPIRED_MS = 3000, NAME_BYTES = 200 };

static void share(struct bench *b, const struct bench_session *s, uint64_t seq, char *path,
                  uint32_t delay_ms)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire acquire = COORD__V1__ACQUIRE__INIT;

    acquire.path = path;
    acquire.handle = seq;
    acquire.mode = COORD__V1__LOCK_MODE__LOCK_SHARED;
    acquire.lock_delay_ms = delay_ms;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &acquire;
    bench_write(b, s->stream, seq, &write);
}

static bool has_delay(const struct bench *b)
{
    struct state_delay delay = {.path = {NULL, 0}};

    return state_delay_next(replica_state(b->replica), delay.path, &delay);
}

/* A session locks `count` nodes and expires. */
static void start_delays(struct bench *b, unsigned count, uint32_t delay_ms)
{
    struct bench_session s = bench_session(b, 0);
    char path[NAME_BYTES + 2];

    b->disk_stuck = true; /* so that the writes share a few entries */
    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(path, sizeof path, "/%0*u", NAME_BYTES, i);
        (void)bench_put(b, &s, 2 * i + 1, path, "");
        share(b, &s, 2 * i + 2, path, delay_ms);
    }
    bench_unstick(b);
    bench_run(b, EXPIRED_MS);
    CU_ASSERT_FATAL(has_delay(b));
}

static void test_many_locks__each_revoked_share_is_reported_once(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1), admin = bench_session(b, 2);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;
    char root[] = "/";

    b->disk_stuck = true;
    for (uint64_t seq = 1; seq <= LOCKS; seq++)
        share(b, &s, seq, root, 0);
    bench_unstick(b);
    coord__v1__session_reply__free_unpacked(bench_replies(b, s.stream), NULL);
    force.path = root;
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    bench_write(b, admin.stream, 1, &write);
    CU_ASSERT_FALSE(b->streams[s.stream].closed);
    Coord__V1__SessionReply *reply = bench_replies(b, s.stream);
    CU_ASSERT_EQUAL(reply->n_items, LOCKS);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    bench_free(b);
}

/* The processor time in which `count` sessions expire together: the least of three runs. */
static clock_t expiry_cost(uint8_t count)
{
    clock_t least = 0;

    for (int run = 0; run < 3; run++) {
        struct bench *b = bench_new(1);

        start_delays(b, LOCKS, 60000);
        for (uint8_t nonce = 1; nonce <= count; nonce++)
            (void)bench_session(b, nonce);
        clock_t start = clock();
        bench_run(b, EXPIRED_MS);
        clock_t cost = clock() - start;
        least = run == 0 || cost < least ? cost : least;
        CU_ASSERT_EQUAL(state_sessions_count(replica_state(b->replica)), 0);
        bench_free(b);
    }
    return least;
}

static void test_many_locks__sessions_that_expire_together_do_not_scan_the_delays(void)
{
    CU_ASSERT(expiry_cost(60) < 10 * expiry_cost(1));
}

/* SIGVTALRM ends the program after so much CPU time. 0 lifts the limit. */
static void limit_cpu(int seconds)
{
    const struct itimerval limit = {.it_value.tv_sec = seconds};

    CU_ASSERT_EQUAL(setitimer(ITIMER_VIRTUAL, &limit, NULL), 0);
}

static void test_many_locks__a_delay_that_ends_while_the_queue_is_full_causes_no_spin(void)
{
    enum { DELAY_MS = 1500, LEADER_LEASE_MS = 2000, SLOTS_UNDER_WAY = 64, SPIN_SECONDS = 10 };
    const uint64_t flood =
        (BATCH_QUEUE_MAX + BATCH_QUEUE_SPARED + SLOTS_UNDER_WAY) * (uint64_t)BATCH_COMMANDS_MAX;
    struct bench *b = bench_new_with(1, LEADER_LEASE_MS);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Cancel cancel = COORD__V1__CANCEL__INIT;

    start_delays(b, 2, DELAY_MS);
    struct bench_session s = bench_session(b, 1);
    cancel.acquire_seq = 1;
    write.op_case = COORD__V1__WRITE__OP_CANCEL;
    write.cancel = &cancel;
    b->disk_stuck = true;
    for (uint64_t seq = 2; seq < flood && b->streams[s.stream].out.length == 0; seq++)
        bench_write(b, s.stream, seq, &write);
    CU_ASSERT(b->streams[s.stream].out.length > 0); /* THROTTLED */
    limit_cpu(SPIN_SECONDS);
    bench_run(b, DELAY_MS);
    limit_cpu(0);
    CU_ASSERT(b->wake_at_ns > b->now_ns);
    bench_unstick(b);
    bench_run(b, DELAY_MS);
    CU_ASSERT_FALSE(has_delay(b));
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_many_locks__each_revoked_share_is_reported_once),
        TEST(test_many_locks__sessions_that_expire_together_do_not_scan_the_delays),
        TEST(test_many_locks__a_delay_that_ends_while_the_queue_is_full_causes_no_spin),
    };

    return run_suite("many locks", cases, sizeof cases / sizeof cases[0], argc, argv);
}
