/* test_stream_turns.c - a stream whose large message waits behind clients that read nothing. */
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/rpc/bench.h"

enum { STOPPED = 8, STOPPED_BYTES = 6 * 1024 * 1024, LARGE_BYTES = 100000 };

static struct server server;
static struct bench bench = {.servers = {&server}, .servers_count = 1, .clients_count = 1};
static struct client stopped[STOPPED], reader;
static uint64_t reader_stream;
static const char *method = "/coord.v1.Coord/Session";

static bool is_greeted(void *client)
{
    return ((struct client *)client)->greeted;
}

static bool has_all(void *bytes)
{
    return reader.received.length >= *(size_t *)bytes || reader.ended;
}

static uint64_t connect_client(struct client *c)
{
    client_open(c, bench_target(1));
    client_start(c, method, c == &reader);
    bench.clients[0] = c;
    CU_ASSERT_TRUE_FATAL(bench_until(&bench, is_greeted, c));
    return server.stream;
}

static void send_filled(uint64_t stream, char letter, size_t length)
{
    struct blob *b = blob_new(length);

    memset(b->data, letter, length);
    rpc_send_stream(server.rpc, stream, b);
    blob_unref(b);
}

/* The reader is sent a small message, and then a large one in the middle of the queue. */
static void crowd_the_line(void)
{
    uint64_t streams[STOPPED];

    server_open(&server, 1, 7);
    for (int i = 0; i < STOPPED; i++)
        streams[i] = connect_client(&stopped[i]);
    reader_stream = connect_client(&reader);
    for (int i = 0; i < STOPPED / 2; i++)
        send_filled(streams[i], 'x', STOPPED_BYTES);
    send_filled(reader_stream, 'a', 1);
    send_filled(reader_stream, 'b', LARGE_BYTES);
    for (int i = STOPPED / 2; i < STOPPED; i++)
        send_filled(streams[i], 'x', STOPPED_BYTES);
    CU_ASSERT_EQUAL(rpc_counters(server.rpc).waiting_bytes, STOPPED * STOPPED_BYTES + LARGE_BYTES);
}

static void close_all(void)
{
    for (int i = 0; i < STOPPED; i++)
        client_close(&stopped[i]);
    client_close(&reader);
    server_close(&server);
}

static void test_stream_turns__a_waiting_stream_shows_life_and_keeps_its_order(void)
{
    crowd_the_line();
    CU_ASSERT_TRUE_FATAL(bench_until(&bench, has_all, &(size_t){1}));
    bool waits = rpc_counters(server.rpc).waiting_bytes > STOPPED_BYTES;

    send_filled(reader_stream, 'c', 1);
    CU_ASSERT_TRUE_FATAL(bench_until(&bench, has_all, &(size_t){LARGE_BYTES + 2}));
    CU_ASSERT_EQUAL_FATAL(reader.received.length, LARGE_BYTES + 2);
    CU_ASSERT_EQUAL(memcmp(reader.received.data, "ab", 2), 0);
    CU_ASSERT_EQUAL(memcmp(reader.received.data + LARGE_BYTES, "bc", 2), 0);
    CU_ASSERT(!waits || reader.lengths[1] == 0); /* on a slow machine its turn may have come */
    CU_ASSERT_EQUAL(rpc_counters(server.rpc).waiting_bytes, 0);
    close_all();
}

static void test_stream_turns__a_stream_that_ends_in_a_crowd_drops_what_waits(void)
{
    crowd_the_line();
    send_filled(reader_stream, 'c', 1);
    rpc_close_stream(server.rpc, reader_stream, STREAM_STATUS_UNAVAILABLE, REASON_OTHER,
                     "stepping down");
    CU_ASSERT_EQUAL(rpc_counters(server.rpc).waiting_bytes, STOPPED * STOPPED_BYTES);
    CU_ASSERT_TRUE_FATAL(bench_until(&bench, has_all, &(size_t){SIZE_MAX}));
    CU_ASSERT_EQUAL(reader.received.length, 1);
    CU_ASSERT_EQUAL(reader.status, GRPC_STATUS_UNAVAILABLE);
    close_all();
}

static void test_stream_turns__an_urgent_stream_waits_for_no_turn(void)
{
    crowd_the_line();
    send_filled(reader_stream, 'c', 1);
    rpc_hurry_stream(server.rpc, reader_stream);
    CU_ASSERT_EQUAL(rpc_counters(server.rpc).waiting_bytes, STOPPED * STOPPED_BYTES);
    CU_ASSERT_TRUE_FATAL(bench_until(&bench, has_all, &(size_t){LARGE_BYTES + 2}));
    CU_ASSERT_EQUAL_FATAL(reader.received.length, LARGE_BYTES + 2);
    CU_ASSERT_EQUAL(memcmp(reader.received.data + LARGE_BYTES, "bc", 2), 0);
    close_all();
}

static void test_stream_turns__stale_reads_take_turns_too(void)
{
    const char *usual = method;

    method = "/coord.v1.Coord/StaleReads";
    test_stream_turns__a_waiting_stream_shows_life_and_keeps_its_order();
    method = usual;
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_stream_turns__a_waiting_stream_shows_life_and_keeps_its_order),
        TEST(test_stream_turns__a_stream_that_ends_in_a_crowd_drops_what_waits),
        TEST(test_stream_turns__an_urgent_stream_waits_for_no_turn),
        TEST(test_stream_turns__stale_reads_take_turns_too),
    };

    return run_suite("stream_turns", cases, sizeof cases / sizeof cases[0], argc, argv);
}
