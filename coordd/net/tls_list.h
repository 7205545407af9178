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
    /* A digest of the signer's key, the issuer and the scope; or 0. */
    uint8_t series[TLS_SERIES_BYTES];
    /* The list's number, date and count of entries, big-endian, and the start of `digest`. */
    uint8_t rank[TLS_RANK_BYTES];
};

/* Initializes the list, and takes `crl` over. */
void tls_list_init(struct tls_list *list, X509_CRL *crl);
void tls_list_release(struct tls_list *list);

bool tls_list_is_signed_by(const struct tls_list *list, const X509 *ca);
/* Records `ca` as the list's signer, and computes its series. `ca` must have signed the list. */
void tls_list_set_signer(struct tls_list *list, X509 *ca);

uint32_t tls_list_entries(const struct tls_list *list);
/* Returns whether the list revokes `cert`, which `issuer` has signed. If `issuer` is NULL, the
 * issuer's name and the serial number decide. */
bool tls_list_revokes(const struct tls_list *list, X509 *cert, const X509 *issuer);

/* Whether both are of one series, and `a` has the higher rank. */
bool tls_list_outranks(const struct tls_list *a, const struct tls_list *b);
/* In both functions, `a` must outrank `b`. tls_list_covers returns whether `a` has all entries of
 * `b`, and tls_list_succeeds whether `a` was clearly issued later. If neither holds, the CA has two
 * histories. */
bool tls_list_covers(const struct tls_list *a, const struct tls_list *b);
bool tls_list_succeeds(const struct tls_list *a, const struct tls_list *b);

#endif
