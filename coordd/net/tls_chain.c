/* tls_chain.c - see tls_chain.h. */
#include "coordd/net/tls_chain.h"

#include <openssl/err.h>
#include <openssl/provider.h>
#include <openssl/ssl.h>

#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

void tls_parsed_release(struct tls_parsed *parsed)
{
    for (int i = 0; i < TLS_PARSED_MAX; i++) {
        buffer_release(&parsed->bytes[i]);
        X509_free(parsed->certs[i]);
    }
    if (parsed->keyless == NULL)
        return;
    (void)OSSL_PROVIDER_unload(parsed->nothing);
    OSSL_LIB_CTX_free(parsed->keyless);
}

struct buffer tls_chain_pack(const struct tls_socket *s)
{
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(tls_socket_ssl(s));
    struct buffer packed = BUFFER_INIT;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        int length = i2d_X509(sk_X509_value(chain, i), NULL);
        CHECK(length > 0);
        unsigned char *at = buffer_extend(&packed, (size_t)length);
        CHECK(i2d_X509(sk_X509_value(chain, i), &at) == length);
    }
    return packed;
}

size_t tls_chain_bytes(const struct tls_socket *s)
{
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(tls_socket_ssl(s));
    size_t bytes = 0;
    for (int i = 0; i < sk_X509_num(chain); i++)
        bytes += (size_t)i2d_X509(sk_X509_value(chain, i), NULL);
    return bytes;
}

/* Takes the first certificate from *rest, without decoding its key. Returns NULL if it is
 * malformed. The caller frees it. */
static X509 *take_without_key(struct tls_parsed *parsed, struct slice *rest)
{
    const unsigned char *at = rest->data;
    if (parsed->keyless == NULL) {
        CHECK((parsed->keyless = OSSL_LIB_CTX_new()) != NULL);
        CHECK((parsed->nothing = OSSL_PROVIDER_load(parsed->keyless, "null")) != NULL);
    }
    X509 *cert = (X509 *)ASN1_item_d2i_ex(NULL, &at, (long)rest->length, ASN1_ITEM_rptr(X509),
                                          parsed->keyless, NULL);
    *rest = slice_of(at, rest->length - (size_t)(at - rest->data));
    return cert;
}

/* Like take_without_key, but decodes the key too, and uses the cache. */
static X509 *take_ca(struct tls_parsed *parsed, struct slice *rest)
{
    const unsigned char *at = rest->data;
    long length;
    int tag, tag_class;
    if (ASN1_get_object(&at, &length, &tag, &tag_class, (long)rest->length) != V_ASN1_CONSTRUCTED)
        return NULL;
    struct slice der = slice_of(rest->data, (size_t)(at + length - rest->data));
    uint64_t place = hash_bytes(0, der) % TLS_PARSED_MAX;
    *rest = slice_of(der.data + der.length, rest->length - der.length);
    if (!slice_equal(der, buffer_slice(&parsed->bytes[place]))) {
        buffer_clear(&parsed->bytes[place]);
        buffer_put(&parsed->bytes[place], der.data, der.length);
        X509_free(parsed->certs[place]);
        parsed->certs[place] = d2i_X509(NULL, &der.data, (long)der.length);
    }
    X509 *cert = parsed->certs[place];
    CHECK(cert == NULL || X509_up_ref(cert));
    return cert;
}

STACK_OF(X509) * tls_chain_unpack(struct tls_parsed *parsed, struct slice packed)
{
    STACK_OF(X509) *chain = sk_X509_new_null();
    CHECK(chain != NULL);
    while (packed.length > 0) {
        X509 *cert =
            sk_X509_num(chain) == 0 ? take_without_key(parsed, &packed) : take_ca(parsed, &packed);
        if (cert == NULL) {
            ERR_clear_error();
            sk_X509_pop_free(chain, X509_free);
            return NULL;
        }
        CHECK(X509_add_cert(chain, cert, X509_ADD_FLAG_DEFAULT));
    }
    return chain;
}
