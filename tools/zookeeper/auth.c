/* auth.c - see auth.h. */
#include "tools/zookeeper/auth.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#include "libcoord/base/utf8.h"
#include "tools/zookeeper/jute.h"

/* The user's name ends at the first colon. The hash covers the name as well. */
static bool make_digest(struct slice secret, char *ret)
{
    uint8_t hash[SHA_DIGEST_LENGTH];
    if (secret.data == NULL)
        return false;
    const uint8_t *colon = memchr(secret.data, ':', secret.length);
    size_t length = colon != NULL ? (size_t)(colon - secret.data) : secret.length;
    if (length > AUTH_USER_BYTES_MAX || !utf8_is_text(secret.data, length) ||
        SHA1(secret.data, secret.length, hash) == NULL)
        return false;
    memcpy(ret, secret.data, length);
    ret[length] = ':';
    (void)EVP_EncodeBlock((uint8_t *)ret + length + 1, hash, sizeof hash);
    return true;
}

struct auth auth_judge(struct slice body, const char *super_digest, bool has_certificate)
{
    struct auth a = {.failed = true};
    struct reader r = reader_of(body);
    (void)jute_int(&r); /* a type without meaning */
    struct slice scheme = jute_bytes(&r);
    struct slice secret = jute_bytes(&r);
    if (r.failed)
        return a;
    if (slice_equal(scheme, slice_of_string("digest"))) {
        size_t length = strlen(super_digest);
        a.failed = !make_digest(secret, a.digest);
        a.is_super = !a.failed && strlen(a.digest) == length &&
                     CRYPTO_memcmp(a.digest, super_digest, length) == 0;
    } else { /* the connection has these identities from its start */
        a.failed = !slice_equal(scheme, slice_of_string("ip")) &&
                   !(has_certificate && slice_equal(scheme, slice_of_string("x509")));
    }
    return a;
}

bool auth_is_digest(const char *text)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *colon = strchr(text, ':');
    return colon != NULL && colon - text <= AUTH_USER_BYTES_MAX &&
           strspn(colon + 1, base64) == AUTH_HASH_BYTES - 1 &&
           strcmp(colon + AUTH_HASH_BYTES, "=") == 0;
}
