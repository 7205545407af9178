/* Two cells on one port: which one a call reaches, and what one can take from the other. */
#include <string.h>

#include "coordd/rpc/internal.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/bench.h"

#define SECOND_ID "08080808080808080808080808080808"

static struct server first, second;
static struct client client;
static struct bench bench;

static void open_cells(void)
{
    server_open(&first, 1, 7);
    server_open_beside(&second, &first, 1, 8, "second");
    bench = (struct bench){.servers = {&first}, .servers_count = 1, .clients = {&client}};
}

static void close_cells(void)
{
    if (bench.clients_count > 0)
        client_close(&client);
    server_close(&second);
    server_close(&first);
}

static bool is_settled(void *opened_before)
{
    return client.ended || first.opened + second.opened > *(unsigned *)opened_before;
}

/* The cell whose stream the call has become, or NULL. */
static const struct server *call(const char *key, const char *value)
{
    unsigned before = first.opened + second.opened, first_before = first.opened;
    if (bench.clients_count > 0)
        client_close(&client);
    client_open(&client, bench_target(1));
    if (key != NULL)
        client_header(&client, key, value);
    client_start(&client, "/coord.v1.Coord/Session", true);
    bench.clients_count = 1;
    CU_ASSERT_TRUE(bench_until(&bench, is_settled, &before));
    return client.ended ? NULL : first.opened > first_before ? &first : &second;
}

static void test_cells__a_call_reaches_the_cell_that_it_names(void)
{
    open_cells();
    CU_ASSERT_PTR_EQUAL(call(NULL, NULL), &first);
    CU_ASSERT_PTR_EQUAL(call("coord-cell", SECOND_ID), &second);
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "second"), &second);
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "first"), &first);
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "local"), &first);
    CU_ASSERT_PTR_NULL(call("coord-cell-name", "sec"));
    CU_ASSERT_EQUAL(client.status, GRPC_STATUS_FAILED_PRECONDITION);
    CU_ASSERT_STRING_EQUAL(client.details, "unknown cell: this server has first, second");
    CU_ASSERT_PTR_NULL(call("coord-cell", "09090909090909090909090909090909"));
    CU_ASSERT_STRING_EQUAL(client.details, "wrong cell: this server has first, second");
    close_cells();
}

static bool has_ended(void *context)
{
    (void)context;
    return client.ended;
}

static void test_cells__a_cell_cannot_use_a_stream_of_another(void)
{
    struct blob *bytes = blob_copy(slice_of_string("x"));
    open_cells();
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "second"), &second);
    rpc_send_stream(first.rpc, second.stream, bytes);
    rpc_close_stream(first.rpc, second.stream, STREAM_STATUS_UNAVAILABLE, REASON_OTHER,
                     "of the first");
    rpc_close_stream(second.rpc, second.stream, STREAM_STATUS_UNAVAILABLE, REASON_OTHER,
                     "of the second");
    CU_ASSERT_TRUE(bench_until(&bench, has_ended, NULL));
    CU_ASSERT_STRING_EQUAL(client.details, "of the second");
    CU_ASSERT_EQUAL(client.messages, 0);
    blob_unref(bytes);
    close_cells();
}

static bool is_reaped(void *context)
{
    (void)context;
    return list_empty(&first.port->closed);
}

static void test_cells__the_calls_of_a_cell_that_is_down_go_to_no_other(void)
{
    open_cells();
    CU_ASSERT_PTR_EQUAL(call(NULL, NULL), &first);
    rpc_free(first.rpc, "it ends");
    first.rpc = NULL;
    port_cell_set_down(first.cell, "its disk hangs");
    CU_ASSERT_TRUE(bench_until(&bench, has_ended, NULL));
    CU_ASSERT_STRING_EQUAL(client.details, "it ends");
    CU_ASSERT_TRUE(bench_until(&bench, is_reaped, NULL));
    CU_ASSERT_PTR_NULL(call(NULL, NULL));
    CU_ASSERT_EQUAL(client.status, GRPC_STATUS_UNAVAILABLE);
    CU_ASSERT_STRING_EQUAL(client.details, "the cell first is down on this server: its disk hangs");
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "*"), &second);
    close_cells();
}

/* The counts stand in for that many streams. */
static void test_cells__a_cell_gets_at_most_half_of_the_free_streams(void)
{
    open_cells();
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "second"), &second);
    first.port->streams_count += RPC_STREAMS_MAX / 2;
    first.rpc->counters.streams_count += RPC_STREAMS_MAX / 2;
    CU_ASSERT_PTR_NULL(call("coord-cell-name", "first"));
    CU_ASSERT_EQUAL(client.status, GRPC_STATUS_RESOURCE_EXHAUSTED);
    CU_ASSERT_EQUAL(rpc_counters(first.rpc).streams_refused, 1);
    CU_ASSERT_PTR_EQUAL(call("coord-cell-name", "second"), &second);
    CU_ASSERT_EQUAL(rpc_counters(second.rpc).streams_opened, 2);
    first.port->streams_count -= RPC_STREAMS_MAX / 2;
    first.rpc->counters.streams_count -= RPC_STREAMS_MAX / 2;
    close_cells();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_cells__a_call_reaches_the_cell_that_it_names),
        TEST(test_cells__a_cell_cannot_use_a_stream_of_another),
        TEST(test_cells__the_calls_of_a_cell_that_is_down_go_to_no_other),
        TEST(test_cells__a_cell_gets_at_most_half_of_the_free_streams),
    };
    return run_suite("cells", cases, sizeof cases / sizeof cases[0], argc, argv);
}
