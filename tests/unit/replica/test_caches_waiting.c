/* test_caches_waiting.c - which answers may be cached while writes wait or are under way, and what
 * becomes of the writes that wait. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/keeper.h"

static struct bench *b;
static struct bench_session reader, writer;

static void begin_with(struct bench *bench)
{
    b = bench;
    reader = keeper_new(b, 1);
    writer = bench_session(b, 2);
}

/* The reader has /a in its cache. */
static void begin(void)
{
    begin_with(bench_new(1));
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
}

static void end_session(const struct bench_session *s, uint64_t seq)
{
    Coord__V1__EndSession end = COORD__V1__END_SESSION__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    write.op_case = COORD__V1__WRITE__OP_END_SESSION;
    write.end_session = &end;
    bench_write(b, s->stream, seq, &write);
}

static void create_ephemeral(const struct bench_session *s, uint64_t seq)
{
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    create.path = (char *)"/e";
    create.ephemeral = true;
    write.op_case = COORD__V1__WRITE__OP_CREATE;
    write.create = &create;
    bench_write(b, s->stream, seq, &write);
}

static bool exists(const struct bench_session *s)
{
    return state_session_exists(replica_state(b->replica), s->session);
}

/* The next leader would not wait for its copies. */
static void test_caches__nothing_is_cached_before_the_log_says_that_the_session_caches(void)
{
    b = bench_new(1);
    reader = bench_session(b, 1);
    b->disk_stuck = true;
    keeper_say(b, &reader, 0, true, false);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 0);
    bench_unstick(b);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    bench_restart(b);
    keeper_attach(b, &reader);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 0); /* it has not flushed yet */
    bench_free(b);
}

static void test_caches__a_write_from_before_the_first_cache_lease_is_waited_for(void)
{
    begin();
    for (int ms = 0; ms <= CACHE_LEASE_MS; ms += 500) {
        bench_run(b, 500);
        CU_ASSERT_TRUE(bench_beat(b, &reader) == ERR_OK && bench_beat(b, &writer) == ERR_OK);
    }
    b->disk_stuck = true;
    keeper_put(b, &writer, 1, "/a", "new");
    keeper_say(b, &reader, 0, true, true);
    struct keeper_said said = keeper_get(b, &reader, "/a");

    CU_ASSERT_TRUE(said.status == ERR_NO_NODE && said.cached == 0);
    bench_free(b);
}

/* What it removes is known only when the session's earlier writes are applied. */
static void test_caches__nothing_is_cached_while_the_end_of_a_session_is_under_way(void)
{
    begin();
    b->disk_stuck = true;
    end_session(&writer, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/e").cached, 0);
    bench_unstick(b);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/e").cached, 1);
    bench_free(b);
}

/* Readers could otherwise hold a write of several names back for ever, by taking turns. */
static void test_caches__nothing_is_cached_while_a_write_waits(void)
{
    begin();
    keeper_put(b, &writer, 1, "/a", "new");
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/b").cached, 0);
    bench_free(b);
}

/* The new copy would get no Invalidate, and could be renewed for ever. */
static void
test_caches__a_name_that_is_being_invalidated_stays_uncached_when_its_writer_leaves(void)
{
    begin();
    struct bench_session second = keeper_new(b, 3);

    keeper_put(b, &writer, 1, "/a", "new");
    bench_close(b, writer.stream);
    CU_ASSERT_EQUAL(keeper_get(b, &second, "/b").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &second, "/a").cached, 0);
    bench_free(b);
}

static void test_caches__a_missing_name_is_sequential_with_any_digits(void)
{
    begin();
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/q01234567890123456789").cached, 0);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/abcdefghijklmnopqrstu").cached, 1);
    bench_free(b);
}

static void test_caches__the_end_of_a_session_waits_for_the_copies_of_others_and_not_its_own(void)
{
    for (int shared = 0; shared <= 1; shared++) {
        begin();
        struct bench_session owner = keeper_new(b, 3);

        create_ephemeral(&owner, 1);
        CU_ASSERT_EQUAL(keeper_get(b, &owner, "/e").cached, 1);
        if (shared)
            CU_ASSERT_EQUAL(keeper_get(b, &reader, "/e").cached, 1);
        end_session(&owner, 2);
        CU_ASSERT_EQUAL(exists(&owner), shared);
        keeper_say(b, &reader, keeper_hear(b, &reader).number, false, false);
        CU_ASSERT_FALSE(exists(&owner));
        bench_free(b);
    }
}

static void test_caches__a_session_whose_expiry_is_proposed_gets_no_cache_lease(void)
{
    begin_with(bench_new_with(1, 2000));
    b->disk_stuck = true;
    bench_run(b, 2000 + 2 * LEASE_SLACK_MS);
    keeper_say(b, &reader, 0, true, false);
    CU_ASSERT_EQUAL(keeper_hear(b, &reader).leases, 0);
    bench_free(b);
}

static void test_caches__a_write_that_is_refused_after_its_wait_is_answered_under_its_number(void)
{
    begin();
    keeper_put(b, &writer, 7, "/a", "new");
    bench_space(b, true);
    keeper_say(b, &reader, keeper_hear(b, &reader).number, false, false);
    Coord__V1__SessionReply *reply = bench_replies(b, writer.stream);
    const Coord__V1__Answer *answer = bench_answered(reply, 7, false);

    CU_ASSERT_TRUE(answer != NULL && answer->status == COORD__V1__STATUS__NO_SPACE);
    coord__v1__session_reply__free_unpacked(reply, NULL);
    bench_free(b);
}

static void test_caches__writes_that_wait_no_longer_give_their_room_back(void)
{
    char *large = check_calloc(1, LIMIT_CONTENT_BYTES + 1);
    uint64_t seq = 0;

    memset(large, 'x', LIMIT_CONTENT_BYTES);
    begin();
    while (seq <= BLOCKED_BYTES_MAX / LIMIT_CONTENT_BYTES)
        keeper_put(b, &writer, ++seq, "/a", large);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, ERR_THROTTLED);
    (void)bench_attach(b, &writer);
    CU_ASSERT_EQUAL(bench_put(b, &writer, ++seq, "/a", "small"), -1);
    bench_free(b);
    free(large);
}

static void test_caches__a_heavy_write_that_finds_the_budget_spent_goes_on_in_the_next_round(void)
{
    b = bench_new(1);
    b->turn_work = WORK_CHANGE;
    bench_restart(b);
    begin_with(b);
    b->keeps_round = true;
    for (uint64_t seq = 1; seq <= 5; seq++)
        keeper_put(b, &writer, seq, "/b", "");
    end_session(&writer, 6);
    b->keeps_round = false;
    bench_run(b, 100);
    CU_ASSERT_FALSE(exists(&writer));
    bench_free(b);
}

static void test_caches__a_lock_that_changes_no_node_waits_for_no_copy_of_the_last_leader(void)
{
    begin();
    bench_restart(b);
    keeper_attach(b, &writer);
    (void)keeper_hear(b, &writer);
    bench_acquire(b, &writer, 1, "/", false);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, ERR_OK);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_caches__nothing_is_cached_before_the_log_says_that_the_session_caches),
        TEST(test_caches__a_write_from_before_the_first_cache_lease_is_waited_for),
        TEST(test_caches__nothing_is_cached_while_the_end_of_a_session_is_under_way),
        TEST(test_caches__nothing_is_cached_while_a_write_waits),
        TEST(test_caches__a_name_that_is_being_invalidated_stays_uncached_when_its_writer_leaves),
        TEST(test_caches__a_missing_name_is_sequential_with_any_digits),
        TEST(test_caches__the_end_of_a_session_waits_for_the_copies_of_others_and_not_its_own),
        TEST(test_caches__a_session_whose_expiry_is_proposed_gets_no_cache_lease),
        TEST(test_caches__a_write_that_is_refused_after_its_wait_is_answered_under_its_number),
        TEST(test_caches__writes_that_wait_no_longer_give_their_room_back),
        TEST(test_caches__a_heavy_write_that_finds_the_budget_spent_goes_on_in_the_next_round),
        TEST(test_caches__a_lock_that_changes_no_node_waits_for_no_copy_of_the_last_leader),
    };

    return run_suite("caches_waiting", cases, sizeof cases / sizeof cases[0], argc, argv);
}
