/* tls_files.h - reads and checks the files of tls_dir. On failure `why` (TLS_WHY_BYTES) names the
 * file and the cause, and never quotes its content. */
#ifndef COORD_RPC_TLS_FILES_H
#define COORD_RPC_TLS_FILES_H

#include <openssl/ssl.h>

#include "coordd/rpc/tls_names.h"

enum { TLS_FILE_BYTES_MAX = 16 * 1024 * 1024 }; /* a larger file is refused */

/* Changes when a file is written, replaced or removed, or gets another mode. */
uint64_t tls_files_version(const char *dir);

/* From ca.pem, cert.pem and key.pem; NULL on failure. Its handshakes succeed whatever the peer's
 * certificate is, so that the peer can be told why it is refused: tls_check_peer must follow. */
SSL_CTX *tls_files_context(const char *dir, const struct tls_members *members, uint32_t self,
                           char *why);
/* The lists in crl.pem, or none if it is absent; NULL on failure. The CAs of `context` must have
 * signed them. Their dates are ignored: an outdated list must not lock everybody out. */
STACK_OF(X509_CRL) * tls_files_revocations(const char *dir, SSL_CTX *context, char *why);
/* Whether one CA of `context` has signed both lists. A new CA may have its predecessor's name. */
bool tls_files_one_signer(SSL_CTX *context, X509_CRL *a, X509_CRL *b);

/* An X509_V_ERR as a flaw, such as "has expired". */
const char *tls_flaw(long error);

#endif
