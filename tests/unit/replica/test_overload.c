/* test_overload.c - a leader that is asked for more than its disk can bear: what it
 * refuses, in which order, and what it never does. */
#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "coordd/paxos/paxos.h"
#include "coordd/service/batch.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/bench.h"

enum {
    WAVE = BATCH_COMMANDS_MAX,
    UNDER_WAY = PAXOS_WINDOW * WAVE, /* proposed; the rest waits in the queue */
    ROOM = UNDER_WAY + BATCH_QUEUE_MAX * WAVE,
    READS = 4096,
    READERS = 60,
    LONG_PATH_BYTES = 240,
};
static const int OK = COORD__V1__STATUS__OK, THROTTLED = COORD__V1__STATUS__THROTTLED;

/* How many answers of this status came, and of any. */
static int answers(struct bench *b, uint64_t stream, int status, int *ret_all)
{
    Coord__V1__SessionReply *reply = bench_replies(b, stream);
    int found = 0, all = 0;

    for (size_t i = 0; i < reply->n_items; i++) {
        if (reply->items[i]->kind_case != COORD__V1__ITEM__KIND_ANSWERED)
            continue;
        all++;
        found += (int)reply->items[i]->answered->answer->status == status;
    }
    coord__v1__session_reply__free_unpacked(reply, NULL);
    if (ret_all != NULL)
        *ret_all = all;
    return found;
}

/* In one message. */
static void put_many(struct bench *b, const struct bench_session *s, uint64_t *seq, int count)
{
    static Coord__V1__Request requests[WAVE], *pointers[WAVE];
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Put put = COORD__V1__PUT__INIT;

    put.path = (char *)(uintptr_t) "/a";
    put.create = 1;
    write.op_case = COORD__V1__WRITE__OP_PUT;
    write.put = &put;
    for (int i = 0; i < count; i++) {
        coord__v1__request__init(&requests[i]);
        requests[i].kind_case = COORD__V1__REQUEST__KIND_WRITE;
        requests[i].write = &write;
        requests[i].seq = ++*seq;
        pointers[i] = &requests[i];
    }
    m.lowest = 1;
    m.requests = pointers;
    m.n_requests = (size_t)count;
    bench_send(b, s->stream, &m.base);
}

static void get_many(struct bench *b, const struct bench_session *s, char *path, int count)
{
    static Coord__V1__Request requests[READS], *pointers[READS];
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__Get get = COORD__V1__GET__INIT;

    get.path = path;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &get;
    for (int i = 0; i < count; i++) {
        coord__v1__request__init(&requests[i]);
        requests[i].kind_case = COORD__V1__REQUEST__KIND_READ;
        requests[i].read = &read;
        requests[i].seq = (uint64_t)i + 1;
        pointers[i] = &requests[i];
    }
    m.requests = pointers;
    m.n_requests = (size_t)count;
    bench_send(b, s->stream, &m.base);
}

static int get_status(struct bench *b, const struct bench_session *s, int status)
{
    get_many(b, s, (char[]){"/a"}, 1);
    return answers(b, s->stream, status, NULL);
}

/* Its lock, and then a disk that stands still. */
static struct bench *stuck(struct bench_session *s)
{
    struct bench *b = bench_new(1);

    *s = bench_session(b, 1);
    CU_ASSERT_EQUAL(bench_put(b, s, 1, "/a", "x"), OK);
    bench_acquire(b, s, 2, "/a", false);
    CU_ASSERT_EQUAL(answers(b, s->stream, OK, NULL), 1);
    b->disk_stuck = true;
    return b;
}

static void test_overload__reads_behind_writes_go_first_then_writes_and_never_what_lets_go(void)
{
    struct bench_session s;
    struct bench *b = stuck(&s);
    struct bench_session other = {.stream = 0};
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Release release = COORD__V1__RELEASE__INIT;
    uint64_t seq = 2;
    int all;

    b->disk_stuck = false;
    other = bench_session(b, 2);
    b->disk_stuck = true;
    for (int taken = 0; taken < UNDER_WAY + BATCH_QUEUE_LONG * WAVE; taken += WAVE)
        put_many(b, &s, &seq, WAVE);
    CU_ASSERT_EQUAL(get_status(b, &s, THROTTLED), 0); /* it waits */
    put_many(b, &s, &seq, WAVE);
    CU_ASSERT_EQUAL(get_status(b, &s, THROTTLED), 1);
    CU_ASSERT_EQUAL(get_status(b, &other, OK), 1); /* it has nothing to wait for */
    while (seq < 2 + ROOM)
        put_many(b, &s, &seq, WAVE);
    CU_ASSERT_EQUAL(answers(b, s.stream, THROTTLED, &all), 0);
    CU_ASSERT_EQUAL(all, 0);
    put_many(b, &s, &seq, WAVE);
    CU_ASSERT_EQUAL(answers(b, s.stream, THROTTLED, NULL), WAVE);

    release.path = (char *)(uintptr_t) "/a";
    release.handle = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &release;
    bench_write(b, s.stream, ++seq, &write);
    CU_ASSERT_EQUAL(answers(b, s.stream, THROTTLED, NULL), 0);
    CU_ASSERT_EQUAL(bench_beat(b, &s), OK);
    bench_unstick(b);
    bench_run(b, 10);
    CU_ASSERT_EQUAL(answers(b, s.stream, OK, &all), ROOM + 2); /* the read, and the Release */
    CU_ASSERT_EQUAL(all, ROOM + 2);
    CU_ASSERT_EQUAL(get_status(b, &s, OK), 1);
    bench_free(b);
}

static void test_overload__a_slow_disk_refuses_nothing_while_one_batch_waits(void)
{
    struct bench_session s;
    struct bench *b = stuck(&s);
    uint64_t seq = 2;

    put_many(b, &s, &seq, 1);
    put_many(b, &s, &seq, 1); /* gathers meanwhile */
    bench_run(b, BATCH_WAIT_MS_MAX + 10);
    put_many(b, &s, &seq, 1);
    CU_ASSERT_EQUAL(answers(b, s.stream, THROTTLED, NULL), 0);
    CU_ASSERT_EQUAL(get_status(b, &s, THROTTLED), 0);
    bench_unstick(b);
    bench_run(b, 10);
    CU_ASSERT_EQUAL(answers(b, s.stream, OK, NULL), 4);
    bench_free(b);
}

/* Behind a batch that has waited for too long, only the write that starts the next one is taken. */
static void test_overload__what_would_wait_for_too_long_is_refused(void)
{
    struct bench_session s;
    struct bench *b = stuck(&s);
    uint64_t seq = 2;

    while (seq < 2 + UNDER_WAY)
        put_many(b, &s, &seq, WAVE);
    put_many(b, &s, &seq, 1);
    bench_run(b, BATCH_WAIT_MS_MAX + 10);
    put_many(b, &s, &seq, WAVE);
    CU_ASSERT_EQUAL(answers(b, s.stream, THROTTLED, NULL), 0);
    put_many(b, &s, &seq, WAVE);
    CU_ASSERT_EQUAL(answers(b, s.stream, THROTTLED, NULL), WAVE);
    CU_ASSERT_EQUAL(get_status(b, &s, THROTTLED), 1);
    bench_unstick(b);
    bench_run(b, 10);
    CU_ASSERT_EQUAL(answers(b, s.stream, OK, NULL), UNDER_WAY + WAVE + 1);
    put_many(b, &s, &seq, 1);
    CU_ASSERT_EQUAL(answers(b, s.stream, OK, NULL), 1);
    bench_free(b);
}

/* Each has less waiting than a stream may, and all together more than the server keeps. */
static void test_overload__what_all_have_waiting_is_bounded(void)
{
    struct bench *b = bench_new(1);
    struct bench_session readers[READERS];
    char path[LONG_PATH_BYTES + 1];
    int refused = 0;

    memset(path, 'a', LONG_PATH_BYTES);
    path[0] = '/';
    path[LONG_PATH_BYTES] = '\0';
    for (int i = 0; i < READERS; i++)
        readers[i] = bench_session(b, (uint8_t)(i + 1));
    b->disk_stuck = true;
    for (int i = 0; i < READERS; i++) {
        uint64_t seq = 0;

        put_many(b, &readers[i], &seq, 1);
        get_many(b, &readers[i], path, READS);
        refused += answers(b, readers[i].stream, THROTTLED, NULL);
        CU_ASSERT(i > 0 || refused == 0);
    }
    CU_ASSERT(refused > 0);
    CU_ASSERT(refused < READERS * READS / 2);
    CU_ASSERT_EQUAL(bench_beat(b, &readers[READERS - 1]), OK);
    bench_free(b);
}

static uint64_t slots(const struct bench *b)
{
    struct replica_view view;

    replica_view(b->replica, b->now_ns, &view);
    return view.applied;
}

static void test_overload__a_slot_carries_as_much_as_those_under_way(void)
{
    struct bench_session s;
    struct bench *b = stuck(&s);
    uint64_t seq = 2, before = slots(b);

    put_many(b, &s, &seq, 100);
    put_many(b, &s, &seq, 64); /* waits, ... */
    put_many(b, &s, &seq, 36); /* ... until it is as many */
    put_many(b, &s, &seq, 199);
    put_many(b, &s, &seq, 1);
    bench_unstick(b);
    bench_run(b, 10);
    CU_ASSERT_EQUAL(answers(b, s.stream, OK, NULL), 400);
    CU_ASSERT_EQUAL(slots(b), before + 3);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_overload__reads_behind_writes_go_first_then_writes_and_never_what_lets_go),
        TEST(test_overload__a_slow_disk_refuses_nothing_while_one_batch_waits),
        TEST(test_overload__what_would_wait_for_too_long_is_refused),
        TEST(test_overload__a_slot_carries_as_much_as_those_under_way),
        TEST(test_overload__what_all_have_waiting_is_bounded),
    };

    return run_suite("overload", cases, sizeof cases / sizeof cases[0], argc, argv);
}
