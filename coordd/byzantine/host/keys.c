/* keys.c - see keys.h. Contexts are made once, because OpenSSL 3 looks up the algorithm for each
 * new one. */
#include "coordd/byzantine/host/keys.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/base/lthash.h"

enum { SCALAR_BYTES = BFT_SIGNATURE_BYTES / 2, DER_BYTES_MAX = 72, AES_BLOCK_BYTES = 16 };

struct verifier {
    struct bft_key key;
    EVP_PKEY_CTX *context; /* owned; NULL: the place is free */
};

struct keys {
    struct bft_key own;
    /* All owned. */
    EVP_PKEY_CTX *signer;
    EVP_MD *sha256;
    EVP_MD_CTX *digest;
    EVP_CIPHER_CTX *cipher;
    BIGNUM *order, *half_order;
    struct verifier verifiers[KEYS_CACHED_MAX];
    uint32_t oldest;
    uint8_t counters[2 * LTHASH_LANES]; /* blocks with the numbers from 0, big-endian */
};

static void hash(void *context, struct slice text, struct bft_hash *ret)
{
    struct keys *k = context;
    CHECK(EVP_DigestInit_ex2(k->digest, k->sha256, NULL) &&
          EVP_DigestUpdate(k->digest, text.data, text.length) &&
          EVP_DigestFinal_ex(k->digest, ret->bytes, NULL));
}

/* Expands a seed with AES-256-CTR. Encrypting the counters in ECB mode gives the same key stream,
 * and avoids OpenSSL's costly setting of an IV. */
static void expand(void *context, const struct bft_hash *seed, uint8_t *ret, size_t bytes)
{
    struct keys *k = context;
    int written;
    CHECK(bytes <= sizeof k->counters && bytes % AES_BLOCK_BYTES == 0);
    CHECK(EVP_EncryptInit_ex2(k->cipher, NULL, seed->bytes, NULL, NULL) &&
          EVP_EncryptUpdate(k->cipher, ret, &written, k->counters, (int)bytes));
}

static void sign(void *context, struct slice text, struct bft_signature *ret)
{
    struct keys *k = context;
    struct bft_hash digest;
    uint8_t der[DER_BYTES_MAX];
    const uint8_t *at = der;
    size_t length = sizeof der;
    hash(k, text, &digest);
    CHECK(EVP_PKEY_sign(k->signer, der, &length, digest.bytes, sizeof digest.bytes) == 1);
    ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &at, (long)length);
    BIGNUM *s = pair == NULL ? NULL : BN_dup(ECDSA_SIG_get0_s(pair));
    CHECK(s != NULL && (BN_cmp(s, k->half_order) <= 0 || BN_sub(s, k->order, s)));
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_r(pair), ret->bytes, SCALAR_BYTES) == SCALAR_BYTES &&
          BN_bn2binpad(s, ret->bytes + SCALAR_BYTES, SCALAR_BYTES) == SCALAR_BYTES);
    BN_free(s);
    ECDSA_SIG_free(pair);
}

/* Returns a context that verifies with `key`, or NULL unless the key is an uncompressed point of
 * the curve. */
static EVP_PKEY_CTX *verifier_new(struct bft_key key)
{
    char group[] = SN_X9_62_prime256v1;
    OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, group, 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, key.bytes, sizeof key.bytes),
        OSSL_PARAM_construct_end()};
    EVP_PKEY_CTX *decoder = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL), *context = NULL;
    EVP_PKEY *decoded = NULL;
    CHECK(decoder != NULL && EVP_PKEY_fromdata_init(decoder) == 1);
    if (key.bytes[0] == POINT_CONVERSION_UNCOMPRESSED &&
        EVP_PKEY_fromdata(decoder, &decoded, EVP_PKEY_PUBLIC_KEY, parameters) == 1) {
        context = EVP_PKEY_CTX_new_from_pkey(NULL, decoded, NULL);
        CHECK(context != NULL && EVP_PKEY_verify_init(context) == 1);
    }
    EVP_PKEY_free(decoded);
    EVP_PKEY_CTX_free(decoder);
    return context;
}

static EVP_PKEY_CTX *find_verifier(struct keys *k, const struct bft_key *key)
{
    for (const struct verifier *v = k->verifiers; v < k->verifiers + KEYS_CACHED_MAX; v++) {
        if (v->context != NULL && memcmp(&v->key, key, sizeof *key) == 0)
            return v->context;
    }
    EVP_PKEY_CTX *context = verifier_new(*key);
    if (context != NULL) {
        EVP_PKEY_CTX_free(k->verifiers[k->oldest].context);
        k->verifiers[k->oldest] = (struct verifier){*key, context};
        k->oldest = (k->oldest + 1) % KEYS_CACHED_MAX;
    }
    return context;
}

/* Encodes a signature as DER. Returns the length, or 0 if s is the higher of its two possible
 * values. */
static size_t encode(const struct keys *k, const struct bft_signature *signature,
                     uint8_t der[DER_BYTES_MAX])
{
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature->bytes, SCALAR_BYTES, NULL);
    BIGNUM *s = BN_bin2bn(signature->bytes + SCALAR_BYTES, SCALAR_BYTES, NULL);
    CHECK(pair != NULL && ECDSA_SIG_set0(pair, r, s));
    int length = BN_cmp(s, k->half_order) <= 0 ? i2d_ECDSA_SIG(pair, &der) : 0;
    CHECK(length >= 0);
    ECDSA_SIG_free(pair);
    return (size_t)length;
}

static bool verify(void *context, const struct bft_key *key, struct slice text,
                   const struct bft_signature *signature)
{
    struct keys *k = context;
    struct bft_hash digest;
    uint8_t der[DER_BYTES_MAX];
    EVP_PKEY_CTX *verifier = find_verifier(k, key);
    size_t length = encode(k, signature, der);
    hash(k, text, &digest);
    if (verifier != NULL && length > 0 &&
        EVP_PKEY_verify(verifier, der, length, digest.bytes, sizeof digest.bytes) == 1)
        return true;
    ERR_clear_error(); /* TLS on this thread would mistake these errors for its own */
    return false;
}

static bool read_point(const EVP_PKEY *key, struct bft_key *ret)
{
    char group[sizeof SN_X9_62_prime256v1] = "";
    BIGNUM *x = NULL, *y = NULL;
    bool fits = EVP_PKEY_get_group_name(key, group, sizeof group, NULL) &&
                strcmp(group, SN_X9_62_prime256v1) == 0 &&
                EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_X, &x) &&
                EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_Y, &y) &&
                BN_bn2binpad(x, ret->bytes + 1, SCALAR_BYTES) > 0 &&
                BN_bn2binpad(y, ret->bytes + 1 + SCALAR_BYTES, SCALAR_BYTES) > 0;
    ret->bytes[0] = POINT_CONVERSION_UNCOMPRESSED;
    BN_free(x);
    BN_free(y);
    ERR_clear_error();
    return fits;
}

struct keys *keys_new(EVP_PKEY *own)
{
    struct bft_key point;
    if (!read_point(own, &point))
        return NULL;
    struct keys *k = check_calloc(1, sizeof *k);
    EVP_CIPHER *aes = EVP_CIPHER_fetch(NULL, "AES-256-ECB", NULL);
    _Static_assert(sizeof k->counters / AES_BLOCK_BYTES <= 256, "a counter has one byte");
    for (size_t i = 0; i < sizeof k->counters / AES_BLOCK_BYTES; i++)
        k->counters[(i + 1) * AES_BLOCK_BYTES - 1] = (uint8_t)i;
    k->own = point;
    k->signer = EVP_PKEY_CTX_new_from_pkey(NULL, own, NULL);
    k->sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
    k->digest = EVP_MD_CTX_new();
    k->cipher = EVP_CIPHER_CTX_new();
    k->half_order = BN_new();
    CHECK(aes != NULL && k->signer != NULL && k->sha256 != NULL && k->digest != NULL &&
          k->cipher != NULL && k->half_order != NULL);
    CHECK(EVP_PKEY_sign_init(k->signer) == 1 &&
          EVP_EncryptInit_ex2(k->cipher, aes, NULL, NULL, NULL) &&
          EVP_PKEY_get_bn_param(own, OSSL_PKEY_PARAM_EC_ORDER, &k->order) &&
          BN_rshift1(k->half_order, k->order));
    EVP_CIPHER_free(aes);
    return k;
}

void keys_free(struct keys *k)
{
    if (k == NULL)
        return;
    for (uint32_t i = 0; i < KEYS_CACHED_MAX; i++)
        EVP_PKEY_CTX_free(k->verifiers[i].context);
    EVP_PKEY_CTX_free(k->signer);
    EVP_MD_free(k->sha256);
    EVP_MD_CTX_free(k->digest);
    EVP_CIPHER_CTX_free(k->cipher);
    BN_free(k->order);
    BN_free(k->half_order);
    free(k);
}

const struct bft_key *keys_own(const struct keys *k)
{
    return &k->own;
}

struct bft_crypto keys_crypto(struct keys *k)
{
    return (struct bft_crypto){
        .context = k, .hash = hash, .sign = sign, .verify = verify, .expand = expand};
}
