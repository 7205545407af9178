/* test_transport.c - the client's transport against mock peers. The library's clock moves only when
 * a test moves it, so an error that comes here has not waited for any timeout. */
#define _GNU_SOURCE
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "libcoord/src/io/io.h"
#include "tests/support/runner.h"
#include "tests/unit/libcoord/mock_peer.h"

#define GRPC ":status 200\ncontent-type application/grpc\n"

enum { JOINED_BYTES = 4, PATIENCE_MS = 1000 };

static coord_client *client;
static struct peer peer;

/* ---- the clock and the resolver ---- */

static atomic_long clock_ms = 1000;
static sem_t may_resolve;
static atomic_int lookups_count;
static struct addrinfo *resolved; /* NULL: no such name */

int64_t __wrap_lease_clock_ns(void);
int64_t __wrap_lease_clock_ns(void)
{
    return ms_to_ns(clock_ms);
}

__typeof__(timerfd_settime) __real_timerfd_settime, __wrap_timerfd_settime;
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
    int64_t wait_ns = when->it_value.tv_sec * NS_PER_S + when->it_value.tv_nsec;
    const struct itimerspec now_or_never = {.it_value.tv_nsec = wait_ns == 1};
    return __real_timerfd_settime(fd, flags, &now_or_never, old);
}

__typeof__(getaddrinfo) __wrap_getaddrinfo;
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **ret)
{
    (void)host, (void)port, (void)hints;
    lookups_count++;
    (void)sem_wait(&may_resolve);
    *ret = resolved;
    return resolved != NULL ? 0 : EAI_NONAME;
}

__typeof__(freeaddrinfo) __wrap_freeaddrinfo;
void __wrap_freeaddrinfo(struct addrinfo *list)
{
    (void)list;
}

static void pass(long ms)
{
    coord_client_dispatch(client);
    clock_ms += ms;
    timers_fire(&client->engine->poller.timers);
    coord_client_dispatch(client);
}

/* ---- one stream or unary call ---- */

static struct stream *stream;
static struct unary_reply reply; /* of a stream: its messages, each followed by "|" */
static bool ended;

static void on_message(void *owner, struct stream *from, struct slice bytes)
{
    (void)owner, (void)from;
    buffer_put(&reply.answer, bytes.data, bytes.length);
    buffer_put_u8(&reply.answer, '|');
}

static void on_end(void *owner, struct stream *from, enum h2_outcome outcome, const char *why)
{
    (void)owner, (void)from;
    reply.answered = outcome == H2_OK;
    (void)snprintf(reply.why, sizeof reply.why, "%s", why);
    ended = true;
}

static void on_done(void *flag)
{
    *(bool *)flag = true;
}

/* A client that believes it has found its cell. Nobody listens on its own endpoint. */
static void begin(void)
{
    char nobody[64];
    (void)snprintf(nobody, sizeof nobody, "unix-abstract:coord-test-nobody-%d", (int)getpid());
    CU_ASSERT_EQUAL_FATAL(coord_client_open_loop(nobody, NULL, &client), COORD_OK);
    client->discovery = DISCOVERY_FOUND;
    peer_init(&peer, client);
    ended = false;
}

static void ask(const char *address)
{
    ended = false;
    reply.address = address;
    unary_release(
        unary_all_begin(client, unary_status_request(), &reply, 1, PATIENCE_MS, on_done, &ended));
}

static void open_stream(void)
{
    static const struct stream_calls calls = {.method = "/test/Stream",
                                              .joined_bytes_max = JOINED_BYTES,
                                              .message = on_message,
                                              .end = on_end};
    uint32_t channel;
    stream = conn_call(conn_get(client, peer.address), &calls, NULL, &channel);
    stream_send(stream, BYTES("a"));
}

static void take_request(void)
{
    peer_handshake(&peer, BYTES(""));
    CU_ASSERT_EQUAL(peer_expect(&peer, DATA), 1);
}

static void begin_unary(void)
{
    begin();
    ask(peer.address);
    take_request();
}

static void begin_stream(void)
{
    begin();
    open_stream();
    take_request();
    peer_headers(&peer, 0, 1, GRPC);
}

static void answer(uint8_t id)
{
    peer_headers(&peer, 0, id, GRPC);
    peer_frame(&peer, DATA, 0, id, BYTES("\0\0\0\0\2ok"));
    peer_headers(&peer, END_STREAM, id, "grpc-status 0\n");
}

static void expect(const char *why, const char *received)
{
    peer_wait(&peer, -1, &ended);
    if (strcmp(reply.why, why) != 0)
        printf("\n\"%s\" instead of \"%s\"", reply.why, why);
    CU_ASSERT_STRING_EQUAL(reply.why, why);
    CU_ASSERT_EQUAL(reply.answered, why[0] == '\0');
    CU_ASSERT(slice_equal(buffer_slice(&reply.answer), slice_of_string(received)));
    buffer_release(&reply.answer);
}

static void end_with(const char *why, const char *received)
{
    expect(why, received);
    stream_drop(stream);
    stream = NULL;
    coord_client_close(client);
    peer_release(&peer);
}

static bool payload_is(struct slice bytes)
{
    return slice_equal(slice_of(peer.payload, peer.length), bytes);
}

/* ---- peers that are no Coord server ---- */

static void test_transport__http1_ssh_and_tls_peers_are_refused_at_once(void)
{
    const struct slice greetings[] = {BYTES("HTTP/1.1 400 Bad Request\r\n\r\n"),
                                      BYTES("SSH-2.0-Mock\r\n"), BYTES("\x15\3\3\0\2\2\x32")};
    for (size_t i = 0; i < 2 * sizeof greetings / sizeof greetings[0]; i++) {
        begin();
        ask(peer.address);
        peer_accept(&peer);
        peer_wait(&peer, peer.fd, NULL);
        peer_write(&peer, greetings[i / 2]);
        if (i % 2 == 1)
            peer_hang_up(&peer);
        end_with("not a Coord server: it does not speak HTTP/2", "");
    }
}

static void test_transport__a_closing_peer_ends_the_call_at_once(void)
{
    begin();
    ask(peer.address);
    peer_accept(&peer);
    peer_hang_up(&peer);
    expect("connection closed by the server", "");
    CU_ASSERT_EQUAL(shutdown(peer.listener, SHUT_RDWR), 0);
    ask(peer.address);
    end_with("connection refused", "");

    begin_stream();
    peer_frame(&peer, DATA, 0, 1, BYTES("\0\0\0\0\4last\0\0\0\0\4cu"));
    peer_hang_up(&peer);
    for (int i = 0; i < 3; i++, clock_ms++) /* no SIGPIPE */
        stream_send(stream, BYTES("b"));
    end_with("connection closed by the server", "last|");
}

static void test_transport__silence_is_named_by_how_far_the_call_got(void)
{
    begin();
    peer_fill_backlog(&peer);
    ask(peer.address);
    pass(PATIENCE_MS);
    expect("connecting: no answer in time", "");
    ended = false;
    open_stream();
    pass(3000);
    end_with("connecting: no answer in time", "");

    begin();
    open_stream();
    peer_accept(&peer);
    peer_wait(&peer, peer.fd, NULL);
    pass(4000);
    end_with("connected, but no answer in time", "");

    begin_unary();
    pass(PATIENCE_MS - 1);
    CU_ASSERT_FALSE(ended);
    pass(1);
    CU_ASSERT_EQUAL(peer_expect(&peer, RST_STREAM), 1);
    end_with("no answer in time", "");
}

static void test_transport__a_silent_connection_is_pinged(void)
{
    begin_stream();
    for (int i = 0; i < 2; i++) {
        peer_frame(&peer, PING, 0, 0, BYTES("12345678")); /* its ACK shows that all was read */
        peer_expect(&peer, PING);
        pass(25000);
        peer_expect(&peer, PING);
        if (i == 0)
            peer_frame(&peer, PING, ACK, 0, slice_of(peer.payload, peer.length));
    }
    pass(1999);
    CU_ASSERT_FALSE(ended);
    pass(1);
    end_with("no answer in time", "");
}

/* ---- wrong responses ---- */

static void test_transport__a_wrong_response_ends_its_call_and_not_the_connection(void)
{
    const struct {
        const char *headers;
        struct slice data;
        const char *trailers, *why;
    } cases[] = {
        {GRPC, BYTES("\1\0\0\0\1z"), NULL, "the server sent a compressed message"},
        {GRPC, BYTES("\0\4\0\0\1"), NULL,
         "the server sent a message of 67108865 bytes; the limit is 67108864"},
        {GRPC, BYTES("\0\0\0\0\0\0\0\0\0\0"), NULL, "the server sent more than one answer"},
        {GRPC, BYTES("\0\0\0\0\2o"), "grpc-status 0\n",
         "the server ended the call inside a message"},
        {GRPC, BYTES(""), "grpc-status 0\n", "the server ended the call without an answer"},
        {GRPC, BYTES("\0\0\0\0\0"), "grpc-status x\n",
         "the server ended the call without a status"},
        {GRPC, BYTES("\0\0\0\0\0"), "grpc-status 13\n",
         "the server ended the call with gRPC status 13"},
        {GRPC, BYTES(""), "grpc-status 12\n", "not a Coord server: it does not know the method"},
        {GRPC, BYTES(""), "grpc-status 9\ngrpc-message %C3%a4%1B%00%s %zz %25 %2\n",
         "\xc3\xa4  %s %zz % %2"},
        {":status 503\n", BYTES("<html>"), NULL, "the proxy reaches no server: HTTP status 503"},
        {":status 404\n", BYTES("<html>"), NULL, "not a Coord server: HTTP status 404"},
        {":status 200\n", BYTES("<html>"), NULL, "not a Coord server: it does not speak gRPC"},
        {"status 200\n", BYTES(""), NULL, "the call was reset: PROTOCOL_ERROR"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin_unary();
        peer_headers(&peer, 0, 1, cases[i].headers);
        peer_frame(&peer, DATA, 0, 1, cases[i].data);
        if (cases[i].trailers != NULL)
            peer_headers(&peer, END_STREAM, 1, cases[i].trailers);
        expect(cases[i].why, "");
        ask(peer.address);
        answer(peer_expect(&peer, DATA));
        end_with("", "ok");
    }
}

static void test_transport__an_oversized_frame_ends_the_connection(void)
{
    begin_stream();
    peer_write(&peer, BYTES("\xff\xff\xff\0\0\0\0\0\1"));
    end_with("the server violated the HTTP/2 protocol", "");
}

/* ---- GOAWAY ---- */

static void test_transport__a_call_beyond_a_goaway_is_sent_again_on_a_new_connection(void)
{
    begin_unary();
    peer_frame(&peer, GOAWAY, 0, 0, BYTES("\0\0\0\0\0\0\0\0"));
    take_request();
    answer(1);
    end_with("", "ok");

    begin();
    ask(peer.address);
    for (int i = 0; i < 3; i++) {
        take_request();
        peer_frame(&peer, GOAWAY, 0, 0, BYTES("\0\0\0\0\0\0\0\0"));
    }
    end_with("the server is closing the connection", "");
}

static void test_transport__a_call_that_the_server_may_have_seen_is_not_sent_again(void)
{
    for (int answers = 0; answers < 2; answers++) {
        begin_unary();
        peer_frame(&peer, GOAWAY, 0, 0, BYTES("\0\0\0\1\0\0\0\0"));
        if (answers)
            answer(1);
        peer_hang_up(&peer);
        end_with(answers ? "" : "connection closed by the server", answers ? "ok" : "");
    }
}

/* ---- streams ---- */

static void test_transport__messages_may_be_split_anywhere_and_trailers_close_our_side(void)
{
    struct slice all = BYTES("\0\0\0\0\3one\0\0\0\0\0\0\0\0\0\3two");
    begin_stream();
    for (size_t i = 0; i < all.length; i++)
        peer_frame(&peer, DATA, 0, 1, slice_of(all.data + i, 1));
    peer_frame(&peer, DATA, 0, 1, all);
    peer_headers(&peer, END_STREAM, 1, "grpc-status 0\n");
    CU_ASSERT_EQUAL(peer_expect(&peer, RST_STREAM), 1);
    CU_ASSERT(payload_is(BYTES("\0\0\0\0")));
    end_with("", "one||two|one||two|");
}

static void test_transport__messages_are_joined_up_to_a_bound_until_they_begin_to_leave(void)
{
    begin();
    open_stream();
    stream_send(stream, BYTES("b"));
    peer_handshake(&peer, BYTES("\0\4\0\0\0\6")); /* a window of 6 bytes */
    peer_expect(&peer, DATA);
    CU_ASSERT(payload_is(BYTES("\0\0\0\0\2a")));
    for (int i = 0; i < 3; i++)
        stream_send(stream, BYTES("xy"));
    peer_frame(&peer, WINDOW_UPDATE, 0, 1, BYTES("\0\0\1\0"));
    const struct slice rest[] = {BYTES("b"), BYTES("\0\0\0\0\4xyxy"), BYTES("\0\0\0\0\2xy")};
    for (int i = 0; i < 3; i++)
        CU_ASSERT(peer_expect(&peer, DATA) == 1 && payload_is(rest[i]));
    peer_frame(&peer, RST_STREAM, 0, 1, BYTES("\0\0\0\2"));
    end_with("the call was reset: INTERNAL_ERROR", "");
}

static void test_transport__a_full_socket_is_written_when_it_has_room(void)
{
    static uint8_t large[12 * MIB];
    size_t received = 0;
    begin_stream();
    peer_frame(&peer, WINDOW_UPDATE, 0, 0, BYTES("\x10\0\0\0"));
    peer_frame(&peer, WINDOW_UPDATE, 0, 1, BYTES("\x10\0\0\0"));
    stream_send(stream, slice_of(large, sizeof large));
    while (received < sizeof large + MESSAGE_PREFIX_BYTES && peer_expect(&peer, DATA) == 1)
        received += peer.length;
    CU_ASSERT_EQUAL(received, sizeof large + MESSAGE_PREFIX_BYTES);
    peer_headers(&peer, END_STREAM, 1, "grpc-status 0\n");
    end_with("", "");
}

static void test_transport__a_call_waits_for_the_servers_limit_of_streams(void)
{
    bool first_ended = false;
    begin();
    struct unary_reply first = {.address = peer.address};
    unary_release(unary_all_begin(client, unary_status_request(), &first, 1, PATIENCE_MS, on_done,
                                  &first_ended));
    ask(peer.address);
    peer_handshake(&peer, BYTES("\0\3\0\0\0\1"));
    peer_headers(&peer, 0, peer_expect(&peer, DATA), "malformed 1\n");
    CU_ASSERT_EQUAL(peer_expect(&peer, RST_STREAM), 1);
    answer(peer_expect(&peer, DATA));
    end_with("", "ok");
    CU_ASSERT(first_ended && !first.answered);
}

/* ---- names ---- */

static void test_transport__a_slow_lookup_is_not_begun_anew(void)
{
    begin();
    lookups_count = 0;
    resolved = NULL;
    for (int i = 0; i < 10; i++) {
        ask("name.test:1");
        pass(PATIENCE_MS);
        expect("resolving the name: no answer in time", "");
    }
    ask("name.test:1");
    (void)sem_post(&may_resolve);
    end_with("cannot resolve the host name", "");
    CU_ASSERT_EQUAL(lookups_count, 1);
}

static void test_transport__the_next_address_of_a_name_is_tried_after_250_ms(void)
{
    static struct peer dead;
    struct addrinfo second = {.ai_addr = (struct sockaddr *)&peer.at, .ai_addrlen = sizeof peer.at};
    struct addrinfo first = {
        .ai_addr = (struct sockaddr *)&dead.at, .ai_addrlen = sizeof dead.at, .ai_next = &second};
    begin();
    peer_init(&dead, NULL);
    peer_fill_backlog(&dead);
    resolved = &first;
    ask("name.test:1");
    for (int i = 0; i < 3; i++) /* until only the end of the lookup can make it readable */
        pass(0);
    (void)sem_post(&may_resolve);
    peer_wait(&dead, coord_client_fd(client), NULL);
    pass(250);
    take_request();
    answer(1);
    end_with("", "ok");
    peer_release(&dead);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_transport__http1_ssh_and_tls_peers_are_refused_at_once),
        TEST(test_transport__a_closing_peer_ends_the_call_at_once),
        TEST(test_transport__silence_is_named_by_how_far_the_call_got),
        TEST(test_transport__a_silent_connection_is_pinged),
        TEST(test_transport__a_wrong_response_ends_its_call_and_not_the_connection),
        TEST(test_transport__an_oversized_frame_ends_the_connection),
        TEST(test_transport__a_call_beyond_a_goaway_is_sent_again_on_a_new_connection),
        TEST(test_transport__a_call_that_the_server_may_have_seen_is_not_sent_again),
        TEST(test_transport__messages_may_be_split_anywhere_and_trailers_close_our_side),
        TEST(test_transport__messages_are_joined_up_to_a_bound_until_they_begin_to_leave),
        TEST(test_transport__a_full_socket_is_written_when_it_has_room),
        TEST(test_transport__a_call_waits_for_the_servers_limit_of_streams),
        TEST(test_transport__a_slow_lookup_is_not_begun_anew),
        TEST(test_transport__the_next_address_of_a_name_is_tried_after_250_ms),
    };
    (void)sem_init(&may_resolve, 0, 0);
    return run_suite("transport", cases, sizeof cases / sizeof cases[0], argc, argv);
}
