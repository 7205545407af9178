/* crypto.c - see crypto.h. */
#define _GNU_SOURCE
#include "libcoord/src/byzantine/crypto.h"

#include "libcoord/base/check.h"
#include "libcoord/src/io/libssl.h"

static void hash(void *context, struct slice text, uint8_t *ret)
{
    (void)context;
    CHECK(libssl.EVP_Digest(text.data, text.length, ret, NULL, libssl.EVP_sha256(), NULL));
}

static void expand(void *cipher, const uint8_t *seed, uint8_t *ret, size_t bytes)
{
    static const uint8_t counter[16];
    int written;
    memset(ret, 0, bytes);
    CHECK(libssl.EVP_EncryptInit_ex(cipher, NULL, NULL, seed, counter) &&
          libssl.EVP_EncryptUpdate(cipher, ret, &written, ret, (int)bytes));
}

bool crypto_begin(struct lthash_crypto *ret)
{
    libssl_enter();
    if (libssl_is_exiting()) {
        libssl_leave();
        return false;
    }
    EVP_CIPHER_CTX *cipher = libssl.EVP_CIPHER_CTX_new();
    CHECK(cipher != NULL &&
          libssl.EVP_EncryptInit_ex(cipher, libssl.EVP_aes_256_ctr(), NULL, NULL, NULL));
    *ret = (struct lthash_crypto){cipher, hash, expand};
    return true;
}

void crypto_end(struct lthash_crypto *c)
{
    libssl.EVP_CIPHER_CTX_free(c->context);
    libssl_leave();
}

bool crypto_verify(struct slice key, struct slice text, struct slice signature)
{
    EVP_PKEY *decoded = libssl.d2i_PUBKEY(NULL, &key.data, (long)key.length);
    EVP_MD_CTX *digest = libssl.EVP_MD_CTX_new();
    bool is_valid =
        decoded != NULL && digest != NULL &&
        libssl.EVP_DigestVerifyInit(digest, NULL, libssl.EVP_sha256(), NULL, decoded) == 1 &&
        libssl.EVP_DigestVerify(digest, signature.data, signature.length, text.data, text.length) ==
            1;
    libssl.EVP_MD_CTX_free(digest);
    libssl.EVP_PKEY_free(decoded);
    return is_valid;
}
