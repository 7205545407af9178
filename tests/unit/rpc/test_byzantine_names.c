/* test_byzantine_names.c - whom a certificate names in each kind of cell, and who gets a link. */
#include <openssl/pem.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/rpc/secure.h"

static const struct tls_members paxos, byzantine = {.byzantine = true};

/* The principal, or the error. */
static const char *name_in(const struct tls_members *cell, struct cert_spec spec)
{
    static char name[TLS_NAME_BYTES];
    secure_issue("ca", "somebody", spec);
    FILE *file = fopen("somebody/cert.pem", "re");
    X509 *cert = file == NULL ? NULL : PEM_read_X509(file, NULL, NULL, NULL);
    CHECK(cert != NULL && fclose(file) == 0);
    const char *error = tls_principal_of(cell, cert, name);
    X509_free(cert);
    return error != NULL ? error : name;
}

static void test_names__an_operator_exists_only_in_a_byzantine_cell(void)
{
    struct secure *s = secure_new();
    struct cert_spec alice = {.common_name = "alice", .is_operator = true};
    char uri[TLS_NAME_BYTES] = "x://";
    CU_ASSERT_STRING_EQUAL(name_in(&byzantine, alice), "operator:alice");
    CU_ASSERT_STRING_EQUAL(name_in(&paxos, alice), "alice");
    CU_ASSERT_STRING_EQUAL(name_in(&byzantine, (struct cert_spec){.common_name = "coord-operator"}),
                           "coord-operator");
    CU_ASSERT_PTR_NOT_NULL(
        strstr(name_in(&byzantine, (struct cert_spec){.common_name = "operator:bob"}), "reserved"));
    alice.uris[0] = uri;
    memset(uri + strlen(uri), 'a', 246 - strlen(uri));
    CU_ASSERT_EQUAL(strlen(name_in(&byzantine, alice)), TLS_NAME_BYTES - 1);
    uri[246] = 'a';
    CU_ASSERT_PTR_NOT_NULL(strstr(name_in(&byzantine, alice), "too long"));
    secure_free(s);
}

static void test_names__a_member_of_one_kind_is_none_of_the_other(void)
{
    struct secure *s = secure_new();
    const struct cert_spec marked = {.member = 3, .byzantine = true};
    CU_ASSERT_STRING_EQUAL(name_in(&byzantine, marked), "member:3");
    CU_ASSERT_PTR_NOT_NULL(strstr(name_in(&paxos, marked), "not to a member of this cell"));
    CU_ASSERT_STRING_EQUAL(name_in(&byzantine, (struct cert_spec){.member = 3}), "coord-member-3");
    secure_free(s);
}

static void start_byzantine(struct secure *s, uint32_t id, const char *folder)
{
    char why[TLS_WHY_BYTES];
    secure_issue("ca", folder, (struct cert_spec){.member = id, .byzantine = true});
    secure_start(s, id, TLS_OFF,
                 (struct port_options){.tls = tls_new(folder, &byzantine, id, true, why)});
}

static bool is_refused(void *secure)
{
    return strstr(((struct secure *)secure)->peer.noted, "only the members 1 to 5") != NULL;
}

static bool is_linked(void *secure)
{
    return server_link(&((struct secure *)secure)->server, 2) == REPLICA_LINK_UP;
}

static void pin(struct server *at, uint32_t id, const char *cert_file)
{
    char why[CERT_WHY_BYTES];
    uint8_t key[CERT_KEY_BYTES];
    CHECK(cert_read_key(cert_file, key, why));
    rpc_pin_key(at->rpc, id, key);
}

static void test_names__a_byzantine_cell_has_no_guests(void)
{
    struct secure *s = secure_new();
    struct cell_config without = bench_members();
    without.members[1] = (struct cell_member){0};
    start_byzantine(s, 1, "first");
    rpc_set_members(s->server.rpc, &without);
    start_byzantine(s, 2, "second");
    pin(&s->peer, 1, "first/cert.pem");
    pin(&s->server, 2, "second/cert.pem");
    CU_ASSERT_TRUE(bench_until(&s->bench, is_refused, s));
    CU_ASSERT_FALSE(is_linked(s));
    secure_free(s);
}

static bool is_judged(void *secure)
{
    const struct secure *s = secure;
    return is_linked(secure) || strstr(s->server.noted, "wrong key") != NULL ||
           strstr(s->peer.noted, "wrong key") != NULL;
}

/* One member dials and the other accepts. Each in turn has pinned the other's successor. */
static void test_names__a_link_needs_the_members_present_key(void)
{
    for (uint32_t old = 1; old <= 2; old++) {
        struct secure *s = secure_new();
        secure_issue("ca", "successor", (struct cert_spec){.member = old, .byzantine = true});
        start_byzantine(s, 1, "first");
        start_byzantine(s, 2, "second");
        pin(&s->peer, 1, old == 1 ? "successor/cert.pem" : "first/cert.pem");
        pin(&s->server, 2, old == 2 ? "successor/cert.pem" : "second/cert.pem");
        CU_ASSERT_TRUE(bench_until(&s->bench, is_judged, s));
        CU_ASSERT_FALSE(is_linked(s));
        pin(&s->peer, 1, "first/cert.pem");
        pin(&s->server, 2, "second/cert.pem");
        CU_ASSERT_TRUE(bench_until(&s->bench, is_linked, s));
        secure_free(s);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_names__an_operator_exists_only_in_a_byzantine_cell),
        TEST(test_names__a_member_of_one_kind_is_none_of_the_other),
        TEST(test_names__a_byzantine_cell_has_no_guests),
        TEST(test_names__a_link_needs_the_members_present_key),
    };
    return run_suite("byzantine_names", cases, sizeof cases / sizeof cases[0], argc, argv);
}
