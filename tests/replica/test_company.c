/* test_company.c - which commands wait a moment to share a log entry, and which do not. */
#include <CUnit/CUnit.h>

#include "coordd/service/batch.h"
#include "libcoord/base/units.h"
#include "tests/replica/bench.h"
#include "tests/replica/cell.h"
#include "tests/support/runner.h"

static struct bench *bench;
static struct bench_session holder, other;

static uint64_t slots(void)
{
    struct replica_view view;

    replica_view(bench->replica, bench->now_ns, &view);
    return view.applied;
}

static void release(struct bench_session *s, uint64_t seq, bool unawaited)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release message = COORD__V1__RELEASE__INIT;

    message.path = (char *)(uintptr_t) "/lock";
    message.handle = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &message;
    write.unawaited = unawaited;
    bench_write(bench, s->stream, seq, &write);
}

static bool is_granted(struct bench_session *s, uint64_t seq)
{
    Coord__V1__SessionReply *reply = bench_replies(bench, s->stream);
    const Coord__V1__Answer *answer = bench_answered(reply, seq, false);
    bool granted = answer != NULL && answer->status == COORD__V1__STATUS__OK;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return granted;
}

static void set_up(void)
{
    bench = bench_new(1);
    holder = bench_session(bench, 1);
    other = bench_session(bench, 2);
    CU_ASSERT_EQUAL(bench_put(bench, &holder, 1, "/lock", ""), COORD__V1__STATUS__OK);
}

static void test_company__a_free_lock_is_had_at_once(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    CU_ASSERT_TRUE(is_granted(&holder, 2));
    bench_free(bench);
}

static void test_company__who_goes_in_line_shares_the_entry_of_the_release(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    bench_acquire(bench, &other, 1, "/lock", true);
    CU_ASSERT_EQUAL(slots(), before);
    release(&holder, 3, false);
    CU_ASSERT_EQUAL(slots(), before + 1);
    CU_ASSERT_TRUE(is_granted(&other, 1));
    bench_free(bench);
}

static void test_company__without_any_it_goes_in_line_alone_and_soon(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    int64_t asked_ns = bench->now_ns;
    bench_acquire(bench, &other, 1, "/lock", true);
    while (slots() == before && bench->now_ns - asked_ns < ms_to_ns(1000))
        bench_wake(bench);
    CU_ASSERT_EQUAL(slots(), before + 1);
    CU_ASSERT_TRUE(bench->now_ns - asked_ns <= ms_to_ns(BATCH_PATIENCE_MS));
    bench_free(bench);
}

static void test_company__who_only_tries_is_told_at_once(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    bench_acquire(bench, &other, 1, "/lock", false);
    CU_ASSERT_EQUAL(slots(), before + 1);
    bench_free(bench);
}

static void test_company__an_unawaited_release_shares_the_entry_of_the_next_acquire(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    release(&holder, 3, true);
    CU_ASSERT_EQUAL(slots(), before);
    CU_ASSERT_FALSE(is_granted(&holder, 3)); /* no answer before its commit */
    bench_acquire(bench, &other, 1, "/lock", true);
    CU_ASSERT_EQUAL(slots(), before + 1);
    CU_ASSERT_TRUE(is_granted(&other, 1));
    release(&other, 2, true);
    bench_run(bench, BATCH_PATIENCE_MS);
    CU_ASSERT_EQUAL(slots(), before + 2);
    bench_free(bench);
}

static void test_company__a_read_behind_an_unawaited_release_does_not_wait(void)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = (char *)"/lock";
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    q.seq = 1;
    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = &read;
    m.n_requests = 1;
    m.requests = &list;
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    release(&holder, 3, true);
    bench_send(bench, other.stream, &m.base);
    CU_ASSERT_EQUAL(slots(), before);
    bench_send(bench, holder.stream, &m.base);
    Coord__V1__SessionReply *reply = bench_replies(bench, holder.stream);
    CU_ASSERT_PTR_NOT_NULL(bench_answered(reply, 1, true));
    coord__v1__session_reply__free_unpacked(reply, NULL);
    bench_free(bench);
}

static void test_company__a_release_with_a_waiter_or_a_caller_does_not_wait(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    bench_acquire(bench, &other, 1, "/lock", true);
    bench_run(bench, BATCH_PATIENCE_MS);
    release(&holder, 3, true);
    CU_ASSERT_TRUE(is_granted(&other, 1));
    release(&other, 2, false);
    CU_ASSERT_TRUE(is_granted(&other, 2));
    bench_free(bench);
}

/* Two writes have queued behind a slot, which is chosen now. Returns the next seq. */
static uint64_t set_up_crowd(void)
{
    uint64_t seq = 1;

    set_up();
    bench->disk_stuck = bench->keeps_round = true;
    while (seq <= 3)
        (void)bench_put(bench, &other, seq++, "/a", "");
    bench_unstick(bench);
    return seq;
}

static void test_company__a_batch_gathers_until_a_round_brings_no_command(void)
{
    uint64_t seq = set_up_crowd(), before = slots();

    for (int round = 0; round < 10; round++) {
        CU_ASSERT_EQUAL(bench_put(bench, &other, seq++, "/a", ""), -1);
        bench_wake(bench);
    }
    CU_ASSERT_EQUAL(slots(), before);
    CU_ASSERT(bench->wake_at_ns <= bench->now_ns);
    (void)bench_beat(bench, &holder); /* a message, but no command */
    bench_wake(bench);
    CU_ASSERT_EQUAL(slots(), before + 1);
    bench_free(bench);
}

static void test_company__steady_input_delays_a_batch_only_briefly(void)
{
    uint64_t seq = set_up_crowd(), before = slots();

    for (int ms = 0; ms < BATCH_GATHER_MS; ms++) {
        bench_wake(bench);
        bench->now_ns += NS_PER_MS;
        (void)bench_put(bench, &other, seq++, "/a", "");
    }
    CU_ASSERT_EQUAL(slots(), before + 1);
    bench_free(bench);
}

static void test_company__a_lone_writer_waits_for_no_round(void)
{
    set_up();
    bench->keeps_round = true;
    CU_ASSERT_EQUAL(bench_put(bench, &other, 1, "/a", ""), COORD__V1__STATUS__OK);
    bench_free(bench);
}

static bool is_told(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionReply *reply = cell_replies(c, s->stream);
    bool told = reply->n_items > 0;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return told;
}

/* A lock goes round: who lets it go asks for it again while its Release is being written.
 * That must not begin an entry which the next Release has to wait for. */
static void test_company__who_lets_go_and_comes_back_adds_no_entry(void)
{
    enum { SETTLED_MS = 10, ROUNDS = 6, CONTENDERS = 3 };
    struct cell *c = cell_new();
    cell_start_all(c);
    int leader = cell_leader(c);
    struct cell_session contenders[CONTENDERS];
    uint64_t seqs[CONTENDERS] = {0};
    for (int i = 0; i < CONTENDERS; i++)
        contenders[i] = cell_session(c, leader, (uint8_t)(i + 1));
    CU_ASSERT_EQUAL(cell_put_done(c, leader, "/lock", ""), (int)COORD__V1__STATUS__OK);
    for (int i = 0; i < CONTENDERS; i++) {
        cell_acquire(c, &contenders[i], ++seqs[i], "/lock");
        cell_run(c, SETTLED_MS);
    }
    CU_ASSERT_TRUE(is_told(c, &contenders[0]));
    struct replica_view before, after;
    cell_view(c, leader, &before);
    for (int i = 0; i < ROUNDS; i++) {
        int turn = i % CONTENDERS, next = (i + 1) % CONTENDERS;
        cell_release(c, &contenders[turn], ++seqs[turn], "/lock");
        cell_run(c, 1); /* it is under way */
        cell_acquire(c, &contenders[turn], ++seqs[turn], "/lock");
        int ms = 0;
        for (; ms < SETTLED_MS && !is_told(c, &contenders[next]); ms++)
            cell_run(c, 1);
        CU_ASSERT_TRUE(ms < SETTLED_MS);
        (void)is_told(c, &contenders[turn]); /* of its Release */
    }
    cell_view(c, leader, &after);
    CU_ASSERT_EQUAL(after.applied, before.applied + ROUNDS);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_company__a_free_lock_is_had_at_once),
        TEST(test_company__who_goes_in_line_shares_the_entry_of_the_release),
        TEST(test_company__without_any_it_goes_in_line_alone_and_soon),
        TEST(test_company__who_only_tries_is_told_at_once),
        TEST(test_company__an_unawaited_release_shares_the_entry_of_the_next_acquire),
        TEST(test_company__a_read_behind_an_unawaited_release_does_not_wait),
        TEST(test_company__a_release_with_a_waiter_or_a_caller_does_not_wait),
        TEST(test_company__a_batch_gathers_until_a_round_brings_no_command),
        TEST(test_company__steady_input_delays_a_batch_only_briefly),
        TEST(test_company__a_lone_writer_waits_for_no_round),
        TEST(test_company__who_lets_go_and_comes_back_adds_no_entry),
    };

    return run_suite("company", cases, sizeof cases / sizeof cases[0], argc, argv);
}
