/* tls_list.c - see tls_list.h. Sections are those of RFC 5280. */
#include "coordd/net/tls_list.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "coordd/net/tls_report.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/check.h"

/* The parts of a rank. A list's number has at most 20 bytes (5.2.3). */
enum { NUMBER_BYTES = 20, AT_DATE = NUMBER_BYTES, AT_ENTRIES = AT_DATE + 8, AT_DIGEST = 32 };

static void put_big_endian(uint8_t *to, int bytes, uint64_t number)
{
    for (; bytes-- > 0; number >>= 8)
        to[bytes] = (uint8_t)number;
}

static void set_rank(struct tls_list *list)
{
    ASN1_INTEGER *number = X509_CRL_get_ext_d2i(list->crl, NID_crl_number, NULL, NULL);
    int64_t date = tls_seconds(X509_CRL_get0_lastUpdate(list->crl));
    size_t length = number == NULL ? 0 : (size_t)ASN1_STRING_length(number);
    if (length > 0 && length <= NUMBER_BYTES)
        memcpy(list->rank + NUMBER_BYTES - length, ASN1_STRING_get0_data(number), length);
    ASN1_INTEGER_free(number);
    put_big_endian(list->rank + AT_DATE, AT_ENTRIES - AT_DATE, date < 0 ? 0 : (uint64_t)date);
    put_big_endian(list->rank + AT_ENTRIES, AT_DIGEST - AT_ENTRIES, tls_list_entries(list));
    memcpy(list->rank + AT_DIGEST, list->digest, TLS_RANK_BYTES - AT_DIGEST);
}

void tls_list_init(struct tls_list *list, X509_CRL *crl)
{
    ASN1_INTEGER *any = ASN1_INTEGER_new();
    *list = (struct tls_list){.crl = crl};
    CHECK(any != NULL && X509_CRL_digest(crl, EVP_sha256(), list->digest, NULL));
    /* The first lookup sorts the entries. It is done now, before another thread can iterate over
     * them. */
    (void)X509_CRL_get0_by_serial(crl, NULL, any);
    ASN1_INTEGER_free(any);
    set_rank(list);
}

void tls_list_release(struct tls_list *list)
{
    X509_CRL_free(list->crl);
    X509_free(list->signer);
}

bool tls_list_is_signed_by(const struct tls_list *list, const X509 *ca)
{
    bool signs = X509_NAME_cmp(X509_CRL_get_issuer(list->crl), X509_get_subject_name(ca)) == 0 &&
                 X509_get0_pubkey(ca) != NULL &&
                 X509_CRL_verify(list->crl, X509_get0_pubkey(ca)) == 1;
    ERR_clear_error();
    return signs;
}

static void put_string(struct buffer *to, const ASN1_STRING *s)
{
    buffer_put_slice(to, slice_of(ASN1_STRING_get0_data(s), (size_t)ASN1_STRING_length(s)));
}

/* The series includes the scope, because a CA may divide its certificates among several lists
 * (5.2.5), and issue deltas (5.2.4). */
void tls_list_set_signer(struct tls_list *list, X509 *ca)
{
    struct buffer facts = BUFFER_INIT;
    int scope = X509_CRL_get_ext_by_NID(list->crl, NID_issuing_distribution_point, -1);
    CHECK(X509_up_ref(ca));
    X509_free(list->signer);
    list->signer = ca;
    put_string(&facts, X509_get0_pubkey_bitstr(ca));
    CHECK(X509_NAME_digest(X509_CRL_get_issuer(list->crl), EVP_sha256(),
                           buffer_extend(&facts, TLS_SERIES_BYTES), NULL));
    buffer_put_u8(&facts, X509_CRL_get_ext_by_NID(list->crl, NID_delta_crl, -1) >= 0);
    if (scope >= 0)
        put_string(&facts, X509_EXTENSION_get_data(X509_CRL_get_ext(list->crl, scope)));
    CHECK(EVP_Digest(facts.data, facts.length, list->series, NULL, EVP_sha256(), NULL));
    buffer_release(&facts);
}

uint32_t tls_list_entries(const struct tls_list *list)
{
    int count = sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list->crl));
    return count < 0 ? 0 : (uint32_t)count;
}

bool tls_list_revokes(const struct tls_list *list, X509 *cert, const X509 *issuer)
{
    if (X509_CRL_get0_by_cert(list->crl, NULL, cert) != 1)
        return false;
    if (issuer == NULL)
        return true;
    if (list->signer == NULL)
        return tls_list_is_signed_by(list, issuer);
    /* A signer that issues no certificates signs lists for the CA of its name (5.1.1.3). */
    return X509_check_ca(list->signer) == 0 ||
           EVP_PKEY_eq(X509_get0_pubkey(list->signer), X509_get0_pubkey(issuer)) == 1;
}

bool tls_list_outranks(const struct tls_list *a, const struct tls_list *b)
{
    return a->signer != NULL && memcmp(a->series, b->series, sizeof a->series) == 0 &&
           memcmp(a->rank, b->rank, sizeof a->rank) > 0;
}

bool tls_list_covers(const struct tls_list *a, const struct tls_list *b)
{
    const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(b->crl);
    for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
        const X509_REVOKED *entry = sk_X509_REVOKED_value(entries, i);
        if (X509_CRL_get0_by_serial(a->crl, NULL, X509_REVOKED_get0_serialNumber(entry)) == 0)
            return false;
    }
    return true;
}

bool tls_list_succeeds(const struct tls_list *a, const struct tls_list *b)
{
    static const uint8_t no_number[NUMBER_BYTES];
    int by_date = memcmp(a->rank + AT_DATE, b->rank + AT_DATE, AT_ENTRIES - AT_DATE);
    if (memcmp(a->rank, no_number, NUMBER_BYTES) == 0)
        return by_date > 0;
    return memcmp(a->rank, b->rank, NUMBER_BYTES) > 0 && by_date >= 0;
}
