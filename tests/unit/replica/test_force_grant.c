/* test_force_grant.c - a forced unlock that names one grant, beside other writes of the holder
 * and at a deposed leader. */
#include <CUnit/CUnit.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/cell.h"

enum {
    HANDLE = 1, /* of bench_acquire */
    ACQUIRE_SEQ = 2,
    COMMIT_MS = 10,
    NO_ANSWER = -1,
};

static char locked[] = "/l", unrelated[] = "/other";

struct force {
    Coord__V1__ExecuteRequest request;
    Coord__V1__Write write;
    Coord__V1__ForceUnlock unlock;
};

/* Names the grant that holds the lock in this replica's state. */
static void force_init(struct force *f, const struct replica *r)
{
    uint64_t session;

    *f = (struct force){COORD__V1__EXECUTE_REQUEST__INIT, COORD__V1__WRITE__INIT,
                        COORD__V1__FORCE_UNLOCK__INIT};
    f->unlock.path = locked;
    CU_ASSERT_TRUE_FATAL(state_lock_holder(replica_state(r), slice_of_string(locked), &session,
                                           &f->unlock.generation));
    f->write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    f->write.force_unlock = &f->unlock;
    f->request.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_WRITE;
    f->request.write = &f->write;
}

/* Forces the lock while the holder's write is proposed or, if `queued`, waits for a slot. */
static void force_behind(Coord__V1__Write *write, bool queued, bool ends_grant)
{
    struct bench *b = bench_new(1);
    struct bench_session holder = bench_session(b, 1), next = bench_session(b, 2);
    uint64_t stream = bench_open(b, REPLICA_STREAM_EXECUTE);
    Coord__V1__Answer *answer;
    struct force force;

    CU_ASSERT_EQUAL(bench_put(b, &holder, 1, locked, ""), COORD__V1__STATUS__OK);
    bench_acquire(b, &holder, ACQUIRE_SEQ, locked, false);
    force_init(&force, b->replica);
    b->disk_stuck = true;
    if (queued)
        CU_ASSERT_EQUAL(bench_put(b, &next, 1, unrelated, ""), NO_ANSWER);
    bench_write(b, holder.stream, ACQUIRE_SEQ + 2, write);
    CU_ASSERT_EQUAL(bench_put(b, &next, 2, locked, ""), NO_ANSWER);
    bench_acquire(b, &next, 3, locked, true);
    bench_send(b, stream, &force.request.base);
    bench_unstick(b);

    answer = bench_answer(b, stream);
    CU_ASSERT_EQUAL(answer->status,
                    ends_grant ? COORD__V1__STATUS__STALE_SEQUENCER : COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(bench_beat(b, &holder) == COORD__V1__STATUS__NOT_HELD, !ends_grant);
    CU_ASSERT_EQUAL(bench_beat(b, &next), COORD__V1__STATUS__OK);
    coord__v1__answer__free_unpacked(answer, NULL);
    bench_free(b);
}

/* Each kind of write that can end a grant, aimed at this grant or at another. */
static void force_behind_each_write(bool ends_grant)
{
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    Coord__V1__Cancel cancel = COORD__V1__CANCEL__INIT;
    Coord__V1__Delete removal = COORD__V1__DELETE__INIT;
    Coord__V1__Change change = COORD__V1__CHANGE__INIT, *changes[] = {&change};
    Coord__V1__Transaction transaction = COORD__V1__TRANSACTION__INIT;
    Coord__V1__EndSession end = COORD__V1__END_SESSION__INIT;
    const ProtobufCMessage base = PROTOBUF_C_MESSAGE_INIT(&coord__v1__write__descriptor);
    Coord__V1__Write writes[] = {
        {.base = base, .op_case = COORD__V1__WRITE__OP_END_SESSION, .end_session = &end},
        {.base = base, .op_case = COORD__V1__WRITE__OP_RELEASE, .release = &release},
        {.base = base, .op_case = COORD__V1__WRITE__OP_CANCEL, .cancel = &cancel},
        {.base = base, .op_case = COORD__V1__WRITE__OP_DELETE, .delete_ = &removal},
        {.base = base, .op_case = COORD__V1__WRITE__OP_TRANSACTION, .transaction = &transaction},
    };

    release.path = removal.path = ends_grant ? locked : unrelated;
    release.handle = removal.handle = ends_grant ? HANDLE : HANDLE + 1;
    cancel.acquire_seq = ends_grant ? ACQUIRE_SEQ : ACQUIRE_SEQ + 1;
    change.op_case = COORD__V1__CHANGE__OP_DELETE;
    change.delete_ = &removal;
    transaction.changes = changes;
    transaction.n_changes = 1;
    /* The first one ends every grant of the session. */
    for (size_t i = ends_grant ? 0 : 1; i < sizeof writes / sizeof writes[0]; i++) {
        force_behind(&writes[i], false, ends_grant);
        force_behind(&writes[i], true, ends_grant);
    }
}

/* Otherwise a holder that always has such a write pending could never be forced. */
static void test_force_grant__other_writes_of_the_holder_do_not_delay_it(void)
{
    force_behind_each_write(false);
}

static void test_force_grant__it_is_refused_behind_the_end_of_the_grant(void)
{
    force_behind_each_write(true);
}

/* Forces the lock behind a Keep of this handle, and perhaps its release. Returns the status. */
static int force_behind_keep(uint64_t handle, bool released)
{
    struct bench *b = bench_new(1);
    struct bench_session holder = bench_session(b, 1), next = bench_session(b, 2);
    uint64_t stream = bench_open(b, REPLICA_STREAM_EXECUTE), session, generation;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Keep keep = COORD__V1__KEEP__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    struct force force;

    CU_ASSERT_EQUAL(bench_put(b, &holder, 1, locked, ""), COORD__V1__STATUS__OK);
    bench_acquire(b, &holder, ACQUIRE_SEQ, locked, false);
    bench_acquire(b, &next, 1, locked, true);
    force_init(&force, b->replica);
    b->disk_stuck = true;
    keep.path = handle == HANDLE ? locked : unrelated;
    keep.handle = handle;
    keep.keep_ms = 60000;
    write.op_case = COORD__V1__WRITE__OP_KEEP;
    write.keep = &keep;
    bench_write(b, holder.stream, ACQUIRE_SEQ + 1, &write);
    release.path = locked;
    release.handle = released ? HANDLE : HANDLE + 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    bench_write(b, holder.stream, ACQUIRE_SEQ + 2, &write);
    bench_send(b, stream, &force.request.base);
    bench_unstick(b);

    Coord__V1__Answer *answer = bench_answer(b, stream);
    int status = (int)answer->status;

    CU_ASSERT_TRUE(state_lock_holder(replica_state(b->replica), slice_of_string(locked), &session,
                                     &generation));
    CU_ASSERT_EQUAL(session, handle == HANDLE || released ? next.session : holder.session);
    CU_ASSERT_EQUAL(bench_beat(b, &next), COORD__V1__STATUS__OK);
    coord__v1__answer__free_unpacked(answer, NULL);
    bench_free(b);
    return status;
}

static void test_force_grant__keeps_of_the_holder_do_not_delay_it(void)
{
    CU_ASSERT_EQUAL(force_behind_keep(HANDLE + 1, false), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(force_behind_keep(HANDLE, false), COORD__V1__STATUS__OK);
    CU_ASSERT_EQUAL(force_behind_keep(HANDLE + 1, true), COORD__V1__STATUS__STALE_SEQUENCER);
}

/* The old leader has not seen the grant, and has not noticed yet that it was replaced. */
static void test_force_grant__a_deposed_leader_does_not_call_a_live_grant_stale(void)
{
    struct cell *c = cell_new();
    struct cell_session holder;
    struct force force;
    uint64_t stream;
    int old, leader;

    cell_start_all(c);
    old = cell_leader(c);
    CU_ASSERT_EQUAL(cell_put_done(c, old, locked, ""), COORD__V1__STATUS__OK);
    c->members[old].cut = true;
    while ((leader = cell_leader(c)) == old)
        cell_run(c, 1);
    holder = cell_session(c, leader, 1);
    cell_acquire(c, &holder, 1, locked);
    cell_run(c, COMMIT_MS);
    force_init(&force, c->members[leader].replica);

    stream = cell_open(c, old, REPLICA_STREAM_EXECUTE);
    cell_send(c, stream, &force.request.base);
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), NO_ANSWER);
    c->members[old].cut = false;
    cell_settle(c);
    CU_ASSERT_EQUAL(cell_put_answer(c, stream), COORD__V1__STATUS__MAYBE_APPLIED);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_force_grant__other_writes_of_the_holder_do_not_delay_it),
        TEST(test_force_grant__it_is_refused_behind_the_end_of_the_grant),
        TEST(test_force_grant__keeps_of_the_holder_do_not_delay_it),
        TEST(test_force_grant__a_deposed_leader_does_not_call_a_live_grant_stale),
    };

    return run_suite("force_grant", cases, sizeof cases / sizeof cases[0], argc, argv);
}
