/* test_company.c - which commands wait a moment to share a log entry, and which do not. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/paxos/paxos.h"
#include "coordd/service/batch.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/cell.h"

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

static void ask_read(struct bench_session *s, uint64_t seq)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request q = COORD__V1__REQUEST__INIT, *list = &q;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = (char *)"/lock";
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    q.seq = seq;
    q.kind_case = COORD__V1__REQUEST__KIND_READ;
    q.read = &read;
    m.n_requests = 1;
    m.requests = &list;
    bench_send(bench, s->stream, &m.base);
}

static bool is_answered(struct bench_session *s, uint64_t seq, bool is_read)
{
    Coord__V1__SessionReply *reply = bench_replies(bench, s->stream);
    bool answered = bench_answered(reply, seq, is_read) != NULL;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return answered;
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
    CU_ASSERT_TRUE(bench->now_ns - asked_ns <= ms_to_ns(BATCH_WAITER_PATIENCE_MS));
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
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    release(&holder, 3, true);
    ask_read(&other, 1);
    CU_ASSERT_EQUAL(slots(), before);
    ask_read(&holder, 1);
    CU_ASSERT_TRUE(is_answered(&holder, 1, true));
    bench_free(bench);
}

static void test_company__a_release_with_a_waiter_or_a_caller_does_not_wait(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    bench_acquire(bench, &other, 1, "/lock", true);
    bench_run(bench, BATCH_WAITER_PATIENCE_MS);
    release(&holder, 3, true);
    CU_ASSERT_TRUE(is_granted(&other, 1));
    release(&other, 2, false);
    CU_ASSERT_TRUE(is_granted(&other, 2));
    bench_free(bench);
}

/* The lock is held, and the acquire of `other` waits for its release. Returns the applied slots. */
static uint64_t set_up_waiter(void)
{
    set_up();
    bench_acquire(bench, &holder, 2, "/lock", true);
    uint64_t before = slots();
    bench_acquire(bench, &other, 1, "/lock", true);
    bench_run(bench, 5);
    CU_ASSERT_EQUAL(slots(), before);
    return before;
}

static void cancel(struct bench_session *s, uint64_t seq, uint64_t acquire_seq)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Cancel message = COORD__V1__CANCEL__INIT;

    message.acquire_seq = acquire_seq;
    write.op_case = COORD__V1__WRITE__OP_CANCEL;
    write.cancel = &message;
    bench_write(bench, s->stream, seq, &write);
}

/* No time passes between a call and its check. A client cancels an acquire at its deadline. */
static void test_company__no_other_call_waits_with_a_waiter(void)
{
    enum { TRY, FREE_LOCK, CANCEL, WRITE, READ, CALLS_COUNT };

    for (int call = 0; call < CALLS_COUNT; call++) {
        uint64_t before = set_up_waiter();

        if (call == TRY || call == FREE_LOCK)
            bench_acquire(bench, &other, 2, call == TRY ? "/lock" : "/", call != TRY);
        else if (call == CANCEL)
            cancel(&other, 2, 1);
        else if (call == READ)
            ask_read(&other, 2);
        CU_ASSERT_TRUE(call == WRITE
                           ? bench_put(bench, &other, 2, "/a", "") == COORD__V1__STATUS__OK
                           : is_answered(&other, 2, call == READ));
        CU_ASSERT_EQUAL(slots(), before + 1);
        bench_free(bench);
    }
}

/* The full batches of `holder` stand before the batch of the waiter when the read arrives. */
static void test_company__a_read_hurries_a_batch_that_is_not_yet_the_first(void)
{
    uint64_t seq = 2;

    set_up();
    bench_acquire(bench, &holder, seq++, "/lock", true);
    for (int i = 0; i < PAXOS_WINDOW; i++) {
        struct bench_session waiter = bench_session(bench, (uint8_t)(3 + i));
        bench_acquire(bench, &waiter, 1, "/lock", true);
    }
    bench_run(bench, BATCH_WAITER_PATIENCE_MS);
    static char content[BATCH_BYTES_FIRST + 1];
    memset(content, 'x', BATCH_BYTES_FIRST);
    bench->disk_stuck = true;
    for (int i = 0; i <= PAXOS_WINDOW; i++)
        (void)bench_put(bench, &holder, seq++, "/a", content);
    bench_acquire(bench, &other, 1, "/lock", true);
    ask_read(&other, 1);
    bench_unstick(bench);
    CU_ASSERT_TRUE(is_answered(&other, 1, true));
    bench_free(bench);
}

static void test_company__a_waiter_gets_a_lock_that_the_slot_before_has_freed(void)
{
    (void)set_up_waiter();
    struct bench_session late = bench_session(bench, 3);
    bench->keeps_round = true; /* so the next two commands share a slot */
    bench->disk_stuck = true;
    cancel(&other, 2, 1);
    release(&holder, 3, false);
    bench_wake(bench);
    bench_wake(bench);
    bench->keeps_round = false;
    bench_acquire(bench, &late, 1, "/lock", true);
    bench_unstick(bench);
    CU_ASSERT_TRUE(is_granted(&late, 1));
    bench_free(bench);
}

/* Eight workers pass a lock on, and a commit takes 8 ms. Each asks again when its release is
 * answered. Returns the commits of `count` hand-overs, which must follow the order of asking. */
static uint64_t commits_of_hand_overs(int count, int work_ms)
{
    enum { WORKERS = 8, SYNC_MS = 8 };
    struct bench_session workers[WORKERS];
    uint64_t seqs[WORKERS] = {0};

    set_up();
    for (int i = 0; i < WORKERS; i++)
        workers[i] = bench_session(bench, (uint8_t)(3 + i));
    for (int i = 0; i < WORKERS; i++)
        bench_acquire(bench, &workers[i], ++seqs[i], "/lock", true);
    bench_run(bench, BATCH_WAITER_PATIENCE_MS);
    uint64_t before = slots();
    for (int i = 0; i < count; i++) {
        int turn = i % WORKERS;

        CU_ASSERT_TRUE(is_granted(&workers[turn], seqs[turn]));
        bench->disk_stuck = true;
        bench_run(bench, work_ms);
        release(&workers[turn], ++seqs[turn], false);
        bench_run(bench, SYNC_MS);
        bench_unstick(bench);
        bench_acquire(bench, &workers[turn], ++seqs[turn], "/lock", true);
    }
    uint64_t commits = slots() - before;
    bench_free(bench);
    return commits;
}

static void test_company__a_hand_over_takes_one_commit(void)
{
    enum { HAND_OVERS = 24 };

    for (int work_ms = 0; work_ms <= 18; work_ms += 3)
        CU_ASSERT_EQUAL(commits_of_hand_overs(HAND_OVERS, work_ms), HAND_OVERS);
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

static void test_company__a_change_of_leader_does_not_wait_with_a_waiter(void)
{
    for (int is_asked = 0; is_asked <= 1; is_asked++) {
        struct cell *c = cell_new();
        cell_start_all(c);
        int leader = cell_leader(c);
        struct cell_session first = cell_session(c, leader, 1), second = cell_session(c, leader, 2);
        struct replica_view before, after;

        CU_ASSERT_EQUAL(cell_put_done(c, leader, "/lock", ""), (int)COORD__V1__STATUS__OK);
        cell_acquire(c, &first, 1, "/lock");
        cell_run(c, BATCH_WAITER_PATIENCE_MS);
        cell_view(c, leader, &before);
        cell_acquire(c, &second, 1, "/lock");
        (is_asked ? cell_ask_hand_over : cell_begin_hand_over)(c, leader,
                                                               (leader + 1) % CELL_MEMBERS);
        cell_run(c, BATCH_WAITER_PATIENCE_MS / 2);
        cell_view(c, leader, &after);
        CU_ASSERT_TRUE(after.applied > before.applied);
        cell_free(c);
    }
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
        TEST(test_company__no_other_call_waits_with_a_waiter),
        TEST(test_company__a_read_hurries_a_batch_that_is_not_yet_the_first),
        TEST(test_company__a_waiter_gets_a_lock_that_the_slot_before_has_freed),
        TEST(test_company__a_hand_over_takes_one_commit),
        TEST(test_company__a_change_of_leader_does_not_wait_with_a_waiter),
    };

    return run_suite("company", cases, sizeof cases / sizeof cases[0], argc, argv);
}
