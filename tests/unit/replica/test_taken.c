/* test_taken.c - what is taken by force from a session that goes on asking for its lease,
 * and does not let go. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"
#include "tests/unit/replica/keeper.h"

enum { TTL_MS = 2000, SLACK_MS = 300, BEAT_MS = 500 };

static const Coord__V1__Status OK = COORD__V1__STATUS__OK;

static bool lives(const struct bench *b, const struct bench_session *s)
{
    return state_session_exists(replica_state(b->replica), s->session);
}

static int write_of(struct bench *b, const struct bench_session *s, uint64_t seq,
                    Coord__V1__Write *write)
{
    Coord__V1__SessionReply *reply;
    const Coord__V1__Answer *answer;
    int status = -1;

    bench_write(b, s->stream, seq, write);
    reply = bench_replies(b, s->stream);
    answer = bench_answered(reply, seq, false);
    if (answer != NULL)
        status = (int)answer->status;
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return status;
}

/* It asks for its lease all the time, and is told why it does not get it: it ends one
 * lease after the last that it got, and its lock passes on. */
static void expect_the_end(struct bench *b, const struct bench_session *holder,
                           const struct bench_session *other, Coord__V1__Status told)
{
    for (int ms = 0; ms < TTL_MS - BEAT_MS; ms += BEAT_MS) {
        CU_ASSERT_EQUAL(bench_beat(b, holder), told);
        CU_ASSERT_EQUAL(bench_beat(b, other), OK);
        bench_run(b, BEAT_MS);
        CU_ASSERT_TRUE(lives(b, holder));
    }
    CU_ASSERT_EQUAL(bench_beat(b, holder), told);
    CU_ASSERT_EQUAL(bench_beat(b, other), OK);
    bench_run(b, BEAT_MS + SLACK_MS);
    CU_ASSERT_FALSE(lives(b, holder));
    CU_ASSERT_TRUE(lives(b, other));
}

static bool is_granted(struct bench *b, const struct bench_session *s, uint64_t seq)
{
    Coord__V1__SessionReply *reply = bench_replies(b, s->stream);
    const Coord__V1__Answer *answer = bench_answered(reply, seq, false);
    bool granted = answer != NULL && answer->status == OK;

    coord__v1__session_reply__free_unpacked(reply, NULL);
    return granted;
}

/* The holder has /l, the other waits for it. */
static void take_places(struct bench *b, struct bench_session *holder, struct bench_session *other)
{
    *holder = bench_session(b, 1);
    *other = bench_session(b, 2);
    CU_ASSERT_EQUAL(bench_put(b, holder, 1, "/l", ""), OK);
    bench_acquire(b, holder, 2, "/l", true);
    CU_ASSERT_TRUE(is_granted(b, holder, 2));
    bench_acquire(b, other, 1, "/l", true);
    CU_ASSERT_FALSE(is_granted(b, other, 1));
    CU_ASSERT_EQUAL(bench_beat(b, holder), OK);
}

static void test_taken__a_lock_taken_by_force_ends_the_lease_of_who_keeps_it(void)
{
    struct bench *b = bench_new(1);
    struct bench_session holder, other;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;

    take_places(b, &holder, &other);
    force.path = (char *)(uintptr_t) "/l";
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    CU_ASSERT_EQUAL(write_of(b, &other, 2, &write), OK);
    expect_the_end(b, &holder, &other, COORD__V1__STATUS__NOT_HELD);
    CU_ASSERT_TRUE(is_granted(b, &other, 1));
    bench_free(b);
}

static void kill_session(struct bench *b, struct bench_session *by, uint64_t session)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__KillSession kill = COORD__V1__KILL_SESSION__INIT;

    kill.session = session;
    write.op_case = COORD__V1__WRITE__OP_KILL_SESSION;
    write.kill_session = &kill;
    CU_ASSERT_EQUAL(write_of(b, by, 2, &write), OK);
}

static void test_taken__a_killed_session_gets_no_lease_any_more(void)
{
    struct bench *b = bench_new(1);
    struct bench_session holder, other;

    take_places(b, &holder, &other);
    kill_session(b, &other, holder.session);
    expect_the_end(b, &holder, &other, COORD__V1__STATUS__CANCELLED);
    CU_ASSERT_TRUE(is_granted(b, &other, 1));
    bench_free(b);
}

/* Its client asks again to open it, as one does that heard no answer. */
static void test_taken__a_killed_session_that_is_opened_again_gets_no_lease_either(void)
{
    struct bench *b = bench_new(1);
    struct bench_session holder, other;

    take_places(b, &holder, &other);
    kill_session(b, &other, holder.session);
    for (int ms = 0; ms < TTL_MS; ms += BEAT_MS) {
        CU_ASSERT_EQUAL(bench_session(b, 1).session, holder.session);
        CU_ASSERT_EQUAL(bench_beat(b, &other), OK);
        bench_run(b, BEAT_MS);
    }
    bench_run(b, SLACK_MS);
    CU_ASSERT_FALSE(lives(b, &holder));
    CU_ASSERT_TRUE(lives(b, &other));
    bench_free(b);
}

static uint64_t generation_of(const struct bench *b)
{
    uint64_t session, generation = 0;

    CU_ASSERT_TRUE(
        state_lock_holder(replica_state(b->replica), slice_of_string("/l"), &session, &generation));
    return generation;
}

static int force_from(struct bench *b, const struct bench_session *s, uint64_t seq,
                      uint64_t generation)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;

    force.path = (char *)(uintptr_t) "/l";
    force.generation = generation;
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    return write_of(b, s, seq, &write);
}

/* The holder's release is on its way when its lock is taken from it by name. */
static void test_taken__from_one_grant_is_not_from_the_next(void)
{
    struct bench *b = bench_new(1);
    struct bench_session holder, other, third;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    uint64_t generation;

    take_places(b, &holder, &other);
    third = bench_session(b, 3);
    generation = generation_of(b);
    release.path = (char *)(uintptr_t) "/l";
    release.handle = 1; /* as of bench_acquire */
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    b->disk_stuck = true;
    CU_ASSERT_EQUAL(write_of(b, &holder, 3, &write), -1);
    CU_ASSERT_EQUAL(force_from(b, &third, 1, generation), -1);
    bench_unstick(b);
    CU_ASSERT_TRUE(is_granted(b, &other, 1));
    CU_ASSERT_EQUAL(force_from(b, &third, 1, generation), COORD__V1__STATUS__STALE_SEQUENCER);
    CU_ASSERT_EQUAL(bench_beat(b, &other), OK);
    CU_ASSERT_EQUAL(force_from(b, &third, 2, generation_of(b)), OK);
    CU_ASSERT_EQUAL(bench_beat(b, &other), COORD__V1__STATUS__NOT_HELD);
    bench_free(b);
}

static void revoke(struct bench *b, struct bench_session *other)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__ForceUnlock force = COORD__V1__FORCE_UNLOCK__INIT;

    force.path = (char *)(uintptr_t) "/l";
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = &force;
    CU_ASSERT_EQUAL(write_of(b, other, 2, &write), OK);
}

static void test_taken__a_late_release_leaves_time_for_the_next_keepalive(void)
{
    enum { LEFT_MS = 120, RETRY_MS = 500 };
    struct bench *b = bench_new(1);
    struct bench_session holder, other;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;

    take_places(b, &holder, &other);
    revoke(b, &other);
    bench_run(b, TTL_MS - LEFT_MS);
    CU_ASSERT_EQUAL(bench_beat(b, &holder), COORD__V1__STATUS__NOT_HELD);
    release.path = (char *)(uintptr_t) "/l";
    release.handle = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    CU_ASSERT_EQUAL(write_of(b, &holder, 3, &write), OK);
    bench_run(b, RETRY_MS);
    CU_ASSERT_EQUAL(bench_beat(b, &holder), OK);
    bench_free(b);
}

static void test_taken__each_revocation_of_a_session_gets_that_time(void)
{
    enum { LEFT_MS = 120, RETRY_MS = 500 };
    struct bench *b = bench_new(1);
    struct bench_session holder = bench_session(b, 1);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    uint64_t seq = 0;

    release.path = (char *)(uintptr_t) "/l";
    release.handle = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    CU_ASSERT_EQUAL(bench_put(b, &holder, ++seq, "/l", ""), OK);
    for (uint8_t nonce = 2; nonce <= 3; nonce++) {
        struct bench_session other = bench_session(b, nonce);

        bench_acquire(b, &holder, ++seq, "/l", true);
        CU_ASSERT_TRUE(is_granted(b, &holder, seq));
        revoke(b, &other);
        bench_run(b, TTL_MS - LEFT_MS);
        CU_ASSERT_EQUAL(bench_beat(b, &holder), COORD__V1__STATUS__NOT_HELD);
        CU_ASSERT_EQUAL(write_of(b, &holder, ++seq, &write), OK);
        bench_run(b, RETRY_MS);
        CU_ASSERT_EQUAL(bench_beat(b, &holder), OK);
    }
    bench_free(b);
}

/* Late in its lease, the revoked holder of /l sends a resignation with this handle, twice. It
 * waits for a client that caches /l and does not answer. Returns whether the holder survives. */
static bool survives_blocked_release(uint64_t handle, bool revoked_first)
{
    struct bench *b = bench_new(1);
    struct bench_session holder, other, stopped;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;

    take_places(b, &holder, &other);
    if (revoked_first)
        revoke(b, &other);
    release.path = (char *)(uintptr_t) "/l";
    bench_run(b, TTL_MS / 2);
    stopped = keeper_new(b, 3);
    CU_ASSERT_EQUAL(keeper_get(b, &stopped, "/l").cached, 1);
    release.handle = handle;
    release.clear_content = true;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    CU_ASSERT_EQUAL(write_of(b, &holder, 3, &write), -1);
    CU_ASSERT_EQUAL(write_of(b, &holder, 4, &write), -1);
    if (!revoked_first)
        revoke(b, &other);
    CU_ASSERT_EQUAL(bench_beat(b, &holder), COORD__V1__STATUS__NOT_HELD);
    for (int ms = 0; ms <= TTL_MS; ms += BEAT_MS) {
        CU_ASSERT_EQUAL(bench_beat(b, &other), OK);
        bench_run(b, BEAT_MS);
    }
    CU_ASSERT_TRUE(is_granted(b, &other, 1));
    bool survives = lives(b, &holder);
    bench_run(b, BEAT_MS + SLACK_MS);
    CU_ASSERT_FALSE(lives(b, &holder)); /* the lease was extended only once */
    bench_free(b);
    return survives;
}

static void test_taken__a_release_blocked_by_a_cache_extends_the_lease_once(void)
{
    CU_ASSERT_TRUE(survives_blocked_release(1, true));
    CU_ASSERT_TRUE(survives_blocked_release(1, false));
    CU_ASSERT_FALSE(survives_blocked_release(2, true)); /* not the revoked lock */
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_taken__a_lock_taken_by_force_ends_the_lease_of_who_keeps_it),
        TEST(test_taken__a_killed_session_gets_no_lease_any_more),
        TEST(test_taken__a_killed_session_that_is_opened_again_gets_no_lease_either),
        TEST(test_taken__from_one_grant_is_not_from_the_next),
        TEST(test_taken__a_late_release_leaves_time_for_the_next_keepalive),
        TEST(test_taken__each_revocation_of_a_session_gets_that_time),
        TEST(test_taken__a_release_blocked_by_a_cache_extends_the_lease_once),
    };

    return run_suite("taken", cases, sizeof cases / sizeof cases[0], argc, argv);
}
