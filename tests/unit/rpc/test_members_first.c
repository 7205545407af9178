/* Members are read and served before clients, however much the clients have sent. The tests assert
 * order only: a slow machine makes the slices hold less, never more. */
#define _GNU_SOURCE
#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "coordd/rpc/internal.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/bench.h"

enum { CLIENTS = 200, EVENTS = 100, MEMBER = CLIENTS };

/* ---- sockets, with this test in the place of gRPC ---- */

static struct {
    struct intake intake;
    struct connection_counts counts;
    struct epoll_event events[EVENTS];
    int set, pairs[CLIENTS + 1][2];
} sockets;

static int poll_sockets(bool members_only)
{
    sockets.intake.members_only = members_only;
    return epoll_wait(sockets.set, sockets.events, EVENTS, 0);
}

static void send_byte(int index)
{
    CU_ASSERT_EQUAL(write(sockets.pairs[index][1], "x", 1), 1);
}

static bool read_byte(int index)
{
    char byte;
    struct iovec piece = {.iov_base = &byte, .iov_len = 1};
    struct msghdr message = {.msg_iov = &piece, .msg_iovlen = 1};
    return recvmsg(sockets.pairs[index][0], &message, 0) == 1;
}

static void open_sockets(void)
{
    const struct connection accepted = {.principal = "", .counts = &sockets.counts};
    sockets.set = epoll_create1(0);
    intake_enter(&sockets.intake);
    CU_ASSERT_EQUAL(poll_sockets(false), 0);
    for (int i = 0; i <= MEMBER; i++) {
        struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.u32 = i};
        CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.pairs[i]) == 0);
        connection_add(sockets.pairs[i][0], &accepted);
        CU_ASSERT_EQUAL(epoll_ctl(sockets.set, EPOLL_CTL_ADD, sockets.pairs[i][0], &event), 0);
    }
    intake_prefer(sockets.pairs[MEMBER][0]);
}

static void close_sockets(void)
{
    intake_leave();
    for (int i = 0; i <= MEMBER; i++) {
        (void)close(sockets.pairs[i][0]);
        (void)close(sockets.pairs[i][1]);
    }
    (void)close(sockets.set);
}

static void test_members_first__a_member_is_read_before_waiting_clients(void)
{
    open_sockets();
    for (int i = 0; i <= MEMBER; i++)
        send_byte(i);
    CU_ASSERT_EQUAL(poll_sockets(false), INTAKE_SOCKETS_MAX);
    CU_ASSERT_EQUAL(poll_sockets(false), INTAKE_SOCKETS_MAX + 1);
    CU_ASSERT_EQUAL(sockets.events[0].data.u32, MEMBER);
    CU_ASSERT_EQUAL(sockets.events[1].data.u32, INTAKE_SOCKETS_MAX);

    send_byte(MEMBER);
    CU_ASSERT_EQUAL(poll_sockets(true), 1);
    CU_ASSERT_EQUAL(sockets.events[0].data.u32, MEMBER);
    CU_ASSERT_EQUAL(poll_sockets(false), INTAKE_SOCKETS_MAX);
    CU_ASSERT_EQUAL(sockets.events[0].data.u32, 2 * INTAKE_SOCKETS_MAX);
    close_sockets();
}

static void test_members_first__a_client_queues_again_after_its_slice(void)
{
    open_sockets();
    for (int i = 0; i < 2; i++) {
        send_byte(0);
        send_byte(MEMBER);
    }
    CU_ASSERT_EQUAL(poll_sockets(false), 2);
    sockets.intake.polled_ns -= ms_to_ns(INTAKE_SLICE_MS);
    CU_ASSERT_TRUE(read_byte(0));
    CU_ASSERT_TRUE(!read_byte(0) && errno == EAGAIN);
    CU_ASSERT_TRUE(read_byte(MEMBER) && read_byte(MEMBER));

    CU_ASSERT_EQUAL(poll_sockets(false), 1);
    CU_ASSERT_EQUAL(sockets.events[0].data.u32, 0);
    CU_ASSERT_TRUE(read_byte(0));
    close_sockets();
}

/* ---- completions ---- */

static struct server one, two;
static struct client clients[CLIENTS];

static void pump_clients(void)
{
    for (int i = 0; i < CLIENTS; i++)
        client_pump(&clients[i]);
}

static bool all_are_connected(void *context)
{
    (void)context;
    pump_clients();
    return one.opened == CLIENTS && server_link(&one, 2) == REPLICA_LINK_UP &&
           server_link(&two, 1) == REPLICA_LINK_UP;
}

static bool all_have_sent(void *context)
{
    (void)context;
    pump_clients();
    for (int i = 0; i < CLIENTS; i++) {
        if (clients[i].sending)
            return false;
    }
    return true;
}

static bool all_are_served(void *context)
{
    bool *was_behind = context;
    *was_behind |= port_unread_ns(one.port, rpc_now_ns()) > 0;
    return one.messages == CLIENTS && port_unread_ns(one.port, rpc_now_ns()) == 0;
}

static void test_members_first__a_member_is_served_before_waiting_clients(void)
{
    struct bench both = {.servers = {&one, &two}, .servers_count = 2}, none = {0};
    struct blob *heartbeat = blob_copy(slice_of_string("heartbeat"));
    bool was_behind = false;
    server_open(&one, 1, 7);
    server_open(&two, 2, 7);
    for (int i = 0; i < CLIENTS; i++) {
        client_open(&clients[i], bench_target(1));
        client_start(&clients[i], "/coord.v1.Coord/Session", true);
    }
    CU_ASSERT_TRUE_FATAL(bench_until(&both, all_are_connected, NULL));
    for (int i = 0; i < CLIENTS; i++)
        CU_ASSERT_TRUE(client_send(&clients[i], "x", 1));
    CU_ASSERT_TRUE_FATAL(bench_until(&none, all_have_sent, NULL));
    rpc_send_peer(two.rpc, 1, heartbeat);
    port_flush(two.port);

    one.message_ms = 2;
    one.seen_count = 0;
    CU_ASSERT_TRUE_FATAL(bench_until(&both, all_are_served, &was_behind));
    unsigned before = 0;
    for (unsigned i = 0; i < one.seen_count && one.seen[i].kind != REPLICA_EVENT_PEER_MESSAGE; i++)
        before += one.seen[i].kind == REPLICA_EVENT_STREAM_MESSAGE;
    CU_ASSERT_TRUE(before < CLIENTS / 2);
    CU_ASSERT_TRUE(was_behind);

    for (int i = 0; i < CLIENTS; i++)
        client_close(&clients[i]);
    server_close(&one);
    server_close(&two);
    blob_unref(heartbeat);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_members_first__a_member_is_read_before_waiting_clients),
        TEST(test_members_first__a_client_queues_again_after_its_slice),
        TEST(test_members_first__a_member_is_served_before_waiting_clients),
    };

    return run_suite("members_first", cases, sizeof cases / sizeof cases[0], argc, argv);
}
