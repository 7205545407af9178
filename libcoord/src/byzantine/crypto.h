/* crypto.h - SHA-256, AES-256-CTR and ECDSA on P-256, to check what a Byzantine cell's member says.
 *
 * Only for a client with TLS, which has loaded OpenSSL. */
#ifndef LIBCOORD_CRYPTO_H
#define LIBCOORD_CRYPTO_H

#include "libcoord/base/lthash.h"

/* These enclose a use of the functions, like libssl_enter and libssl_leave. False: the process is
 * exiting, and crypto_end must not follow. */
bool crypto_begin(struct lthash_crypto *ret);
void crypto_end(struct lthash_crypto *c);

/* Both are DER: a SubjectPublicKeyInfo, and a signature of the text's SHA-256. */
bool crypto_verify(struct slice key, struct slice text, struct slice signature);

#endif
