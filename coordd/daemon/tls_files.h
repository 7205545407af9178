/* tls_files.h - reads and checks the files of tls_dir. On failure `why` (TLS_WHY_BYTES) names the
 * file and the cause, and never quotes its content. */
#ifndef COORD_DAEMON_TLS_FILES_H
#define COORD_DAEMON_TLS_FILES_H

#include <openssl/ssl.h>

#include "coordd/daemon/tls_names.h"

/* A larger file is refused, and so is a crl.pem with more lists. */
enum { TLS_FILE_BYTES_MAX = 16 * 1024 * 1024, TLS_FILE_LISTS_MAX = 256 };

/* Changes when a file is written, replaced or removed, or gets another mode. */
uint64_t tls_files_version(const char *dir);
uint64_t tls_file_version(uint64_t seed, const char *path);

/* Opens a regular file of a permitted size, or returns NULL. The caller frees the result. */
BIO *tls_file_open(const char *path, char *why);

/* Adds ca.pem, cert.pem and key.pem to a new context. Does not verify the certificate. */
bool tls_files_read(SSL_CTX *context, const char *dir, char *why);
/* From ca.pem, cert.pem and key.pem; NULL on failure. Its handshakes succeed whatever the peer's
 * certificate is, so that the peer can be told why it is refused: tls_check_peer must follow. */
SSL_CTX *tls_files_context(const char *dir, const struct tls_members *members, uint32_t self,
                           char *why);
/* The certificate of `context` and its CAs up to a trusted one; NULL if it is no longer valid. The
 * caller frees this stack and the next with their references. */
STACK_OF(X509) * tls_files_chain(SSL_CTX *context);
/* The CAs in ca.pem and in cert.pem. */
STACK_OF(X509) * tls_files_cas(SSL_CTX *context);
/* The lists in crl.pem, or none if it is absent; NULL on failure. tls_lists.h verifies them. */
STACK_OF(X509_CRL) * tls_files_revocations(const char *dir, char *why);

/* An X509_V_ERR as an error, such as "has expired". */
const char *tls_error_text(long error);

#endif
