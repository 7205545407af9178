/* test_caches.c - what clients keep of their answers, and who waits for whom because of it. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/service/inner.h"
#include "coordd/state/state.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"
#include "tests/unit/replica/keeper.h"
#include "tests/unit/replica/message.h"

enum { RENEW_MS = 600 };

static const Coord__V1__Status OK = COORD__V1__STATUS__OK;

static void test_case_27__a_change_waits_until_it_is_forgotten(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), other = keeper_new(b, 2),
                         writer = bench_session(b, 3), bystander = bench_session(b, 4);
    struct keeper_said said;

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/a", "old"), OK);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &other, "/a").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &other, "/none").cached, 1);
    keeper_put(b, &writer, 2, "/a", "new");
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 0);

    /* Everybody reads what was there, and nobody may keep it. */
    said = keeper_get(b, &bystander, "/a");
    CU_ASSERT_STRING_EQUAL(said.content, "old");
    said = keeper_hear(b, &reader);
    CU_ASSERT_EQUAL(said.invalidated, 1);
    CU_ASSERT_STRING_EQUAL(said.path, "/a");
    keeper_say(b, &reader, said.number, false, false);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 0);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 0);

    said = keeper_hear(b, &other);
    keeper_say(b, &other, said.number, false, false);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, OK);
    said = keeper_get(b, &reader, "/a");
    CU_ASSERT_STRING_EQUAL(said.content, "new");
    CU_ASSERT_EQUAL(said.cached, 1);
    bench_free(b);
}

/* Not even by asking for its lease all the time. */
static void test_caches__who_does_not_forget_delays_a_change_by_one_lease_at_most(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), writer = bench_session(b, 2);

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/a", "old"), OK);
    keeper_say(b, &reader, 0, true, false);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    keeper_put(b, &writer, 2, "/a", "new");
    for (int ms = 0; ms + RENEW_MS < CACHE_LEASE_MS; ms += RENEW_MS) {
        bench_run(b, RENEW_MS);
        keeper_say(b, &reader, 0, true, false);
        CU_ASSERT_EQUAL(keeper_hear(b, &reader).leases, 0);
        CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 0);
    }
    bench_run(b, CACHE_LEASE_MS % RENEW_MS + 10);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, OK);
    keeper_say(b, &reader, 0, true, false); /* it may begin anew */
    CU_ASSERT_EQUAL(keeper_hear(b, &reader).leases, 1);
    bench_free(b);
}

static void test_caches__behind_a_write_that_waits_all_later_ones_of_its_session_do(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), writer = bench_session(b, 2);
    struct keeper_said said;

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/a", "1"), OK);
    CU_ASSERT_EQUAL(bench_put(b, &writer, 2, "/b", "1"), OK);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/b").cached, 1);
    keeper_put(b, &writer, 3, "/a", "2");
    keeper_put(b, &writer, 4, "/c", "2");
    keeper_put(b, &writer, 5, "/b", "2");
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 0);
    /* Whoever asks on the same stream may want to know what became of them. */
    CU_ASSERT_EQUAL(keeper_get(b, &writer, "/a").answers, 0);
    said = keeper_hear(b, &reader);
    CU_ASSERT_EQUAL(said.invalidated, 2); /* of the last too, already */
    keeper_say(b, &reader, said.number, false, false);
    said = keeper_hear(b, &writer);
    CU_ASSERT_EQUAL(said.answers, 4);
    CU_ASSERT_STRING_EQUAL(said.content, "2");
    bench_free(b);
}

static void test_caches__a_read_behind_a_blocked_waiter_waits_for_no_release(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), waiter = bench_session(b, 2);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Acquire campaign = COORD__V1__ACQUIRE__INIT;

    campaign.path = (char *)"/a";
    campaign.handle = 1;
    campaign.mode = COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    campaign.wait = true;
    campaign.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &campaign;
    CU_ASSERT_EQUAL(bench_put(b, &waiter, 1, "/a", "1"), OK);
    bench_acquire(b, &reader, 1, "/a", true);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    bench_write(b, waiter.stream, 2, &write);
    CU_ASSERT_EQUAL(keeper_get(b, &waiter, "/a").answers, 0);
    keeper_say(b, &reader, keeper_hear(b, &reader).number, false, false);
    CU_ASSERT_EQUAL(keeper_hear(b, &waiter).answers, 1);
    bench_free(b);
}

/* An answer waits for the watches before it, and for nothing else. */
static void test_caches__an_answer_waits_for_no_read(void)
{
    struct bench *b = bench_new(1);
    struct bench_session quick = keeper_new(b, 1), dead = keeper_new(b, 2),
                         writer = bench_session(b, 3);
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *requests[] = {&request};
    Coord__V1__Watch watch = COORD__V1__WATCH__INIT;

    CU_ASSERT_EQUAL(keeper_get(b, &quick, "/a").cached, 1);
    CU_ASSERT_EQUAL(keeper_get(b, &dead, "/b").cached, 1);
    keeper_put(b, &writer, 1, "/a", "1");
    watch.id = 1;
    watch.path = (char *)(uintptr_t) "/a";
    watch.content = true;
    request.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    request.watch = &watch;
    request.seq = UINT64_C(1) << 50;
    m.requests = requests;
    m.n_requests = 1;
    bench_send(b, writer.stream, &m.base);
    keeper_put(b, &writer, 2, "/b", "1");
    CU_ASSERT_EQUAL(keeper_get(b, &writer, "/b").answers, 0);
    keeper_say(b, &quick, keeper_hear(b, &quick).number, false, false);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 2); /* to the first write and the watch */
    bench_run(b, CACHE_LEASE_MS);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 2);
    bench_free(b);
}

static void run_until_serving(struct bench *b)
{
    struct replica_view view = {.serving = false};

    for (int ms = 0; ms < 5000 && !view.serving; ms += 10) {
        bench_run(b, 10);
        replica_view(b->replica, b->now_ns, &view);
    }
    CU_ASSERT_TRUE_FATAL(view.serving);
}

/* Without a session: the stream. */
static uint64_t begin_put(struct bench *b, const char *path)
{
    struct message_execute_put m;
    uint64_t stream = bench_open(b, REPLICA_STREAM_EXECUTE);

    message_execute_put_init(&m, path, "");
    bench_send(b, stream, &m.request.base);
    return stream;
}

/* It knows who was allowed to keep something, but not what. */
static void test_caches__the_next_leader_waits_for_those_who_cached(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);
    int64_t since_ns;
    uint64_t stream;

    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    bench_crash_and_restart(b);
    run_until_serving(b);
    since_ns = b->now_ns;
    stream = begin_put(b, "/b");
    while (!b->streams[stream].closed && b->now_ns < since_ns + 2 * ms_to_ns(CACHE_LEASE_MS))
        bench_run(b, 10);
    CU_ASSERT_TRUE(b->now_ns > since_ns + ms_to_ns(CACHE_LEASE_MS - 100));
    CU_ASSERT_TRUE(b->now_ns <= since_ns + ms_to_ns(CACHE_LEASE_MS));

    bench_crash_and_restart(b);
    run_until_serving(b);
    stream = begin_put(b, "/c");
    keeper_attach(b, &reader);
    CU_ASSERT_FALSE(b->streams[stream].closed);
    keeper_say(b, &reader, 0, false, true);
    CU_ASSERT_TRUE(b->streams[stream].closed);
    bench_free(b);
}

/* One that goes on with the session of another process, say, and does not know what that kept. */
static void test_caches__who_does_not_say_that_nothing_is_kept_gets_no_lease(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1);
    uint64_t stream;
    int ms = 0;

    bench_crash_and_restart(b);
    run_until_serving(b);
    keeper_attach(b, &reader);
    stream = begin_put(b, "/b");
    for (; ms < 2 * CACHE_LEASE_MS && !b->streams[stream].closed; ms += RENEW_MS) {
        keeper_say(b, &reader, 0, true, false);
        CU_ASSERT_EQUAL(keeper_hear(b, &reader).leases, 0);
        bench_run(b, RENEW_MS);
    }
    CU_ASSERT_TRUE(ms < CACHE_LEASE_MS + RENEW_MS);
    bench_free(b);
}

/* It may come from a stream that the client gave up, while it reads from what it keeps on
 * another. */
static void test_caches__a_stream_that_attaches_does_not_say_that_nothing_is_kept(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), late = reader, writer = bench_session(b, 2);

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/a", "old"), OK);
    CU_ASSERT_EQUAL(keeper_get(b, &reader, "/a").cached, 1);
    keeper_attach(b, &late);
    keeper_put(b, &writer, 2, "/a", "new");
    bench_run(b, CACHE_LEASE_MS - 100);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).answers, 0);
    bench_run(b, 100);
    CU_ASSERT_EQUAL(keeper_hear(b, &writer).status, OK);
    bench_free(b);
}

/* Its belief is over, so what it kept is of no use to it. */
static void test_caches__a_session_that_expired_delays_nobody(void)
{
    struct bench *b = bench_new(1);
    struct bench_session reader = keeper_new(b, 1), writer = bench_session(b, 2);

    CU_ASSERT_EQUAL(bench_put(b, &writer, 1, "/a", "old"), OK);
    while (state_session_exists(replica_state(b->replica), reader.session)) {
        keeper_say(b, &reader, 0, true, false);
        (void)keeper_get(b, &reader, "/a");
        CU_ASSERT_EQUAL(bench_beat(b, &writer), OK);
        bench_run(b, 100);
    }
    CU_ASSERT_EQUAL(bench_put(b, &writer, 2, "/a", "new"), OK);
    bench_free(b);
}

/* How many leases and answers to keep one gets who asks for all of it. */
static size_t granted(struct cell *c, const struct cell_session *s)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__CacheRequest cache = COORD__V1__CACHE_REQUEST__INIT;
    Coord__V1__SessionReply *reply;
    size_t count = 0;

    cache.stamp = 1;
    cache.flush = true;
    m.cache = &cache;
    cell_send(c, s->stream, &m.base);
    cell_run(c, 100);
    reply = cell_replies(c, s->stream);
    for (size_t i = 0; reply != NULL && i < reply->n_items; i++)
        count += reply->items[i]->kind_case == COORD__V1__ITEM__KIND_CACHE_LEASE;
    if (reply != NULL)
        coord__v1__session_reply__free_unpacked(reply, NULL);
    return count;
}

/* Nor what it kept before the cell was set so. */
static void test_caches__who_trusts_no_clock_lets_nobody_keep_anything(void)
{
    struct cell *c = cell_new();
    struct cell_session s;

    cell_start_all(c);
    s = cell_session(c, cell_leader(c), 1);
    CU_ASSERT_EQUAL(granted(c, &s), 1);
    for (int i = 0; i < CELL_MEMBERS; i++)
        cell_crash(c, i);
    c->config.distrusts_clocks = true;
    cell_start_all(c);
    CU_ASSERT_EQUAL(cell_attach(c, cell_leader(c), &s), OK);
    CU_ASSERT_EQUAL(granted(c, &s), 0);
    s = cell_session(c, cell_leader(c), 2);
    CU_ASSERT_EQUAL(granted(c, &s), 0);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_case_27__a_change_waits_until_it_is_forgotten),
        TEST(test_caches__who_does_not_forget_delays_a_change_by_one_lease_at_most),
        TEST(test_caches__behind_a_write_that_waits_all_later_ones_of_its_session_do),
        TEST(test_caches__a_read_behind_a_blocked_waiter_waits_for_no_release),
        TEST(test_caches__an_answer_waits_for_no_read),
        TEST(test_caches__the_next_leader_waits_for_those_who_cached),
        TEST(test_caches__who_does_not_say_that_nothing_is_kept_gets_no_lease),
        TEST(test_caches__a_stream_that_attaches_does_not_say_that_nothing_is_kept),
        TEST(test_caches__a_session_that_expired_delays_nobody),
        TEST(test_caches__who_trusts_no_clock_lets_nobody_keep_anything),
    };

    return run_suite("caches", cases, sizeof cases / sizeof cases[0], argc, argv);
}
