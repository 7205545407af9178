/* test_session_cache.c - what a session keeps of its answers, and when it may use it. */
#include <stdio.h>
#include <string.h>

#include "libcoord/src/session/cache.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/bench.h"

/* What is left of a lease for clocks that differ by half a percent each. */
enum { LEASE_MS = 2000, SURE_MS = 1980, MARGIN_MS = 1 };

static struct bench bench;
static struct bench *const b = &bench;

static void reply(Coord__V1__Item *item)
{
    bench_reply(b, &item, 1);
}

static void grant(uint64_t stamp)
{
    Coord__V1__CacheLease lease = COORD__V1__CACHE_LEASE__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    lease.stamp = stamp;
    lease.lease_ms = LEASE_MS;
    item.kind_case = COORD__V1__ITEM__KIND_CACHE_LEASE;
    item.cache_lease = &lease;
    reply(&item);
}

/* To the read that was sent last. */
static void answer(const char *content)
{
    Coord__V1__Stat stat = COORD__V1__STAT__INIT;
    Coord__V1__Content c = COORD__V1__CONTENT__INIT;
    Coord__V1__Answer a = COORD__V1__ANSWER__INIT;
    Coord__V1__Answered answered = COORD__V1__ANSWERED__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    c.data = (ProtobufCBinaryData){strlen(content), (uint8_t *)(uintptr_t)content};
    c.stat = &stat;
    a.revision = 5;
    a.body_case = COORD__V1__ANSWER__BODY_CONTENT;
    a.content = &c;
    answered.seq = b->requests[b->requests_count - 1].seq;
    answered.read = answered.cached = true;
    answered.answer = &a;
    item.kind_case = COORD__V1__ITEM__KIND_ANSWERED;
    item.answered = &answered;
    reply(&item);
}

static void invalidate(uint64_t number, const char *path)
{
    Coord__V1__Invalidate i = COORD__V1__INVALIDATE__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    i.number = number;
    i.path = (char *)(uintptr_t)path;
    item.kind_case = COORD__V1__ITEM__KIND_INVALIDATE;
    item.invalidate = &i;
    reply(&item);
}

static bool is_kept(const char *path)
{
    return client_session_cached(b->session, path, b->now_ns) != NULL;
}

/* Open, with a lease asked for now and granted, and /a kept. */
static void keep_one(void)
{
    bench_open(b);
    bench_clear(b);
    uint64_t token = bench_get_cached(b, "/a");
    CU_ASSERT_EQUAL(b->cache_requests_count, 1);
    CU_ASSERT_EQUAL(b->cache.stamp, (uint64_t)b->now_ns);
    grant(b->cache.stamp);
    answer("x");
    CU_ASSERT_EQUAL(bench_status(b, token), ERR_OK);
    CU_ASSERT_TRUE(is_kept("/a"));
    CU_ASSERT_FALSE(is_kept("/b"));
}

static void test_session_cache__a_lease_counts_from_before_it_was_asked_for(void)
{
    bench_open(b);
    (void)bench_get_cached(b, "/a");
    uint64_t stamp = b->cache.stamp;
    bench_beating_ms(b, 500);
    grant(stamp);
    answer("x");
    bench_beating_ms(b, SURE_MS - 500 - MARGIN_MS);
    CU_ASSERT_TRUE(is_kept("/a"));
    bench_beating_ms(b, 2 * MARGIN_MS);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

static void test_session_cache__what_is_used_is_kept_and_what_is_not_runs_out_in_silence(void)
{
    keep_one();
    for (int i = 0; i < 10; i++) {
        bench_clear(b);
        CU_ASSERT_TRUE(is_kept("/a"));
        bench_beating_ms(b, CLIENT_SESSION_CACHE_ASK_MS);
        CU_ASSERT_EQUAL(b->cache_requests_count, 1);
        grant(b->cache.stamp);
    }
    bench_clear(b);
    bench_beating_ms(b, CLIENT_SESSION_CACHE_ASK_MS + 100);
    CU_ASSERT_EQUAL(b->cache_requests_count, 0);
    CU_ASSERT_TRUE(is_kept("/a")); /* late, but not too late */
    bench_beating_ms(b, CLIENT_SESSION_CACHE_ASK_MS);
    CU_ASSERT_EQUAL(b->cache_requests_count, 1);
    grant(b->cache.stamp);
    bench_clear(b);
    bench_beating_ms(b, 3 * CLIENT_SESSION_CACHE_ASK_MS);
    CU_ASSERT_EQUAL(b->cache_requests_count, 0);
    bench_beating_ms(b, LEASE_MS);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

/* Meanwhile it may have changed. */
static void test_session_cache__what_outlived_its_lease_is_forgotten_with_the_next(void)
{
    keep_one();
    bench_beating_ms(b, LEASE_MS);
    (void)bench_get_cached(b, "/b");
    grant(b->cache.stamp);
    answer("y");
    CU_ASSERT_TRUE(is_kept("/b"));
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

static void test_session_cache__what_is_to_be_forgotten_is_and_the_cell_hears_at_once(void)
{
    keep_one();
    bench_clear(b);
    invalidate(7, "/a");
    CU_ASSERT_FALSE(is_kept("/a"));
    CU_ASSERT_EQUAL(b->cache_requests_count, 1);
    CU_ASSERT_EQUAL(b->cache.invalidated, 7);
    CU_ASSERT_FALSE(b->cache.flush);
    bench_release(b);
}

static void test_session_cache__nothing_is_kept_without_the_stream(void)
{
    keep_one();
    bench_down(b);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_attach(b);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

/* What the process before it kept is of no use any more, and the cell need not wait for it. */
static void test_session_cache__who_goes_on_with_a_session_says_that_nothing_is_kept(void)
{
    bench_init_with(b, (struct client_session_config){.ttl_ms = BENCH_TTL_MS,
                                                      .grace_ms = BENCH_GRACE_MS,
                                                      .seed = 1,
                                                      .session = BENCH_SESSION});
    bench_attach(b);
    CU_ASSERT_TRUE(b->cache.flush);
    bench_release(b);
}

/* The link stands, but the lease is not renewed, for a lock was taken by force. */
static void test_session_cache__in_jeopardy_nothing_is_kept(void)
{
    keep_one();
    for (int ms = 0; ms < BENCH_TTL_MS && bench_safe_ms(b) > 0; ms += 100) {
        CU_ASSERT_TRUE(is_kept("/a"));
        bench_clear(b);
        bench_wait_ms(b, 100);
        if (b->beats_count > 0)
            bench_beat(b, ERR_NOT_HELD);
        if (b->cache_requests_count > 0 && b->cache.stamp != 0)
            grant(b->cache.stamp);
    }
    CU_ASSERT_EQUAL(client_session_state(b->session), CLIENT_SESSION_JEOPARDY);
    CU_ASSERT_EQUAL(b->disconnects_count + b->connects_count, 0);
    CU_ASSERT_FALSE(is_kept("/a"));
    CU_ASSERT_TRUE(b->cache.flush);
    bench_release(b);
}

static void test_session_cache__too_much_begins_anew(void)
{
    char path[32];
    keep_one();
    for (int i = 1; i < CACHE_ENTRIES_MAX; i++) {
        (void)snprintf(path, sizeof path, "/n%d", i);
        bench_clear(b);
        (void)bench_get_cached(b, path);
        answer("x");
    }
    CU_ASSERT_TRUE(is_kept("/a"));
    bench_clear(b);
    (void)bench_get_cached(b, "/early");
    (void)bench_get_cached(b, "/more");
    answer("x");
    CU_ASSERT_FALSE(is_kept("/a"));
    CU_ASSERT_TRUE(b->cache.flush);
    b->requests_count = 1; /* /early was asked before, so the cell counts on nothing of it */
    answer("x");
    CU_ASSERT_FALSE(is_kept("/early"));
    bench_clear(b);
    (void)bench_get_cached(b, "/more");
    answer("x");
    CU_ASSERT_TRUE(is_kept("/more"));
    bench_release(b);
}

static void test_session_cache__too_many_bytes_begin_anew(void)
{
    enum { CONTENT_BYTES = 256 * 1024 };
    static char content[CONTENT_BYTES + 1];
    char path[32];
    memset(content, 'x', CONTENT_BYTES);
    keep_one();
    for (int i = 0; i <= CACHE_BYTES_MAX / CONTENT_BYTES; i++) {
        (void)snprintf(path, sizeof path, "/n%d", i);
        (void)bench_get_cached(b, path);
        answer(content);
    }
    CU_ASSERT_FALSE(is_kept("/a"));
    (void)bench_get_cached(b, "/more");
    answer("x");
    CU_ASSERT_TRUE(is_kept("/more"));
    bench_release(b);
}

static void test_session_cache__an_invalidation_is_acknowledged_once_and_without_a_new_lease(void)
{
    keep_one();
    bench_clear(b);
    invalidate(3, "/a");
    CU_ASSERT_TRUE(b->cache.invalidated == 3 && b->cache.stamp == 0);
    (void)bench_put(b, -1);
    CU_ASSERT_EQUAL(b->cache_requests_count, 1);
    bench_release(b);
}

static void test_session_cache__a_lease_with_a_stamp_that_was_not_sent_yet_is_ignored(void)
{
    keep_one();
    grant(b->cache.stamp + (uint64_t)ms_to_ns(LEASE_MS));
    CU_ASSERT_PTR_NULL(client_session_cached(b->session, "/a", b->now_ns + ms_to_ns(LEASE_MS)));
    bench_release(b);
}

/* The end of a session removes its ephemeral nodes without waiting for its own copies. */
static void test_session_cache__nothing_is_used_once_the_session_may_have_ended(void)
{
    keep_one();
    (void)bench_close(b, -1);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);

    bench_open(b);
    b->now_ns += ms_to_ns(bench_safe_ms(b) - LEASE_MS / 2);
    (void)bench_get_cached(b, "/a");
    grant(b->cache.stamp);
    answer("x");
    CU_ASSERT_TRUE(is_kept("/a"));
    b->now_ns += ms_to_ns(LEASE_MS * 3 / 4); /* the process sleeps */
    CU_ASSERT_FALSE(is_kept("/a"));
    CU_ASSERT_EQUAL(bench_safe_ms(b), 0);
    bench_release(b);
}

static void test_session_cache__only_a_get_that_allows_it_asks_for_a_lease(void)
{
    Coord__V1__Read status = COORD__V1__READ__INIT;

    bench_open(b);
    (void)bench_get(b, -1);
    status.cache = true;
    bench_step(b, (struct client_event){.kind = CLIENT_EVENT_SUBMIT_READ,
                                        .token = 1000,
                                        .deadline_ns = NEVER_NS,
                                        .read = &status});
    CU_ASSERT_EQUAL(b->cache_requests_count, 0);
    bench_release(b);
}

static void test_session_cache__an_answer_is_not_kept_unless_its_read_allowed_that(void)
{
    keep_one();
    invalidate(1, "/a");
    (void)bench_get(b, -1);
    answer("y");
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

/* The next read would find it, and show a change before its event. */
static void test_session_cache__an_answer_that_waits_for_a_throttled_watch_is_not_kept(void)
{
    bench_open(b);
    bench_clear(b);
    (void)bench_watch(b, 1, -1);
    bench_answer(b, b->requests[0].seq, ERR_OK);
    bench_down(b);
    bench_clear(b);
    bench_attach(b);
    bench_answer(b, b->requests[0].seq, ERR_THROTTLED);
    uint64_t token = bench_get_cached(b, "/a");
    grant(b->cache.stamp);
    answer("x");
    CU_ASSERT_EQUAL(bench_status(b, token), -1);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

/* The leader may have let a write pass between the two leases. */
static void test_session_cache__a_renewal_that_comes_after_the_lease_has_ended_revives_nothing(void)
{
    keep_one();
    bench_clear(b);
    bench_beating_ms(b, CLIENT_SESSION_CACHE_ASK_MS);
    CU_ASSERT_EQUAL(b->cache_requests_count, 1);
    uint64_t stamp = b->cache.stamp;
    bench_beating_ms(b, LEASE_MS - CLIENT_SESSION_CACHE_ASK_MS);
    grant(stamp);
    CU_ASSERT_FALSE(is_kept("/a"));
    bench_release(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_session_cache__a_lease_counts_from_before_it_was_asked_for),
        TEST(test_session_cache__what_is_used_is_kept_and_what_is_not_runs_out_in_silence),
        TEST(test_session_cache__what_outlived_its_lease_is_forgotten_with_the_next),
        TEST(test_session_cache__what_is_to_be_forgotten_is_and_the_cell_hears_at_once),
        TEST(test_session_cache__nothing_is_kept_without_the_stream),
        TEST(test_session_cache__who_goes_on_with_a_session_says_that_nothing_is_kept),
        TEST(test_session_cache__in_jeopardy_nothing_is_kept),
        TEST(test_session_cache__too_much_begins_anew),
        TEST(test_session_cache__too_many_bytes_begin_anew),
        TEST(test_session_cache__an_invalidation_is_acknowledged_once_and_without_a_new_lease),
        TEST(test_session_cache__a_lease_with_a_stamp_that_was_not_sent_yet_is_ignored),
        TEST(test_session_cache__nothing_is_used_once_the_session_may_have_ended),
        TEST(test_session_cache__only_a_get_that_allows_it_asks_for_a_lease),
        TEST(test_session_cache__an_answer_is_not_kept_unless_its_read_allowed_that),
        TEST(test_session_cache__an_answer_that_waits_for_a_throttled_watch_is_not_kept),
        TEST(test_session_cache__a_renewal_that_comes_after_the_lease_has_ended_revives_nothing),
    };
    return run_suite("session_cache", cases, sizeof cases / sizeof cases[0], argc, argv);
}
