/* crypto.h - SHA-256, AES-256-CTR and ECDSA on P-256, to check what a Byzantine cell's member says.
 *
 * Only for a client with TLS, which has loaded OpenSSL. */
#ifndef LIBCOORD_CRYPTO_H
#define LIBCOORD_CRYPTO_H

#include "libcoord/base/lthash.h"

/* crypto_begin and crypto_end enclose each use of these functions, like libssl_enter and
 * libssl_leave. crypto_begin returns false if the process is exiting; crypto_end must not follow
 * then. */
bool crypto_begin(struct lthash_crypto *ret);
void crypto_end(struct lthash_crypto *c);

/* Verifies a signature of the text's SHA-256. The key is a SubjectPublicKeyInfo, and both are in
 * DER. */
bool crypto_verify(struct slice key, struct slice text, struct slice signature);

#endif
