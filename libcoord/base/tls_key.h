/* tls_key.h - which keys can sign a TLS 1.3 handshake (RFC 8446, section 4.2.3). OpenSSL also loads
 * others, and then behaves as if it had no certificate. Handshakes with Ed448 fail in the same way.
 */
#ifndef LIBCOORD_BASE_TLS_KEY_H
#define LIBCOORD_BASE_TLS_KEY_H

#include <stdbool.h>
#include <string.h>

#define TLS_KEY_UNSUPPORTED "unsupported key type: use an RSA, P-256, P-384, P-521 or Ed25519 key"

enum { TLS_KEY_GROUP_BYTES = 64 };

/* Takes the results of EVP_PKEY_get0_type_name and EVP_PKEY_get_group_name. */
static inline bool tls_key_is_supported(const char *type, const char *group)
{
    static const char *const names[] = {"RSA",        "RSA-PSS",   "ED25519",
                                        "prime256v1", "secp384r1", "secp521r1"};
    for (size_t i = 0; type != NULL && i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(type, names[i]) == 0 || strcmp(group, names[i]) == 0)
            return true;
    }
    return false;
}

#endif
