/* test_fanout.c - which followers get a large value from the leader, and when. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "coordd/service/service.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum { FIRST = FANOUT_STREAMS - 1, FOLLOWERS = FIRST + 3, INLINE_BYTES = 100 };
enum way { BY_EVENT, BY_READ, WAYS };

static struct bench *b;
static struct bench_session writer, followers[FOLLOWERS];
static uint64_t seq;
static char large[2 * INLINE_BYTES];

static void ask(const struct bench_session *s, Coord__V1__Request *request)
{
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;

    request->seq = ++seq;
    m.requests = &request;
    m.n_requests = 1;
    bench_send(b, s->stream, &m.base);
}

static void watch(const struct bench_session *s, uint64_t id, const char *path)
{
    Coord__V1__Watch w = COORD__V1__WATCH__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;

    w.id = id;
    w.path = (char *)path;
    w.content = w.value = true;
    w.value_bytes_max = INLINE_BYTES;
    request.kind_case = COORD__V1__REQUEST__KIND_WATCH;
    request.watch = &w;
    ask(s, &request);
    coord__v1__session_reply__free_unpacked(bench_replies(b, s->stream), NULL);
}

static void get(const struct bench_session *s, const char *path, uint32_t bytes_max)
{
    Coord__V1__Get node = COORD__V1__GET__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT;

    node.path = (char *)path;
    node.content_bytes_max = bytes_max;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &node;
    request.kind_case = COORD__V1__REQUEST__KIND_READ;
    request.read = &read;
    ask(s, &request);
}

/* Returns a letter for each new event and answer: L has the large value, s a small one, - none. */
static const char *news(const struct bench_session *s)
{
    static char letters[8];
    Coord__V1__SessionReply *reply = bench_replies(b, s->stream);
    size_t count = 0;

    for (size_t i = 0; i < reply->n_items && count + 1 < sizeof letters; i++) {
        const Coord__V1__Item *item = reply->items[i];
        bool is_event = item->kind_case == COORD__V1__ITEM__KIND_EVENT;

        if (is_event && item->event->kind == COORD__V1__EVENT__KIND__PROGRESS)
            continue;
        size_t length =
            is_event ? item->event->value.len : item->answered->answer->content->data.len;
        letters[count++] = "-sL"[(length > 0) + (length > INLINE_BYTES)];
    }
    letters[count] = '\0';
    coord__v1__session_reply__free_unpacked(reply, NULL);
    return letters;
}

static void put(const char *path, const char *content)
{
    CU_ASSERT_EQUAL(bench_put(b, &writer, ++seq, path, content), ERR_OK);
}

/* Changes the large value, which the first followers then have. */
static void change(enum way way, enum line_speed line)
{
    b = bench_new(1);
    b->line = line;
    memset(large, 'x', sizeof large - 1);
    writer = bench_session(b, FOLLOWERS + 1);
    put("/large", "0");
    put("/small", "0");
    for (int i = 0; i < FOLLOWERS; i++) {
        followers[i] = bench_session(b, (uint8_t)(i + 1));
        watch(&followers[i], 1, "/small");
        if (way == BY_EVENT)
            watch(&followers[i], 2, "/large");
    }
    put("/large", large);
    for (int i = 0; way == BY_READ && i < FOLLOWERS; i++)
        get(&followers[i], "/large", INLINE_BYTES);
    for (int i = 0; i < FIRST; i++)
        CU_ASSERT_STRING_EQUAL(news(&followers[i]), "L");
}

static void others_get(const char *letters)
{
    for (int i = FIRST; i < FOLLOWERS; i++)
        CU_ASSERT_STRING_EQUAL(news(&followers[i]), letters);
}

static void test_fanout__on_a_fast_line_the_others_fetch_at_once(void)
{
    for (enum way way = 0; way < WAYS; way++) {
        change(way, LINE_FAST);
        others_get("-");
        bench_free(b);
    }
}

static void test_fanout__the_others_wait_until_the_line_is_known(void)
{
    for (enum way way = 0; way < WAYS; way++) {
        for (int is_fast = 0; is_fast < 2; is_fast++) {
            change(way, LINE_BEING_TIMED);
            bench_run(b, LINE_FAST_MS / 2);
            others_get("");
            b->line = is_fast ? LINE_FAST : LINE_UNKNOWN;
            int64_t before_ns = b->now_ns;
            bench_wake(b);
            CU_ASSERT_TRUE(b->now_ns - before_ns < ms_to_ns(5));
            others_get(is_fast ? "-" : "L");
            bench_free(b);
        }
    }
}

static void test_fanout__on_a_slow_line_the_leader_serves_all(void)
{
    for (enum way way = 0; way < WAYS; way++) {
        change(way, LINE_BEING_TIMED);
        bench_run(b, LINE_FAST_MS + 10);
        others_get("L");
        bench_free(b);
    }
}

static void test_fanout__no_later_event_or_answer_overtakes_a_held_event(void)
{
    change(BY_EVENT, LINE_BEING_TIMED);
    put("/small", "1");
    others_get("");
    get(&followers[FIRST], "/small", 0);
    CU_ASSERT_STRING_EQUAL(news(&followers[FIRST]), "Lss");
    b->line = LINE_FAST;
    bench_wake(b);
    CU_ASSERT_STRING_EQUAL(news(&followers[FIRST + 1]), "-s");
    bench_free(b);
}

static void test_fanout__small_values_and_plain_reads_are_not_held(void)
{
    change(BY_READ, LINE_BEING_TIMED);
    put("/small", "1");
    others_get("s");
    get(&writer, "/large", 0);
    CU_ASSERT_STRING_EQUAL(news(&writer), "L");
    bench_free(b);
}

static void test_fanout__the_leader_serves_those_whose_rate_is_limited(void)
{
    Coord__V1__QuotaLimit rate = COORD__V1__QUOTA_LIMIT__INIT, *limits = &rate;
    Coord__V1__Quota quota = COORD__V1__QUOTA__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;

    rate.kind = COORD__V1__QUOTA_LIMIT__KIND__RATE;
    rate.limit = 1000;
    quota.who = (char[]){"anyone"};
    quota.limits = &limits;
    quota.n_limits = 1;
    write.op_case = COORD__V1__WRITE__OP_SET_QUOTA;
    write.set_quota = &quota;
    change(BY_EVENT, LINE_FAST);
    others_get("-");
    bench_write(b, writer.stream, ++seq, &write);
    put("/large", large + 1);
    others_get("L");
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_fanout__on_a_fast_line_the_others_fetch_at_once),
        TEST(test_fanout__the_others_wait_until_the_line_is_known),
        TEST(test_fanout__on_a_slow_line_the_leader_serves_all),
        TEST(test_fanout__no_later_event_or_answer_overtakes_a_held_event),
        TEST(test_fanout__the_leader_serves_those_whose_rate_is_limited),
        TEST(test_fanout__small_values_and_plain_reads_are_not_held),
    };

    return run_suite("fanout", cases, sizeof cases / sizeof cases[0], argc, argv);
}
