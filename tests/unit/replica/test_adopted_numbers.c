/* test_adopted_numbers.c - a session goes on in another process while writes of the one before
 * are still on their way: which numbers are free? */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/message.h"

/* libcoord/src/session/session_reply.c, opened(): the first number of whoever takes a session over
 * is last_seq + CLIENT_SENT_MAX + 1, "behind all that is on its way". */
enum { SENT_MAX = 1024, REFUSED = 1100 };

static const int OK = COORD__V1__STATUS__OK, NO_SPACE = COORD__V1__STATUS__NO_SPACE;

/* Another process goes on with the session: its first number. */
static uint64_t take_over(struct bench *b, struct bench_session *s)
{
    return bench_attach(b, s) + SENT_MAX + 1;
}

static int answer(struct bench *b, const struct bench_session *s, uint64_t seq)
{
    Coord__V1__SessionReply *reply = bench_replies(b, s->stream);
    const Coord__V1__Answer *a = bench_answered(reply, seq, false);
    int status = a == NULL ? -1 : (int)a->status;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return status;
}

static bool is_there(const struct bench *b, const char *path)
{
    struct slice content;
    uint64_t generation;

    return state_content(replica_state(b->replica), slice_of_string(path), &content, &generation);
}

/* The second process dies with a write under way, and a third goes on at once. */
static void test_adopted__a_write_is_not_answered_with_that_of_the_process_before(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1);
    uint64_t seq;

    CU_ASSERT_EQUAL(bench_put(b, &s, 1, "/first", "1"), OK);
    seq = take_over(b, &s);
    b->disk_stuck = true; /* for the time of one commit */
    CU_ASSERT_EQUAL(bench_put(b, &s, seq, "/second", "2"), -1);
    seq = take_over(b, &s);
    CU_ASSERT_EQUAL(bench_put(b, &s, seq, "/third", "3"), -1);
    bench_unstick(b);
    CU_ASSERT_EQUAL(answer(b, &s, seq), OK);
    CU_ASSERT_TRUE(is_there(b, "/second"));
    CU_ASSERT_TRUE(is_there(b, "/third")); /* acknowledged */
    bench_free(b);
}

static void acquire(struct bench *b, const struct bench_session *s, uint64_t seq, uint64_t handle,
                    const char *path)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire m = COORD__V1__ACQUIRE__INIT;

    m.path = (char *)(uintptr_t)path;
    m.handle = handle;
    m.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    m.wait = true;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &m;
    bench_write(b, s->stream, seq, &write);
}

/* The same with locks: the answer says that the third process has the lock of another. */
static void test_adopted__a_lock_that_another_holds_is_not_granted(void)
{
    struct bench *b = bench_new(1);
    struct bench_session other = bench_session(b, 1), s = bench_session(b, 2);
    uint64_t seq;

    CU_ASSERT_EQUAL(bench_put(b, &other, 1, "/a", ""), OK);
    CU_ASSERT_EQUAL(bench_put(b, &other, 2, "/b", ""), OK);
    acquire(b, &other, 3, 1, "/b");
    CU_ASSERT_EQUAL(answer(b, &other, 3), OK);
    seq = take_over(b, &s);
    b->disk_stuck = true;
    acquire(b, &s, seq, 2, "/a"); /* by the second process */
    seq = take_over(b, &s);
    acquire(b, &s, seq, 3, "/b"); /* by the third */
    bench_unstick(b);
    CU_ASSERT_EQUAL(answer(b, &s, seq), -1); /* it waits: the other one has not let go */
    bench_free(b);
}

/* The disks were full for a while, and the first process went on trying: each refusal has taken
 * a number. The next write is under way when it dies. */
static void test_adopted__numbers_that_were_refused_are_counted(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1);
    uint64_t seq = 1;

    CU_ASSERT_EQUAL(bench_put(b, &s, seq, "/a", "1"), OK);
    bench_space(b, true);
    while (seq <= REFUSED)
        CU_ASSERT_EQUAL_FATAL(bench_put(b, &s, ++seq, "/a", "2"), NO_SPACE);
    bench_space(b, false);
    b->disk_stuck = true;
    CU_ASSERT_EQUAL(bench_put(b, &s, ++seq, "/a", "3"), -1);
    CU_ASSERT_TRUE(take_over(b, &s) > seq);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_adopted__a_write_is_not_answered_with_that_of_the_process_before),
        TEST(test_adopted__a_lock_that_another_holds_is_not_granted),
        TEST(test_adopted__numbers_that_were_refused_are_counted),
    };

    return run_suite("adopted_numbers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
