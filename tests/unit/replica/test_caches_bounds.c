/* test_caches_bounds.c - how much clients may keep, and how much may wait for them. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/replica/inner.h"
#include "coordd/service/inner.h"
#include "coordd/state/state.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/keeper.h"

enum { MANY = CACHE_COPIES_MAX + 10 };

static const Coord__V1__Status OK = COORD__V1__STATUS__OK;

static void test_caches__a_sequential_name_is_not_kept_before_it_is_there(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/q-0000000000000000001").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/q-00000000000000000001").cached, 0);
    bench_free(b);
}

static void test_caches__one_session_keeps_a_bounded_number(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);
    int kept = 0;

    for (int i = 0; i < MANY; i++) {
        char path[32];

        (void)snprintf(path, sizeof path, "/n%d", i);
        kept += keeper_get(b, &reader, path).cached;
    }
    CU_ASSERT_EQUAL(kept, CACHE_COPIES_MAX);
    keeper_say(b, &reader, 0, false, true); /* it keeps nothing any more */
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/one-more").cached, 1);
    bench_free(b);
}

/* Others wait for that. */
static void test_caches__what_lets_go_is_not_refused_however_much_waits(void)
{
    enum { BYTES = 256 * 1024, COUNT = BLOCKED_BYTES_MAX / BYTES + 1 };
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), writer = bench_session(b, 2),
                         holder = bench_session(b, 3);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    char *content = check_calloc(1, BYTES);

    CU_ASSERT_EQUAL(bench_put(b, &holder, 1, "/l", "me"), OK);
    bench_acquire(b, &holder, 2, "/l", false);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/l").cached, 1);
    memset(content, 'x', BYTES - 1);
    for (uint64_t i = 1; i <= COUNT; i++)
        keeper_put(b, &writer, i, "/l", content);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, COORD__V1__STATUS__THROTTLED);
    (void)keeper_hear(b, &holder);
    release.path = (char *)(uintptr_t) "/l";
    release.handle = 1;
    release.clear_content = true;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    bench_write(b, holder.stream, 3, &write);
    CU_ASSERT_EQUAL(keeper_hear(b, &holder).answers, 0);
    keeper_say(b, &reader, keeper_hear(b, &reader).number, false, false);
    bench_run(b, 1000);
    CU_ASSERT_EQUAL(keeper_hear(b, &holder).status, OK);
    free(content);
    bench_free(b);
}

/* A stream whose client sends nothing but what lets go, of locks that it never had. */
static void test_caches__what_lets_go_has_a_bound_too(void)
{
    enum { AT_ONCE = 1000 };
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), writer = bench_session(b, 2);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    keeper_put(b, &writer, 1, "/a", "");
    release.path = (char *)(uintptr_t) "/a";
    release.handle = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    for (uint64_t seq = 2; seq < 2 * STREAM_BLOCKED_MAX + AT_ONCE; seq++)
        bench_write(b, writer.stream, seq, &write);
    CU_ASSERT_EQUAL(b->replica->service.blocked_count, 2 * STREAM_BLOCKED_MAX);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, COORD__V1__STATUS__THROTTLED);
    bench_free(b);
}

/* What nobody uses any more takes no room from others. */
static void test_caches__what_is_kept_for_nothing_is_forgotten(void)
{
    enum { LONG = 1000, PART = 200, SESSIONS = CACHE_BYTES_MAX / CACHE_COPIES_MAX / LONG + 1 };
    struct bench *b = bench_new(1);
    char path[LONG];
    int kept = 0;

    memset(path, 'x', sizeof path);
    for (int i = 0; i < LONG; i += PART)
        path[i] = '/';
    for (uint8_t k = 0; k < SESSIONS; k++) {
        struct bench_session s = keeper_new(b, (uint8_t)(k + 1));

        for (int i = 0; i < CACHE_COPIES_MAX; i++) {
            (void)snprintf(path + LONG - PART / 2, PART / 2, "%d-%d", k, i);
            kept += keeper_get(b, &s, path).cached;
        }
    }
    CU_ASSERT_TRUE(kept < SESSIONS * CACHE_COPIES_MAX); /* it has a bound */
    bench_run(b, CACHE_LEASE_MS);
    struct bench_session late = keeper_new(b, SESSIONS + 1);
    CU_ASSERT_EQUAL(keeper_get(b, &late, "/a").cached, 1);
    bench_free(b);
}

/* Also more of them than the queue takes at a time. */
static void test_caches__all_that_waited_is_written_in_the_end(void)
{
    enum { BYTES = 256 * 1024, COUNT = 200 };
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), writer = bench_session(b, 2);
    char *content = check_calloc(1, BYTES);
    int answers = 0;

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    memset(content, 'x', BYTES - 1);
    for (uint64_t i = 1; i <= COUNT; i++)
        keeper_put(b, &writer, i, "/a", content);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 0);
    keeper_say(b, &reader, keeper_hear(b, &reader).number, false, false);
    for (int ms = 0; ms < 1000; ms += 10) {
        struct keeper_said said = keeper_hear(b, &writer);

        CU_ASSERT_TRUE(said.answers == 0 || said.status == (int)OK);
        answers += said.answers;
        bench_run(b, 10);
    }
    CU_ASSERT_EQUAL(answers, COUNT);
    free(content);
    bench_free(b);
}

/* Also if it asks for another lease while its end is on its way. */
static void test_caches__a_session_that_ended_leaves_nothing(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__EndSession end = COORD__V1__END_SESSION__INIT;

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    write.op_case = COORD__V1__WRITE__OP_END_SESSION;
    write.end_session = &end;
    b->disk_stuck = true;
    bench_write(b, reader.stream, 1, &write);
    keeper_say(b, &reader, 0, true, false);
    bench_unstick(b);
    CU_ASSERT_FALSE(state_session_exists(replica_state(b->replica), reader.session));
    CU_ASSERT_EQUAL(b->replica->service.caches.cachers.count, 0);
    CU_ASSERT_EQUAL(b->replica->service.caches.bytes, 0);
    bench_free(b);
}

/* The leader would go on with the invalidations of a name that it has freed. */
static void test_caches__a_name_that_all_forget_before_they_are_told_leaves_nothing(void)
{
    enum { READERS = 8 };
    struct bench *b = bench_new(1);
    struct bench_session readers[READERS];

    b->turn_work = WORK_SEND;
    bench_restart(b);
    struct bench_session writer = bench_session(b, READERS + 1);
    const struct caches *caches = &b->replica->service.caches;

    for (uint8_t i = 0; i < READERS; i++) {
        readers[i] = keeper_new(b, (uint8_t)(i + 1));
        CU_ASSERT_EQUAL(keeper_get(b, &readers[i], "/a").cached, 1);
    }
    b->keeps_round = true;
    keeper_put(b, &writer, 1, "/a", "new");
    for (int i = 0; i < READERS; i++) {
        CU_ASSERT_FALSE(list_empty(&caches->untold));
        keeper_say(b, &readers[i], 0, false, true);
    }
    CU_ASSERT_TRUE_FATAL(list_empty(&caches->untold));
    CU_ASSERT_EQUAL(caches->bytes, 0);
    b->keeps_round = false;
    bench_run(b, 100);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, OK);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_caches__a_sequential_name_is_not_kept_before_it_is_there),
        TEST(test_caches__one_session_keeps_a_bounded_number),
        TEST(test_caches__what_lets_go_is_not_refused_however_much_waits),
        TEST(test_caches__what_lets_go_has_a_bound_too),
        TEST(test_caches__what_is_kept_for_nothing_is_forgotten),
        TEST(test_caches__all_that_waited_is_written_in_the_end),
        TEST(test_caches__a_session_that_ended_leaves_nothing),
        TEST(test_caches__a_name_that_all_forget_before_they_are_told_leaves_nothing),
    };

    return run_suite("caches_bounds", cases, sizeof cases / sizeof cases[0], argc, argv);
}
