/* The server as a whole: methods, strangers on the port, the local socket,
 * waking, stopping. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "coordd/os/clock.h"
#include "coordd/rpc/probe.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/fixture.h"

enum { TARGET_BYTES = 64 };

static struct fixture *fixture_open(const char *target, const char *method)
{
    return fixture_start(target, method, NULL, true);
}

static bool opened(void *f)
{
    return ((struct fixture *)f)->server.opened > 0;
}

static bool got_ten(void *f)
{
    return ((struct fixture *)f)->client.received.length >= 10;
}

static void expect_unimplemented(const char *method)
{
    struct fixture *f = fixture_open(bench_target(1), method);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, ended, f));
    CU_ASSERT_EQUAL(f->client.status, GRPC_STATUS_UNIMPLEMENTED);
    CU_ASSERT_EQUAL(f->server.seen_count, 0);
    fixture_close(f);
}

static void test_server__unknown_methods_are_unimplemented(void)
{
    expect_unimplemented("/coord.v1.Coord/Nothing");
    expect_unimplemented("/coord.v1.Coord/SessionX");
    expect_unimplemented("/another.Service/Execute");
}

static void test_server__is_reached_by_the_abstract_unix_socket(void)
{
    char target[TARGET_BYTES];
    (void)snprintf(target, sizeof target, "unix-abstract:coord-127.0.0.1-%u", bench_port(1));
    struct fixture *f = fixture_open(target, "/coord.v1.Coord/KeepAlive");
    CU_ASSERT_TRUE(bench_until(&f->bench, opened, f));
    fixture_close(f);
}

/* What a client says of its cell. */
static void expect_for_cell(const char *cell, bool taken)
{
    struct fixture *f = fixture_start(bench_target(1), "/coord.v1.Coord/Session", cell, true);
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, taken ? opened : ended, f));
    CU_ASSERT_EQUAL(f->server.opened, taken ? 1 : 0);
    if (!taken) {
        CU_ASSERT_EQUAL(f->client.status, GRPC_STATUS_FAILED_PRECONDITION);
        CU_ASSERT_PTR_NOT_NULL(strstr(f->client.details, "wrong cell"));
    }
    fixture_close(f);
}

static void test_server__a_client_of_another_cell_is_refused(void)
{
    expect_for_cell("07070707070707070707070707070707", true);
    expect_for_cell("08070707070707070707070707070707", false);
    expect_for_cell("nonsense", false);
}

static enum rpc_result try_listen(const char *address, char *why)
{
    struct port *port = NULL;
    enum rpc_result result =
        port_new(&(struct port_options){.listen = address, .self = 1}, &port, why);
    port_free(port);
    return result;
}

static void test_server__says_why_it_cannot_listen(void)
{
    char why[RPC_WHY_BYTES] = "", text[TARGET_BYTES];
    struct fixture *f = fixture_open(bench_target(1), "/coord.v1.Coord/Session");
    CU_ASSERT_EQUAL(try_listen(bench_address(1), why), RPC_ADDRESS_TAKEN);
    (void)snprintf(text, sizeof text, "%s: the port is taken", bench_address(1));
    CU_ASSERT_PTR_NOT_NULL(strstr(why, text));
    /* Another address, and so another local socket, is free. */
    (void)snprintf(text, sizeof text, "127.0.0.2:%u", bench_port(1));
    CU_ASSERT_EQUAL(try_listen(text, why), RPC_OK);
    (void)snprintf(text, sizeof text, "192.0.2.1:%u", bench_port(1));
    CU_ASSERT_EQUAL(try_listen(text, why), RPC_ADDRESS_ABSENT);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "no interface of this machine has the address"));
    CU_ASSERT_EQUAL(try_listen("nonsense", why), RPC_ADDRESS_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "nonsense"));
    fixture_close(f);
}

static bool connects(int fd)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(bench_port(1))};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return connect(fd, (struct sockaddr *)&to, sizeof to) == 0;
}

static int raw_connect(void)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && !connects(fd)) {
        (void)close(fd);
        fd = -1;
    }
    return fd;
}

/* Sends it as a client that speaks no gRPC would, and reads what comes. */
static void speak(struct fixture *f, const void *bytes, size_t length)
{
    char answer[256];
    int fd = raw_connect();
    CU_ASSERT_TRUE_FATAL(fd >= 0);
    CU_ASSERT_EQUAL(send(fd, bytes, length, MSG_NOSIGNAL), (ssize_t)length);
    for (int i = 0; i < 10; i++) {
        bench_for_ms(&f->bench, 2);
        (void)recv(fd, answer, sizeof answer, MSG_DONTWAIT);
    }
    (void)close(fd);
}

static void test_server__garbage_on_the_port_hurts_nobody(void)
{
    static const char http1[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    /* HTTP/2's preface, then a HEADERS frame whose block is no HPACK. */
    static const char bad_frame[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                                    "\0\0\x04\x01\x04\0\0\0\x01\xff\xff\xff\xff";
    unsigned char noise[4096];
    struct fixture *f = fixture_open(bench_target(1), "/coord.v1.Coord/Session");
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, opened, f));
    speak(f, http1, sizeof http1 - 1);
    speak(f, bad_frame, sizeof bad_frame - 1);
    uint32_t x = 12345;
    for (int round = 0; round < 8; round++) {
        for (size_t i = 0; i < sizeof noise; i++) {
            x = x * 1664525 + 1013904223;
            noise[i] = (unsigned char)(x >> 24);
        }
        speak(f, noise, sizeof noise);
    }
    int silent = raw_connect(); /* says nothing and stays */
    CU_ASSERT_TRUE(silent >= 0);
    CU_ASSERT_EQUAL(f->server.opened, 1);
    CU_ASSERT_EQUAL(f->server.closed, 0);
    f->server.echoes = true;
    CU_ASSERT_TRUE(client_send(&f->client, "still here", 10));
    CU_ASSERT_TRUE(bench_until(&f->bench, got_ten, f));
    fixture_close(f);
    (void)close(silent);
}

struct shortage {
    struct fixture *f;
    int one; /* connected */
};

static bool told_of_shortage(void *context)
{
    const struct server *s = &((struct shortage *)context)->f->server;
    return s->notes > 0 && strstr(s->noted, "too few file descriptors") != NULL;
}

/* By HTTP/2's first frame. */
static bool answered(void *context)
{
    char frame[9];
    int one = ((struct shortage *)context)->one;
    return recv(one, frame, sizeof frame, MSG_DONTWAIT) == (ssize_t)sizeof frame;
}

static void test_server__takes_connections_again_after_it_had_no_descriptor(void)
{
    static const char hello[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0";
    struct rlimit before, none;
    struct fixture *f = fixture_open(bench_target(1), "/coord.v1.Coord/Session");
    struct shortage s = {.f = f};
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, opened, f));
    /* The lowest number that is free is one that the system gives to nobody. */
    s.one = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CU_ASSERT_TRUE_FATAL(s.one >= 0);
    CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_NOFILE, &before), 0);
    none = (struct rlimit){.rlim_cur = (rlim_t)s.one, .rlim_max = before.rlim_max};
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &none), 0);
    CU_ASSERT_TRUE(connects(s.one));
    CU_ASSERT_TRUE(bench_until(&f->bench, told_of_shortage, &s));
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &before), 0);

    CU_ASSERT_EQUAL(send(s.one, hello, sizeof hello, MSG_NOSIGNAL), (ssize_t)sizeof hello);
    CU_ASSERT_TRUE(bench_until(&f->bench, answered, &s));
    (void)close(s.one);
    fixture_close(f);
}

static void *wake_later(void *port)
{
    struct timespec wait = {.tv_nsec = 50 * 1000 * 1000};
    (void)nanosleep(&wait, NULL);
    port_wake(port);
    port_wake(port); /* the second changes nothing */
    return NULL;
}

static void test_server__another_thread_can_wake_it(void)
{
    struct server s;
    server_open(&s, 1, 7);
    for (int i = 0; i < 3; i++) {
        pthread_t thread;
        int64_t before_ns = clock_now_ns();
        CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, wake_later, s.port), 0);
        port_poll(s.port, before_ns + 3600 * INT64_C(1000000000)); /* only the wake ends it */
        int64_t took_ns = clock_now_ns() - before_ns;
        CU_ASSERT_TRUE(took_ns > 40 * 1000 * 1000);
        CU_ASSERT_EQUAL(pthread_join(thread, NULL), 0);
        port_poll(s.port, clock_now_ns()); /* the second wake, if it was one */
    }
    server_close(&s);
}

static void test_server__returns_at_the_deadline(void)
{
    struct server s;
    server_open(&s, 1, 7);
    int64_t before_ns = clock_now_ns();
    port_poll(s.port, before_ns + 30 * 1000 * 1000);
    int64_t took_ns = clock_now_ns() - before_ns;
    CU_ASSERT_TRUE(took_ns >= 29 * 1000 * 1000);
    server_close(&s);
}

/* Stopping tells clients where they stand, and comes to an end even if one of
 * them does not read. */
static void test_server__stops_with_a_word_to_its_clients(void)
{
    struct fixture *f = fixture_open(bench_target(1), "/coord.v1.Coord/Session");
    CU_ASSERT_TRUE_FATAL(bench_until(&f->bench, opened, f));
    server_close(&f->server);
    CU_ASSERT_TRUE(bench_until(&f->bench, ended, f));
    CU_ASSERT_EQUAL(f->client.status, GRPC_STATUS_UNAVAILABLE);
    CU_ASSERT_STRING_EQUAL(f->client.details, "the test is over");
    client_close(&f->client);
}

static void test_server__a_probe_of_nobody_says_no(void)
{
    CU_ASSERT_FALSE(probe_serves(bench_address(BENCH_NOBODY), NULL, NULL, 500));
    CU_ASSERT_FALSE(probe_serves("nonsense", NULL, NULL, 500));
}

int main(int argc, char **argv)
{
    (void)setenv("GRPC_VERBOSITY", "NONE", 0); /* what fails here fails on purpose */
    static const struct test_case cases[] = {
        TEST(test_server__unknown_methods_are_unimplemented),
        TEST(test_server__is_reached_by_the_abstract_unix_socket),
        TEST(test_server__a_client_of_another_cell_is_refused),
        TEST(test_server__says_why_it_cannot_listen),
        TEST(test_server__garbage_on_the_port_hurts_nobody),
        TEST(test_server__takes_connections_again_after_it_had_no_descriptor),
        TEST(test_server__another_thread_can_wake_it),
        TEST(test_server__returns_at_the_deadline),
        TEST(test_server__stops_with_a_word_to_its_clients),
        TEST(test_server__a_probe_of_nobody_says_no),
    };
    return run_suite("server", cases, sizeof cases / sizeof cases[0], argc, argv);
}
