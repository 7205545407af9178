/* tls_files.h - reads and checks the files of tls_dir. On failure `why` (TLS_WHY_BYTES) gives the
 * cause, and never quotes a file's content. */
#ifndef COORD_DAEMON_TLS_FILES_H
#define COORD_DAEMON_TLS_FILES_H

#include <openssl/ssl.h>

#include "coordd/daemon/tls_names.h"

/* A larger file is refused, and so is a crl.pem with more lists. */
enum { TLS_FILE_BYTES_MAX = 16 * 1024 * 1024, TLS_FILE_LISTS_MAX = 256 };

/* Returns a number that changes when ca.pem, cert.pem, key.pem or crl.pem is written, replaced or
 * removed, or gets another mode. */
uint64_t tls_files_version(const char *dir);
uint64_t tls_file_version(uint64_t seed, const char *path);

/* Opens a regular file of a permitted size, or returns NULL. The caller frees the result. */
BIO *tls_file_open(const char *path, char *why);

/* Adds ca.pem, cert.pem and key.pem to a new context. Does not verify the certificate. */
bool tls_files_read(SSL_CTX *context, const char *dir, char *why);
/* Creates a context from ca.pem, cert.pem and key.pem, or returns NULL. A handshake goes on even if
 * the peer's chain fails verification, so that the peer can be told why it is refused. The caller
 * must therefore call tls_check_peer after each handshake. */
SSL_CTX *tls_files_context(const char *dir, const struct tls_members *members, uint32_t self,
                           char *why);
/* Returns the certificate of `context` and its CAs up to a trusted one, or NULL if it is no longer
 * valid. The caller frees the stack and its references. */
STACK_OF(X509) * tls_files_chain(SSL_CTX *context);
/* Returns the CAs in ca.pem and in cert.pem. The caller frees the stack and its references. */
STACK_OF(X509) * tls_files_cas(SSL_CTX *context);
/* Returns the lists in crl.pem, an empty stack if the file is absent, or NULL on failure.
 * Does not verify them. */
STACK_OF(X509_CRL) * tls_files_revocations(const char *dir, char *why);

/* Describes an X509_V_ERR code in words, such as "has expired". */
const char *tls_error_text(long error);

#endif
