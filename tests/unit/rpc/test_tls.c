/* The TLS files of a member, its links, and the record layer under gRPC. */
#define _GNU_SOURCE
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "coordd/net/tls_socket.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/secure.h"

static const struct port_options defaults;

/* "" if the folder is usable. */
static const char *error_of(const char *folder, const char *names, uint32_t id)
{
    static char why[TLS_WHY_BYTES];
    struct tls_members members;
    why[0] = '\0';
    if (tls_members_parse(names, &members, why))
        tls_free(tls_new(folder, &members, id, true, why));
    return why;
}

static void test_tls__unusable_files_are_named(void)
{
    struct secure *s = secure_new();
    CU_ASSERT(strstr(error_of("none", "", 1), "none/ca.pem: No such file") != NULL);
    CU_ASSERT(strstr(error_of("member-2", "", 3), "lacks the DNS name coord-member-3") != NULL);
    secure_issue("ca", "m", (struct cert_spec){.member = 1, .not_after = time(NULL) - 60});
    CU_ASSERT(strstr(error_of("m", "", 1), "cert.pem: the certificate has expired") != NULL);
    secure_issue("ca", "m", (struct cert_spec){.common_name = "m", .dns = {"coord-member-1"}});
    CU_ASSERT(strstr(error_of("m", "", 1), "serverAuth") != NULL);
    secure_issue("ca", "m", (struct cert_spec){.member = 1});
    secure_revoke("m/cert.pem", "m/crl.pem");
    CU_ASSERT(strstr(error_of("m", "", 1), "revoked") != NULL);
    secure_issue("other-ca", "m", (struct cert_spec){.member = 1});
    CU_ASSERT_STRING_EQUAL(error_of("m", "", 1), ""); /* the list may be an intermediate CA's */
    CHECK(chmod("m/key.pem", 0604) == 0);
    CU_ASSERT(strstr(error_of("m", "", 1), "chmod 600") != NULL);
    CHECK(unlink("m/key.pem") == 0 && mkfifo("m/key.pem", 0600) == 0);
    CU_ASSERT(strstr(error_of("m", "", 1), "not a regular file") != NULL);
    secure_free(s);
}

static void test_tls__own_names_replace_the_default_ones(void)
{
    static const char *const wrong[] = {"a",     "0=a",      "1=",     "1=a:7400",
                                        "1=*.a", "1=a,,2=b", "1=a,1=b"};
    struct secure *s = secure_new();
    secure_issue("ca", "m",
                 (struct cert_spec){.common_name = "c.example",
                                    .dns = {"*.example", "a.example"},
                                    .server = true});
    CU_ASSERT_STRING_EQUAL(error_of("m", "1=a.example, 6 = A.example,", 6), "");
    CU_ASSERT(strstr(error_of("m", "1=c.example", 1), "lacks the DNS name c.example") != NULL);
    CU_ASSERT(strstr(error_of("member-2", "1=a.example", 2), "does not list") != NULL);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT(strstr(error_of("m", wrong[i], 1), "tls_members: ") != NULL);
    secure_free(s);
}

static void test_tls__a_revocation_holds_whatever_happens_to_the_files(void)
{
    struct secure *s = secure_new();
    struct client alice, other;
    secure_issue("other-ca", "bob", (struct cert_spec){.common_name = "bob"});
    secure_append("other-ca/cert.pem", "member-1/ca.pem"); /* a second CA, which has no list */
    CU_ASSERT_TRUE(tls_reload(s->tls[0]).loaded);
    secure_client(&alice, "alice");
    secure_client(&other, "bob");
    CU_ASSERT_TRUE(secure_echoes(s, &alice) && secure_echoes(s, &other));
    CHECK(truncate("member-1/key.pem", 40) == 0);
    secure_revoke("alice/cert.pem", "member-1/crl.pem");
    CU_ASSERT_EQUAL(tls_reload(s->tls[0]).cut, 1);
    CU_ASSERT_FALSE(secure_echoes(s, &alice));
    CU_ASSERT_TRUE(secure_echoes(s, &other));
    CHECK(truncate("member-1/crl.pem", 0) == 0);
    struct tls_reload empty = tls_reload(s->tls[0]);
    CU_ASSERT(strstr(empty.why, "crl.pem: incomplete") != NULL);
    CHECK(unlink("member-1/crl.pem") == 0);
    (void)tls_reload(s->tls[0]);
    CU_ASSERT(strstr(secure_visit(s, "alice"), "revoked") != NULL);
    CU_ASSERT_STRING_EQUAL(secure_visit(s, "bob"), "bob");
    client_close(&alice);
    client_close(&other);
    secure_free(s);
}

static bool is_linked(void *secure)
{
    const struct secure *s = secure;
    return server_link(&s->server, 2) == REPLICA_LINK_UP &&
           server_link(&s->peer, 1) == REPLICA_LINK_UP;
}

static bool is_rejected(void *secure)
{
    const struct secure *s = secure;
    return s->peer.notes > 0 && s->peer.note == RPC_NOTE_LINK_REJECTED;
}

static bool finds_nobody(void *server)
{
    return server_link(server, 1) == REPLICA_LINK_REFUSED;
}

static void test_tls__neighbouring_modes_link_and_prefer_tls(void)
{
    struct secure *s = secure_new();
    for (enum tls_mode one = TLS_OFF; one <= TLS_REQUIRE; one++) {
        for (enum tls_mode two = TLS_OFF; two <= TLS_REQUIRE; two++) {
            server_close(&s->peer);
            secure_start(s, 1, one, defaults);
            secure_start(s, 2, two, defaults);
            if (abs((int)one - (int)two) == 2) {
                CU_ASSERT_TRUE(bench_until(&s->bench, is_rejected, s));
                CU_ASSERT(strstr(s->peer.noted, "TLS") != NULL && !is_linked(s));
                continue;
            }
            CU_ASSERT_TRUE(bench_until(&s->bench, is_linked, s));
            CU_ASSERT_EQUAL(port_plain_connections(s->server.port) > 0,
                            one == TLS_OFF || two == TLS_OFF);
        }
    }
    server_close(&s->server);
    CU_ASSERT_TRUE(bench_until(&s->bench, finds_nobody, &s->peer));
    secure_free(s);
}

static void test_tls__the_dialler_checks_the_member_and_its_revocation(void)
{
    struct secure *s = secure_new();
    secure_start(s, 2, TLS_REQUIRE, defaults);
    CU_ASSERT_TRUE(bench_until(&s->bench, is_linked, s));
    secure_revoke("member-1/cert.pem", "member-2/crl.pem");
    CU_ASSERT(tls_reload(s->tls[1]).cut > 0);
    CU_ASSERT_TRUE(bench_until(&s->bench, is_rejected, s));
    CU_ASSERT_STRING_EQUAL(s->peer.noted, "the peer's certificate is revoked");

    char why[TLS_WHY_BYTES];
    struct tls *wrong = tls_new("member-2", &(struct tls_members){.count = 0}, 2, true, why);
    secure_start(s, 1, TLS_OFF, (struct port_options){.tls = wrong});
    secure_start(s, 2, TLS_REQUIRE, defaults);
    CU_ASSERT_TRUE(bench_until(&s->bench, is_rejected, s));
    CU_ASSERT(strstr(s->peer.noted, "has the certificate of member:2") != NULL);
    secure_free(s);
}

static void test_tls__allow_keeps_the_link_of_a_refused_certificate(void)
{
    struct secure *s = secure_new();
    secure_revoke("member-2/cert.pem", "member-1/crl.pem");
    secure_start(s, 1, TLS_ALLOW, defaults);
    secure_start(s, 2, TLS_ALLOW, defaults);
    CU_ASSERT_TRUE(bench_until(&s->bench, is_linked, s));
    CU_ASSERT_STRING_EQUAL(s->peer.noted, "your certificate is revoked");
    secure_free(s);
}

struct pair {
    int fds[2];
    struct tls_socket *client, *server;
};

static struct pair pair_open(struct secure *s, size_t padding_bytes)
{
    struct pair p;
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, p.fds) == 0);
    p.client = tls_begin(s->tls[0], p.fds[0], false);
    p.server = tls_begin(s->tls[0], p.fds[1], true);
    /* OpenSSL 3.5 ignores this after the handshake. */
    CHECK(SSL_set_block_padding((SSL *)(uintptr_t)tls_socket_ssl(p.client), padding_bytes));
    do
        CHECK(tls_socket_handshake(p.client) != TLS_STEP_FAILED);
    while (tls_socket_handshake(p.server) != TLS_STEP_DONE);
    return p;
}

static void pair_close(struct pair *p)
{
    tls_socket_free(p->client);
    tls_socket_free(p->server);
    CHECK(close(p->fds[0]) == 0 && close(p->fds[1]) == 0);
}

/* Sends single bytes, each in its own record. Returns how many arrive. */
static int pair_send_costly(struct pair *p, int count, bool new_keys)
{
    SSL *ssl = (SSL *)(uintptr_t)tls_socket_ssl(p->client);
    char byte = 'x';
    struct msghdr message = {.msg_iov = &(struct iovec){&byte, 1}, .msg_iovlen = 1};
    for (int i = 0; i < count; i++) {
        CHECK(!new_keys || SSL_key_update(ssl, SSL_KEY_UPDATE_NOT_REQUESTED));
        CHECK(tls_socket_send(p->client, &message) == 1);
        if (tls_socket_receive(p->server, &message) != 1) {
            CU_ASSERT(errno != EAGAIN);
            return i;
        }
    }
    return count;
}

static void test_tls__key_updates_and_a_rejected_peers_padding_are_bounded(void)
{
    enum { KEYS = 10000, RECORDS = 2 * TLS_OVERHEAD_BYTES_MAX / TLS_RECORD_BYTES_MAX };
    struct secure *s = secure_new();
    struct pair keys = pair_open(s, 0), padding = pair_open(s, TLS_RECORD_BYTES_MAX);
    int arrived = pair_send_costly(&keys, KEYS, true);
    CU_ASSERT(arrived >= TLS_KEY_UPDATES_PER_SECOND && arrived < KEYS);
    CU_ASSERT_EQUAL(pair_send_costly(&padding, RECORDS, false), RECORDS);
    tls_socket_distrust(padding.server);
    CU_ASSERT(pair_send_costly(&padding, RECORDS, false) < RECORDS);
    pair_close(&keys);
    pair_close(&padding);
    secure_free(s);
}

static void test_tls__bytes_survive_full_buffers_and_small_reads(void)
{
    enum { BYTES = 1 << 20, PIECE_BYTES = 7001 };
    static uint8_t sent[BYTES], received[BYTES + PIECE_BYTES];
    struct secure *s = secure_new();
    struct pair p = pair_open(s, 0);
    int small = 3000, blocked = 0;
    CHECK(setsockopt(p.fds[0], SOL_SOCKET, SO_SNDBUF, &small, sizeof small) == 0);
    for (size_t i = 0; i < BYTES; i++)
        sent[i] = (uint8_t)(i % 251);
    for (size_t out = 0, in = 0, round = 0; in < BYTES && round < BYTES; round++) {
        size_t half = (BYTES - out) / 2;
        struct iovec from[] = {
            {sent + out, half}, {NULL, 0}, {sent + out + half, BYTES - out - half}};
        struct iovec to[] = {{received + in, 1}, {received + in + 1, PIECE_BYTES}};
        ssize_t count =
            tls_socket_send(p.client, &(struct msghdr){.msg_iov = from, .msg_iovlen = 3});
        blocked += count < 0;
        out += count > 0 ? (size_t)count : 0;
        count = tls_socket_receive(p.server, &(struct msghdr){.msg_iov = to, .msg_iovlen = 2});
        in += count > 0 ? (size_t)count : 0;
    }
    CU_ASSERT(blocked > 0 && memcmp(sent, received, BYTES) == 0);
    pair_close(&p);
    secure_free(s);
}

/* Newer versions of gRPC read sockets in a pool of threads, which run other users of OpenSSL too.
 */
static void test_tls__an_error_that_other_code_left_in_the_thread_ends_no_connection(void)
{
    static char bytes[1 << 20];
    struct secure *s = secure_new();
    struct pair p = pair_open(s, 0);
    struct msghdr message = {.msg_iov = &(struct iovec){bytes, sizeof bytes}, .msg_iovlen = 1};
    ERR_raise(ERR_LIB_PEM, PEM_R_NO_START_LINE);
    CU_ASSERT(tls_socket_receive(p.server, &message) < 0 && errno == EAGAIN);
    while (tls_socket_send(p.client, &message) > 0)
        continue;
    ERR_raise(ERR_LIB_PEM, PEM_R_NO_START_LINE);
    CU_ASSERT(tls_socket_send(p.client, &message) < 0 && errno == EAGAIN);
    CU_ASSERT(tls_socket_receive(p.server, &message) > 0);
    pair_close(&p);
    secure_free(s);
}

static bool has_message(void *client)
{
    return ((struct client *)client)->messages > 0;
}

static void test_tls__the_largest_message_is_echoed(void)
{
    static uint8_t bytes[RPC_CLIENT_MESSAGE_BYTES_MAX];
    struct secure *s = secure_new();
    struct client c;
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i % 241);
    secure_client(&c, "alice");
    CU_ASSERT_TRUE(secure_echoes(s, &c));
    c.messages = 0;
    buffer_clear(&c.received);
    s->bench.clients[s->bench.clients_count++] = &c;
    CU_ASSERT_TRUE(client_send(&c, bytes, sizeof bytes) && bench_until(&s->bench, has_message, &c));
    CU_ASSERT_TRUE(slice_equal(buffer_slice(&c.received), slice_of(bytes, sizeof bytes)));
    client_close(&c);
    secure_free(s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_tls__unusable_files_are_named),
        TEST(test_tls__own_names_replace_the_default_ones),
        TEST(test_tls__a_revocation_holds_whatever_happens_to_the_files),
        TEST(test_tls__neighbouring_modes_link_and_prefer_tls),
        TEST(test_tls__the_dialler_checks_the_member_and_its_revocation),
        TEST(test_tls__allow_keeps_the_link_of_a_refused_certificate),
        TEST(test_tls__key_updates_and_a_rejected_peers_padding_are_bounded),
        TEST(test_tls__bytes_survive_full_buffers_and_small_reads),
        TEST(test_tls__an_error_that_other_code_left_in_the_thread_ends_no_connection),
        TEST(test_tls__the_largest_message_is_echoed),
    };
    return run_suite("tls", cases, sizeof cases / sizeof cases[0], argc, argv);
}
