/* test_tls_chain.c - the certificates of a forwarded client, as the leader decodes them. */
#include <openssl/evp.h>

#include "coordd/net/tls_chain.h"
#include "tests/support/runner.h"

static void put_certificate(struct buffer *to, long serial)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *cert = X509_new();
    CU_ASSERT(ASN1_INTEGER_set(X509_get_serialNumber(cert), serial) && X509_set_pubkey(cert, key) &&
              X509_gmtime_adj(X509_getm_notBefore(cert), 0) != NULL &&
              X509_gmtime_adj(X509_getm_notAfter(cert), 1) != NULL && X509_sign(cert, key, NULL));
    unsigned char *at = buffer_extend(to, (size_t)i2d_X509(cert, NULL));
    CU_ASSERT(i2d_X509(cert, &at) > 0);
    X509_free(cert);
    EVP_PKEY_free(key);
}

static long serial_at(const STACK_OF(X509) * chain, int place)
{
    return ASN1_INTEGER_get(X509_get0_serialNumber(sk_X509_value(chain, place)));
}

/* Decoding a key is what takes the time. */
static void test_tls_chain__no_key_is_decoded_for_a_further_client_of_a_ca(void)
{
    static struct tls_parsed parsed;
    struct buffer ca = BUFFER_INIT;
    STACK_OF(X509) * chains[2];
    put_certificate(&ca, 7);
    for (int i = 0; i < 2; i++) {
        struct buffer packed = BUFFER_INIT;
        put_certificate(&packed, i);
        buffer_put(&packed, ca.data, ca.length);
        chains[i] = tls_chain_unpack(&parsed, buffer_slice(&packed));
        CU_ASSERT_EQUAL_FATAL(sk_X509_num(chains[i]), 2);
        CU_ASSERT(serial_at(chains[i], 0) == i && serial_at(chains[i], 1) == 7);
        CU_ASSERT_PTR_NULL(X509_get0_pubkey(sk_X509_value(chains[i], 0)));
        CU_ASSERT_PTR_NOT_NULL(X509_get0_pubkey(sk_X509_value(chains[i], 1)));
        CU_ASSERT_PTR_NULL(tls_chain_unpack(&parsed, slice_of(packed.data, packed.length - 1)));
        CU_ASSERT_PTR_NULL(tls_chain_unpack(&parsed, slice_of(packed.data, 20)));
        buffer_release(&packed);
    }
    CU_ASSERT_PTR_EQUAL(sk_X509_value(chains[0], 1), sk_X509_value(chains[1], 1));
    for (int i = 0; i < 2; i++)
        sk_X509_pop_free(chains[i], X509_free);
    buffer_release(&ca);
    tls_parsed_release(&parsed);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_tls_chain__no_key_is_decoded_for_a_further_client_of_a_ca),
    };
    return run_suite("tls chain", cases, sizeof cases / sizeof cases[0], argc, argv);
}
