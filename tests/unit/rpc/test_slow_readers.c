/* test_slow_readers.c - which stream ends when the queues of all streams together are full. */
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/rpc/bench.h"

enum { SLOW_READERS = RPC_ALL_QUEUES_BYTES_MAX / RPC_STREAM_QUEUE_BYTES_MAX };

static struct server server;
static struct bench bench = {.servers = {&server}, .servers_count = 1, .clients_count = 1};

static bool has_opened(void *count)
{
    return server.opened == *(unsigned *)count;
}

static bool has_heard(void *client)
{
    const struct client *c = client;

    return c->messages > 0 || c->ended;
}

static bool has_closed_one(void *unused)
{
    (void)unused;
    return server.closed > 0;
}

/* Returns the stream's id. From now on the bench drives this client only. */
static uint64_t open_stream(struct client *c, bool reads)
{
    unsigned count = server.opened + 1;

    client_open(c, bench_target(1));
    client_start(c, "/coord.v1.Coord/Session", reads);
    bench.clients[0] = c;
    CU_ASSERT_TRUE_FATAL(bench_until(&bench, has_opened, &count));
    return server.stream;
}

static void test_slow_readers__full_queues_end_a_slow_stream_and_no_other(void)
{
    static struct client slow[SLOW_READERS], prompt;
    struct blob *large = blob_new(RPC_STREAM_QUEUE_BYTES_MAX);
    struct blob *answer = blob_copy(slice_of_string("answer"));
    uint64_t slow_streams[SLOW_READERS], prompt_stream;

    server_open(&server, 1, 7);
    for (int i = 0; i < SLOW_READERS; i++)
        slow_streams[i] = open_stream(&slow[i], false);
    prompt_stream = open_stream(&prompt, true);
    /* These bytes are no message. Letters would parse as millions of fields, and on a busy machine
     * the search for shared values would then outlast the connections' pings. */
    memset(large->data, 0xff, large->length);
    for (int i = 0; i < SLOW_READERS; i++)
        rpc_send_stream(server.rpc, slow_streams[i], large);
    rpc_send_stream(server.rpc, prompt_stream, answer);
    port_flush(server.port);

    CU_ASSERT_TRUE(bench_until(&bench, has_heard, &prompt));
    CU_ASSERT_TRUE(bench_until(&bench, has_closed_one, NULL));
    CU_ASSERT_FALSE(prompt.ended);
    CU_ASSERT_EQUAL(prompt.received.length, answer->length);
    CU_ASSERT_EQUAL(server.closed, 1);

    for (int i = 0; i < SLOW_READERS; i++)
        client_close(&slow[i]);
    client_close(&prompt);
    server_close(&server);
    blob_unref(large);
    blob_unref(answer);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_slow_readers__full_queues_end_a_slow_stream_and_no_other),
    };

    return run_suite("slow_readers", cases, sizeof cases / sizeof cases[0], argc, argv);
}
