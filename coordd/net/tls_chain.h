/* tls_chain.h - packs a client's verified certificates into bytes, to send them to another
 * member. */
#ifndef COORD_NET_TLS_CHAIN_H
#define COORD_NET_TLS_CHAIN_H

#include <openssl/x509.h>

#include "coordd/net/tls_socket.h"
#include "libcoord/base/bytes.h"

enum { TLS_PARSED_MAX = 256 }; /* cache slots; a certificate replaces the one in its slot */

/* A cache of decoded CAs, which begins zeroed and belongs to one thread. OpenSSL 3 takes up to 0.8
 * ms to decode a public key, and after an election all clients come at once. So their CAs are
 * cached. Their own keys are not decoded, because the forwarder has verified the handshake. */
struct tls_parsed {
    struct buffer bytes[TLS_PARSED_MAX];
    X509 *certs[TLS_PARSED_MAX]; /* owned */
    OSSL_LIB_CTX *keyless;       /* owned, or NULL: it knows no algorithm, and so decodes no key */
    OSSL_PROVIDER *nothing;      /* owned: its only provider */
};
void tls_parsed_release(struct tls_parsed *parsed);

/* Returns the peer's certificate and then its CAs, in DER. */
struct buffer tls_chain_pack(const struct tls_socket *s);
/* Returns the length of the result of tls_chain_pack. */
size_t tls_chain_bytes(const struct tls_socket *s);
/* Decodes a packed chain, or returns NULL if the bytes are malformed. The first certificate has no
 * public key. Free the result before `parsed`. */
STACK_OF(X509) * tls_chain_unpack(struct tls_parsed *parsed, struct slice packed);

#endif
