/* test_take_over.c - what another process sees of a session that it goes on with, while
 * something of the one before is still on its way. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/cell.h"

/* The library begins so far behind the number that it is told (session_reply.c). */
enum { READ_SEQ = 1, SENT_MAX = 1024, LARGE = PIPELINE_BYTES_MIN + 1, SOON_MS = 300 };

static const Coord__V1__Status OK = COORD__V1__STATUS__OK;

static void ask(struct bench *b, const struct bench_session *s, const char *path)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[1] = {&request};
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__GetStat get = COORD__V1__GET_STAT__INIT;

    get.path = (char *)(uintptr_t)path;
    read.op_case = COORD__V1__READ__OP_STAT;
    read.stat = &get;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    request.seq = READ_SEQ;
    m.requests = requests;
    m.n_requests = 1;
    bench_send(b, s->stream, &m.base);
}

/* How many hold the lock of the node that was asked about; -1: no answer yet. */
static int holders(struct bench *b, const struct bench_session *s)
{
    Coord__V1__SessionReply *reply = bench_replies(b, s->stream);
    const Coord__V1__Answer *answer = bench_answered(reply, READ_SEQ, true);
    int count = -1;

    if (answer != NULL) {
        CU_ASSERT_EQUAL_FATAL(answer->body_case, COORD__V1__ANSWER__BODY_STAT);
        count = (int)answer->stat->lock_holders_count;
    }
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return count;
}

static void release(struct bench *b, const struct bench_session *s, uint64_t seq, const char *path)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release m = COORD__V1__RELEASE__INIT;

    m.path = (char *)(uintptr_t)path;
    m.handle = 1; /* as of bench_acquire */
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &m;
    bench_write(b, s->stream, seq, &write);
}

/* The process before has let go of the lock and died. Whoever looks for what the session
 * holds, to take it up (coord_lock_adopt), would else hold what is another's a moment later. */
static void test_take_over__a_lock_that_is_being_released_does_not_look_held(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1);

    CU_ASSERT_EQUAL(bench_put(b, &s, 1, "/l", ""), OK);
    bench_acquire(b, &s, 2, "/l", false);
    ask(b, &s, "/l");
    CU_ASSERT_EQUAL(holders(b, &s), 1);
    b->disk_stuck = true; /* for the time of one commit */
    release(b, &s, 3, "/l");
    (void)bench_attach(b, &s);
    ask(b, &s, "/l");
    CU_ASSERT_EQUAL(holders(b, &s), -1);
    bench_unstick(b);
    CU_ASSERT_EQUAL(holders(b, &s), 0);
    bench_free(b);
}

/* What others write is nothing that it waits for. */
static void test_take_over__reads_wait_for_the_writes_of_the_session_alone(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1), other = bench_session(b, 2);

    CU_ASSERT_EQUAL(bench_put(b, &s, 1, "/l", ""), OK);
    b->disk_stuck = true;
    CU_ASSERT_EQUAL(bench_put(b, &other, 1, "/m", ""), -1);
    (void)bench_attach(b, &s);
    ask(b, &s, "/l");
    CU_ASSERT_EQUAL(holders(b, &s), 0);
    bench_unstick(b);
    bench_free(b);
}

static bool is_granted(struct cell *c, const struct cell_session *s, uint64_t seq)
{
    Coord__V1__SessionReply *reply = cell_replies(c, s->stream);
    const Coord__V1__Answer *answer = bench_answered(reply, seq, false);
    bool granted = answer != NULL && answer->status == OK;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return granted;
}

/* The second process asked for the lock of /a, of a leader that was cut off and had that in its
 * log alone, behind another write. So the next leader knows nothing of it, and the third process
 * begins with the same number. Then the log of that leader is heard again. */
static void test_take_over__a_number_of_an_earlier_reign_does_not_come_back(void)
{
    struct cell *c = cell_new();
    char *large = calloc(1, LARGE + 1);
    int first, second, third;
    uint64_t written = 0, seq;

    cell_start_all(c);
    first = cell_leader(c);
    CU_ASSERT_EQUAL(cell_put_done(c, first, "/a", ""), 0);
    CU_ASSERT_EQUAL(cell_put_done(c, first, "/b", ""), 0);
    struct cell_session other = cell_session(c, first, 1), s = cell_session(c, first, 2);
    cell_acquire(c, &other, 1, "/b");
    cell_change(c, &s, &written, 1);
    seq = written + SENT_MAX + 1;
    cell_run(c, SOON_MS);
    CU_ASSERT_EQUAL_FATAL(cell_attach(c, first, &s), 0);

    c->members[first].cut = true;
    (void)cell_put(c, first, "/x", "");
    cell_acquire(c, &s, seq, "/a");
    (void)cell_put(c, first, "/y", memset(large, 'x', LARGE)); /* so that this is worth a slot */
    while ((second = cell_leader(c)) == first)
        cell_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(cell_attach(c, second, &s), 0);

    c->members[second].paused = true;
    c->members[first].cut = false;
    cell_crash(c, first != 0 && second != 0 ? 0 : first != 1 && second != 1 ? 1 : 2);
    third = cell_leader(c);
    CU_ASSERT_EQUAL_FATAL(cell_attach(c, third, &s), 0);
    cell_acquire(c, &s, seq, "/b");
    cell_run(c, SOON_MS);
    CU_ASSERT_FALSE(is_granted(c, &s, seq)); /* the other one has it */
    free(large);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_take_over__a_lock_that_is_being_released_does_not_look_held),
        TEST(test_take_over__reads_wait_for_the_writes_of_the_session_alone),
        TEST(test_take_over__a_number_of_an_earlier_reign_does_not_come_back),
    };

    return run_suite("take_over", cases, sizeof cases / sizeof cases[0], argc, argv);
}
