/* Who is let in to gRPC, and who is not. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "coordd/net/listener.h"
#include "libcoord/base/check.h"
#include "tests/support/ports.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/secure.h"

enum {
    WAIT_MS_MAX = 10000,
    WAVE =
        50, /* handshakes that end within LISTENER_SILENT_MS on a busy machine with a sanitizer */
    LOOPBACK = 0x7f000001,
    NEIGHBOUR = 0x7f000002, /* another client */
};
static const char preface[] = HTTP2_PREFACE;

struct fixture {
    struct listener_thread *listener;
    uint16_t port;
    atomic_int passed, shortages;
    atomic_bool stalled; /* the listener's thread stays in on_pass */
};

static void on_pass(void *context, int fd)
{
    struct fixture *f = context;
    char said[sizeof preface - 1];
    /* It is all still there. */
    if (recv(fd, said, sizeof said, 0) == (ssize_t)sizeof said)
        atomic_fetch_add(&f->passed, 1);
    (void)close(fd);
    while (atomic_load(&f->stalled))
        (void)poll(NULL, 0, 1);
}

static void on_shortage(void *context)
{
    atomic_fetch_add(&((struct fixture *)context)->shortages, 1);
}

static void fixture_open(struct fixture *f)
{
    char address[32], why[RPC_WHY_BYTES];
    const struct listener_calls calls = {.pass = on_pass, .is_short = on_shortage};
    struct listeners listeners;
    memset(f, 0, sizeof *f);
    f->port = (uint16_t)ports_free(1);
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", f->port);
    CHECK(listeners_open(address, &listeners, why) == RPC_OK);
    f->listener = listener_thread_start(&listeners, &calls, f);
    CHECK(f->listener != NULL);
}

static int caller(const struct fixture *f, uint32_t from)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(from)};
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(f->port), .sin_addr.s_addr = htonl(LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(fd >= 0 && bind(fd, (struct sockaddr *)&own, sizeof own) == 0);
    CHECK(connect(fd, (struct sockaddr *)&to, sizeof to) == 0);
    return fd;
}

static void say(int fd, const char *text, size_t length)
{
    CU_ASSERT_EQUAL(send(fd, text, length, MSG_NOSIGNAL), (ssize_t)length);
}

/* False: it has not within `ms`. */
static bool is_hung_up_on(int fd, int ms)
{
    struct pollfd one = {.fd = fd, .events = POLLIN};
    char byte;
    return poll(&one, 1, ms) == 1 && recv(fd, &byte, 1, MSG_DONTWAIT) <= 0;
}

static bool comes_to(atomic_int *what, int count)
{
    const struct timespec pause = {.tv_nsec = 1000 * 1000};
    for (int waited_ms = 0; waited_ms < WAIT_MS_MAX && atomic_load(what) < count; waited_ms++)
        (void)nanosleep(&pause, NULL);
    return atomic_load(what) == count;
}

static void test_listener__who_speaks_http2_is_passed_on(void)
{
    struct fixture f;
    fixture_open(&f);
    int at_once = caller(&f, LOOPBACK), in_pieces = caller(&f, LOOPBACK);
    say(in_pieces, preface, 5);
    say(at_once, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    say(in_pieces, preface + 5, sizeof preface - 1 - 5);
    CU_ASSERT_TRUE(comes_to(&f.passed, 2));
    (void)close(at_once);
    (void)close(in_pieces);
    listener_thread_stop(f.listener);
}

static void test_listener__who_speaks_something_else_is_hung_up_on(void)
{
    static const char *const others[] = {"GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01", "PRI * HTTP/3"};
    struct fixture f;
    fixture_open(&f);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        int fd = caller(&f, LOOPBACK);
        say(fd, others[i], strlen(others[i]));
        CU_ASSERT_TRUE(is_hung_up_on(fd, WAIT_MS_MAX));
        (void)close(fd);
    }
    CU_ASSERT_EQUAL(atomic_load(&f.passed), 0);
    listener_thread_stop(f.listener);
}

static void test_listener__who_says_nothing_is_hung_up_on(void)
{
    struct fixture f;
    fixture_open(&f);
    int fd = caller(&f, LOOPBACK);
    say(fd, preface, 1);
    CU_ASSERT_FALSE(is_hung_up_on(fd, LISTENER_SILENT_MS / 5));
    CU_ASSERT_TRUE(is_hung_up_on(fd, WAIT_MS_MAX));
    (void)close(fd);
    listener_thread_stop(f.listener);
}

/* As after SIGSTOP, the thread sees the expired deadline before it sees the event. */
static void test_listener__a_preface_sent_during_a_stall_is_accepted(void)
{
    struct fixture f;
    fixture_open(&f);
    atomic_store(&f.stalled, true);
    int waiting = caller(&f, LOOPBACK), stalling = caller(&f, LOOPBACK);
    say(stalling, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    say(waiting, preface, sizeof preface - 1);
    CU_ASSERT_FALSE(is_hung_up_on(waiting, LISTENER_SILENT_MS));
    atomic_store(&f.stalled, false);
    CU_ASSERT_TRUE(comes_to(&f.passed, 2));
    (void)close(waiting);
    (void)close(stalling);
    listener_thread_stop(f.listener);
}

/* Of many silent ones the oldest goes, but not for the crowd of somebody else. */
static void test_listener__a_crowd_of_silent_ones_keeps_nobody_out(void)
{
    struct rlimit files;
    static int crowd[LISTENER_SILENT_MAX];
    struct fixture f;
    CU_ASSERT_EQUAL(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &files), 0);
    fixture_open(&f);
    int neighbour = caller(&f, NEIGHBOUR);
    for (int i = 0; i < LISTENER_SILENT_MAX; i++)
        crowd[i] = caller(&f, LOOPBACK);
    CU_ASSERT_TRUE(is_hung_up_on(crowd[0], WAIT_MS_MAX));
    CU_ASSERT_FALSE(is_hung_up_on(crowd[1], 0));
    say(neighbour, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    (void)close(neighbour);
    for (int i = 0; i < LISTENER_SILENT_MAX; i++)
        (void)close(crowd[i]);
    listener_thread_stop(f.listener);
}

/* Which is what is left for members and files. */
static void test_listener__the_last_descriptors_are_not_for_clients(void)
{
    struct rlimit before;
    struct fixture f;
    fixture_open(&f);
    CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_NOFILE, &before), 0);
    int fd = caller(&f, LOOPBACK);
    struct rlimit few = {.rlim_cur = (rlim_t)fd + 6, .rlim_max = before.rlim_max};
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &few), 0);
    int refused = caller(&f, LOOPBACK);
    CU_ASSERT_TRUE(is_hung_up_on(refused, WAIT_MS_MAX));
    CU_ASSERT_TRUE(comes_to(&f.shortages, 1));
    int left = dup(refused);
    CU_ASSERT_TRUE(left >= 0);
    CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &before), 0);
    int next = caller(&f, LOOPBACK);
    say(next, preface, sizeof preface - 1);
    CU_ASSERT_TRUE(comes_to(&f.passed, 1));
    CU_ASSERT_EQUAL(atomic_load(&f.shortages), 1);
    (void)close(left);
    (void)close(next);
    (void)close(refused);
    (void)close(fd);
    listener_thread_stop(f.listener);
}

static void test_listener__a_certificate_gives_a_name_or_a_reason(void)
{
    char longest[TLS_NAME_BYTES], too_long[TLS_NAME_BYTES + 1];
    (void)snprintf(longest, sizeof longest, "a://%0251d", 0);
    (void)snprintf(too_long, sizeof too_long, "%s0", longest);
    const struct {
        struct cert_spec spec;
        const char *expected;
    } cases[] = {
        {{.common_name = "shop/b\xc3\xb6"}, "shop/b\xc3\xb6"},
        {{.common_name = "a", .uris = {"spiffe://a/b"}}, "spiffe://a/b"},
        {{.common_name = "a", .uris = {longest}}, longest},
        {{.member = 7}, "member:7"},
        {{.common_name = "coord-member-2", .dns = {"coord-member-2.a"}}, "coord-member-2"},
        {{.common_name = "a", .not_after = time(NULL) - 60}, "16: your certificate has expired"},
        {{.common_name = "a", .not_before = time(NULL) + 3600}, "is not yet valid"},
        {{.common_name = "a", .uris = {"a://b", "a://c"}}, "several URIs"},
        {{.common_name = "a", .uris = {too_long}}, "too long"},
        {{.common_name = "a\nb"}, "control characters"},
        {{.common_name = "a:b"}, "without '//'"},
        {{.common_name = "member:1"}, "reserved name"},
        {{.common_name = "a", .uris = {"uid:0"}}, "reserved name"},
        {{.common_name = "known"}, "reserved name"},
        {{.dns = {"a.example"}}, "has no name"},
    };
    struct secure *s = secure_new();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        secure_issue("ca", "user", cases[i].spec);
        CU_ASSERT(strstr(secure_visit(s, "user"), cases[i].expected) != NULL);
    }
    secure_issue("other-ca", "user", (struct cert_spec){.member = 2});
    CU_ASSERT(strstr(secure_visit(s, "user"), "unknown CA") != NULL);
    CU_ASSERT(strstr(secure_visit(s, "nobody"), "no certificate") != NULL);
    secure_revoke("alice/cert.pem", "member-1/crl.pem");
    CU_ASSERT_TRUE(tls_reload(s->tls[0]).loaded);
    CU_ASSERT_STRING_EQUAL(secure_visit(s, "alice"), "status 16: your certificate is revoked");
    CU_ASSERT_STRING_EQUAL(secure_visit(s, NULL), "status 16: this cell wants TLS: set COORD_TLS");
    CU_ASSERT_EQUAL(s->server.opened, 5);
    secure_free(s);
}

static void test_listener__a_link_needs_the_certificate_of_its_member(void)
{
    static const char *const methods[] = {"/coord.v1.Replica/Link", "/coord.v1.Replica/CallBack"};
    static const char *const found[] = {"has that of alice", "has that of member:2", "wants TLS"};
    struct secure *s = secure_new();
    char local[64];
    (void)snprintf(local, sizeof local, "unix-abstract:coord-127.0.0.1-%u", bench_port(1));
    for (int i = 0; i < 6; i++) {
        struct client c;
        if (i / 2 == 2)
            client_open(&c, local);
        else
            secure_client(&c, i / 2 == 0 ? "alice" : "member-2");
        client_header(&c, "coord-member", "3");
        client_start(&c, methods[i % 2], true);
        CU_ASSERT_FALSE(secure_echoes(s, &c));
        CU_ASSERT(i / 2 == 2 || strstr(c.details, "certificate of member 3"));
        CU_ASSERT_PTR_NOT_NULL(strstr(c.details, found[i / 2]));
        client_close(&c);
    }
    secure_free(s);
}

static void test_listener__a_renewal_counts_only_when_it_is_complete(void)
{
    struct secure *s = secure_new();
    struct client standing;
    secure_client(&standing, "alice");
    CU_ASSERT_TRUE(secure_echoes(s, &standing));
    secure_issue("ca", "new", (struct cert_spec){.member = 1, .not_after = time(NULL) + 3600});
    CHECK(truncate("member-1/cert.pem", 200) == 0);
    struct tls_reload r = tls_reload(s->tls[0]);
    CU_ASSERT(strstr(r.why, "cert.pem: incomplete") != NULL);
    CHECK(rename("new/cert.pem", "member-1/cert.pem") == 0);
    r = tls_reload(s->tls[0]);
    CU_ASSERT(strstr(r.why, "key.pem: the key does not match") && tls_days_left(s->tls[0]) > 300);
    CU_ASSERT_STRING_EQUAL(secure_visit(s, "alice"), "alice");
    CHECK(rename("new/key.pem", "member-1/key.pem") == 0);
    CU_ASSERT(tls_reload(s->tls[0]).loaded && tls_days_left(s->tls[0]) == 0);
    CU_ASSERT_STRING_EQUAL(secure_visit(s, "alice"), "alice");
    CU_ASSERT_TRUE(secure_echoes(s, &standing));
    client_close(&standing);
    secure_free(s);
}

static bool admits_alice(void *secure)
{
    return strcmp(secure_visit(secure, "alice"), "alice") == 0;
}

static void test_listener__the_connection_limit_spares_members(void)
{
    struct secure *s = secure_new();
    struct client plain;
    secure_start(s, 1, TLS_ALLOW, (struct port_options){.connections_max = 1});
    secure_client(&plain, NULL);
    CU_ASSERT_TRUE(secure_echoes(s, &plain));
    CU_ASSERT_STRING_EQUAL(s->server.principal, "anonymous");
    CU_ASSERT_EQUAL(port_plain_connections(s->server.port), 1);
    CU_ASSERT(strstr(secure_visit(s, "alice"), "status 8: too many connections") != NULL);
    CU_ASSERT_STRING_EQUAL(secure_visit(s, "member-2"), "member:2");
    client_close(&plain);
    CU_ASSERT_TRUE(bench_until(&s->bench, admits_alice, s));
    CU_ASSERT_EQUAL(port_plain_connections(s->server.port), 0);
    secure_free(s);
}

/* The client's polling also reads the server's sockets, so gRPC sees the end before the server. */
static void test_listener__a_held_call_keeps_its_descriptor_and_principal(void)
{
    struct secure *s = secure_new();
    struct client c;
    secure_client(&c, "alice");
    CU_ASSERT_TRUE(secure_echoes(s, &c));
    secure_revoke("alice/cert.pem", "member-1/crl.pem");
    CU_ASSERT_EQUAL(tls_reload(s->tls[0]).cut, 1);
    while (!c.ended)
        client_pump(&c);
    client_close(&c);
    secure_revoke("member-2/cert.pem", "member-1/crl.pem");
    CU_ASSERT_EQUAL(tls_reload(s->tls[0]).cut, 1); /* the entry is still there */
    while (s->server.closed == 0)
        bench_for_ms(&s->bench, 1);
    CU_ASSERT_STRING_EQUAL(s->server.principal, "alice");
    secure_free(s);
}

static void shake_hands_at_once(const struct secure *s)
{
    const struct fixture f = {.port = bench_port(1)};
    struct tls_socket *sockets[WAVE];
    struct pollfd fds[WAVE];
    for (int i = 0; i < WAVE; i++) {
        fds[i] = (struct pollfd){.fd = caller(&f, LOOPBACK), .events = POLLIN};
        CHECK(fcntl(fds[i].fd, F_SETFL, O_NONBLOCK) == 0);
        sockets[i] = tls_begin(s->tls[0], fds[i].fd, false);
        (void)tls_socket_handshake(sockets[i]);
    }
    for (int i = 0; i < WAVE; i++) {
        while (tls_socket_handshake(sockets[i]) == TLS_STEP_READ)
            CHECK(poll(&fds[i], 1, WAIT_MS_MAX) == 1);
    }
    for (int i = 0; i < WAVE; i++) {
        CU_ASSERT_FALSE(is_hung_up_on(fds[i].fd, WAIT_MS_MAX)); /* gRPC's SETTINGS arrive */
        CU_ASSERT_EQUAL(poll(&fds[i], 1, 0), 1);
        tls_socket_free(sockets[i]);
        (void)close(fds[i].fd);
    }
}

/* No lease can end for handshakes that the network thread takes no part in: it stands still here.
 * test_tls_server.py shows it for a real leader, with all 300 at once. */
static void test_listener__300_handshakes_need_nothing_of_the_network_thread(void)
{
    enum { COUNT = 300 };
    struct secure *s = secure_new();
    for (int done = 0; done < COUNT; done += WAVE)
        shake_hands_at_once(s);
    CU_ASSERT_TRUE(admits_alice(s));
    secure_free(s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_listener__who_speaks_http2_is_passed_on),
        TEST(test_listener__who_speaks_something_else_is_hung_up_on),
        TEST(test_listener__who_says_nothing_is_hung_up_on),
        TEST(test_listener__a_preface_sent_during_a_stall_is_accepted),
        TEST(test_listener__a_crowd_of_silent_ones_keeps_nobody_out),
        TEST(test_listener__the_last_descriptors_are_not_for_clients),
        TEST(test_listener__a_certificate_gives_a_name_or_a_reason),
        TEST(test_listener__a_link_needs_the_certificate_of_its_member),
        TEST(test_listener__a_renewal_counts_only_when_it_is_complete),
        TEST(test_listener__the_connection_limit_spares_members),
        TEST(test_listener__a_held_call_keeps_its_descriptor_and_principal),
        TEST(test_listener__300_handshakes_need_nothing_of_the_network_thread),
    };
    return run_suite("listener", cases, sizeof cases / sizeof cases[0], argc, argv);
}
