/* tls_list.h - one revocation list, and how it relates to certificates and to other lists. */
#ifndef COORD_NET_TLS_LIST_H
#define COORD_NET_TLS_LIST_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>

enum { TLS_SERIES_BYTES = 32, TLS_RANK_BYTES = 40 };

struct tls_list {
    X509_CRL *crl; /* owned */
    X509 *signer;  /* owned reference; NULL: unknown so far */
    uint8_t digest[TLS_SERIES_BYTES];
    uint8_t series[TLS_SERIES_BYTES]; /* of the signer's key, the issuer and the scope; or 0 */
    uint8_t rank[TLS_RANK_BYTES];     /* number, date, entries and digest, big-endian */
};

/* Takes `crl` over. */
void tls_list_init(struct tls_list *list, X509_CRL *crl);
void tls_list_release(struct tls_list *list);

bool tls_list_is_signed_by(const struct tls_list *list, const X509 *ca);
/* `ca` has signed it. */
void tls_list_set_signer(struct tls_list *list, X509 *ca);

uint32_t tls_list_entries(const struct tls_list *list);
/* `issuer` has signed `cert`. If it is NULL, the issuer's name and the serial number decide. */
bool tls_list_revokes(const struct tls_list *list, X509 *cert, const X509 *issuer);

/* Whether both are of one series, and `a` has the higher rank. */
bool tls_list_outranks(const struct tls_list *a, const struct tls_list *b);
/* For `a` that outranks `b`: whether it has all entries of `b`, and whether it was clearly issued
 * later. If neither holds, the CA has two histories. */
bool tls_list_covers(const struct tls_list *a, const struct tls_list *b);
bool tls_list_succeeds(const struct tls_list *a, const struct tls_list *b);

#endif
