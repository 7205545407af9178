/* test_keys.c - hashes and signatures, against published vectors and altered bytes. */
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include "coordd/byzantine/host/keys.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"

static struct keys *fresh_keys(const char *curve)
{
    EVP_PKEY *own = EVP_PKEY_Q_keygen(NULL, NULL, "EC", curve);
    struct keys *k = keys_new(own);
    EVP_PKEY_free(own);
    return k;
}

static bool accepts(struct keys *k, const struct bft_key *key, const char *text,
                    const struct bft_signature *signature)
{
    bool accepted = keys_crypto(k).verify(k, key, slice_of_string(text), signature);
    CU_ASSERT_EQUAL(ERR_peek_error(), 0);
    return accepted;
}

static struct bft_signature signature_of(struct keys *k, const char *text)
{
    struct bft_signature signature;
    keys_crypto(k).sign(k, slice_of_string(text), &signature);
    return signature;
}

/* (r, n - s) */
static struct bft_signature twin_of(struct bft_signature signature)
{
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    BIGNUM *s = BN_bin2bn(signature.bytes + 32, 32, NULL);
    CHECK(BN_sub(s, EC_GROUP_get0_order(group), s) && BN_bn2binpad(s, signature.bytes + 32, 32));
    BN_free(s);
    EC_GROUP_free(group);
    return signature;
}

static void test_keys__hash_and_key_stream_are_sha_256_and_aes_256_ctr(void)
{
    struct keys *k = fresh_keys("P-256");
    struct bft_hash hash, zeros = {{0}};
    uint8_t stream[32];
    char text[65];
    for (int round = 0; round < 2; round++) { /* the contexts are used again */
        keys_crypto(k).hash(k, slice_of_string("abc"), &hash);
        hex_encode(hash.bytes, sizeof hash.bytes, text);
        CU_ASSERT_STRING_EQUAL(text,
                               "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
        keys_crypto(k).expand(k, &hash, stream, 16);
        keys_crypto(k).expand(k, &zeros, stream, sizeof stream);
        hex_encode(stream, sizeof stream, text);
        CU_ASSERT_STRING_EQUAL(text,
                               "dc95c078a2408989ad48a21492842087530f8afbc74536b9a963b4f1c4cb738b");
    }
    keys_free(k);
}

/* RFC 6979, A.2.5: the signature of "sample" has the higher s. */
static void test_keys__of_two_valid_signatures_only_the_lower_is_accepted(void)
{
    struct keys *k = fresh_keys("P-256");
    struct bft_key key;
    struct bft_signature high;
    CHECK(hex_decode("0460fed4ba255a9d31c961eb74c6356d68c049b8923b61fa6ce669622e60f29fb6"
                     "7903fe1008b8bc99a41ae9e95628bc64f2f1b20c2d7e9f5177a3c294d4462299",
                     key.bytes, sizeof key.bytes));
    CHECK(hex_decode("efd48b2aacb6a8fd1140dd9cd45e81d69d2c877b56aaf991c34d0ea84eaf3716"
                     "f7cb1c942d657c41d436c7a1b6e29f65f3e900dbb9aff4064dc4ab2f843acda8",
                     high.bytes, sizeof high.bytes));
    const struct bft_signature low = twin_of(high);
    CU_ASSERT_TRUE(accepts(k, &key, "sample", &low));
    CU_ASSERT_FALSE(accepts(k, &key, "sample", &high));
    for (int i = 0; i < 600; i++) { /* some r and s begin with a zero byte */
        const struct bft_signature own = signature_of(k, "vote"), twin = twin_of(own);
        CU_ASSERT_TRUE(accepts(k, keys_own(k), "vote", &own));
        CU_ASSERT_FALSE(accepts(k, keys_own(k), "vote", &twin));
    }
    keys_free(k);
}

static void test_keys__an_altered_text_signature_or_key_is_refused(void)
{
    struct keys *k = fresh_keys("P-256");
    struct bft_signature good = signature_of(k, "vote"), bad;
    CU_ASSERT_FALSE(accepts(k, keys_own(k), "veto", &good));
    for (size_t i = 0; i < sizeof bad.bytes; i++) {
        bad = good;
        bad.bytes[i] ^= 1;
        CU_ASSERT_FALSE(accepts(k, keys_own(k), "vote", &bad));
    }
    for (int byte = 0; byte <= 0xff; byte += 0xff) {
        memset(&bad, byte, sizeof bad);
        CU_ASSERT_FALSE(accepts(k, keys_own(k), "vote", &bad));
    }
    for (size_t i = 0; i < BFT_KEY_BYTES; i++) {
        for (uint8_t bits = 1; bits <= 3; bits++) { /* 06 and 07 are the hybrid forms */
            struct bft_key key = *keys_own(k);
            key.bytes[i] ^= bits;
            CU_ASSERT_FALSE(accepts(k, &key, "vote", &good));
        }
    }
    CU_ASSERT_FALSE(accepts(k, &(struct bft_key){{0}}, "vote", &good));
    CU_ASSERT_TRUE(accepts(k, keys_own(k), "vote", &good));
    keys_free(k);
}

static void test_keys__more_keys_than_are_cached_are_told_apart(void)
{
    enum { COUNT = KEYS_CACHED_MAX + 3 };
    struct keys *all[COUNT];
    for (int i = 0; i < COUNT; i++)
        all[i] = fresh_keys("P-256");
    for (int i = 0; i < 2 * COUNT; i++) {
        const struct bft_signature signature = signature_of(all[i % COUNT], "vote");
        CU_ASSERT_TRUE(accepts(all[0], keys_own(all[i % COUNT]), "vote", &signature));
        CU_ASSERT_FALSE(accepts(all[0], keys_own(all[(i + 1) % COUNT]), "vote", &signature));
    }
    for (int i = 0; i < COUNT; i++)
        keys_free(all[i]);
    CU_ASSERT_PTR_NULL(fresh_keys("P-384"));
    CU_ASSERT_PTR_NULL(fresh_keys("secp256k1"));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_keys__hash_and_key_stream_are_sha_256_and_aes_256_ctr),
        TEST(test_keys__of_two_valid_signatures_only_the_lower_is_accepted),
        TEST(test_keys__an_altered_text_signature_or_key_is_refused),
        TEST(test_keys__more_keys_than_are_cached_are_told_apart),
    };
    return run_suite("keys", cases, sizeof cases / sizeof cases[0], argc, argv);
}
