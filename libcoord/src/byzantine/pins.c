/* pins.c - see pins.h. Keys are compared in their encoding, because decoding one is slow. */
#define _GNU_SOURCE
#include "libcoord/src/byzantine/pins.h"

#include "libcoord/base/check.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "libcoord/src/io/libssl.h"

enum { KEYS_MAX = 8 * JURY_MEMBERS, KEY_BYTES = 91 /* a SubjectPublicKeyInfo of P-256 */ };

struct pins {
    size_t count;
    uint8_t keys[KEYS_MAX][KEY_BYTES];
};

static bool decode_key(const uint8_t *from, const uint8_t *to, uint8_t ret[KEY_BYTES])
{
    BIO *bio = libssl.BIO_new_mem_buf(from, (int)(to - from));
    char no_password[] = "";
    unsigned char *der;
    long length = 0;
    CHECK(bio != NULL);
    if (libssl.PEM_bytes_read_bio_secmem(&der, &length, NULL, PEM_STRING_PUBLIC, bio, NULL,
                                         no_password)) {
        if (length == KEY_BYTES)
            memcpy(ret, der, KEY_BYTES);
        libssl.CRYPTO_secure_clear_free(der, (size_t)length, NULL, 0);
    }
    libssl.BIO_free(bio);
    libssl.ERR_clear_error();
    return length == KEY_BYTES;
}

/* Finds the keys in a file, and passes them to OpenSSL's PEM reader one by one. Where files were
 * joined, a newline may be missing, or a byte order mark may precede a key. Given the whole file,
 * OpenSSL would stop there, or skip that key. */
static bool decode(struct slice file, struct pins *ret)
{
    static const char begin[] = "-----BEGIN PUBLIC KEY-----", end[] = "-----END PUBLIC KEY-----";
    const uint8_t *at = file.data, *limit = at + file.length, *from;
    ret->count = 0;
    while ((from = memmem(at, (size_t)(limit - at), begin, strlen(begin))) != NULL) {
        at = memmem(from, (size_t)(limit - from), end, strlen(end));
        if (at == NULL || ret->count == KEYS_MAX)
            return false;
        at += strlen(end);
        if (!decode_key(from, at, ret->keys[ret->count++]))
            return false;
    }
    return ret->count > 0 && ret->count % JURY_MEMBERS == 0;
}

const char *pins_error(struct slice file)
{
    struct pins p;
    if (!decode(file, &p))
        return "must be 1 to 8 whole files members.pem in a row, in ASCII or UTF-8";
    for (size_t i = 0; i < p.count; i++)
        for (size_t k = 0; k < i; k++)
            if ((i - k) % JURY_MEMBERS != 0 && memcmp(p.keys[i], p.keys[k], KEY_BYTES) == 0)
                return "gives two members one key";
    return NULL;
}

bool pins_admit(struct slice file, X509 *cert, uint32_t member)
{
    uint8_t shown[KEY_BYTES], *end = shown;
    struct pins p;
    if (member == 0 || !decode(file, &p))
        return false;
    const X509_PUBKEY *key = libssl.X509_get_X509_PUBKEY(cert);
    if (libssl.i2d_X509_PUBKEY(key, NULL) != KEY_BYTES ||
        libssl.i2d_X509_PUBKEY(key, &end) != KEY_BYTES)
        return false;
    for (size_t i = member - 1; i < p.count; i += JURY_MEMBERS)
        if (memcmp(p.keys[i], shown, KEY_BYTES) == 0)
            return true;
    return false;
}
