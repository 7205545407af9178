/* tls_chain.h - a client's verified certificates as bytes, on their way to another member. */
#ifndef COORD_NET_TLS_CHAIN_H
#define COORD_NET_TLS_CHAIN_H

#include <openssl/x509.h>

#include "coordd/net/tls_socket.h"
#include "libcoord/base/bytes.h"

enum { TLS_PARSED_MAX = 256 }; /* a certificate replaces the one with the same hash */

/* OpenSSL 3 takes up to 0.8 ms to decode a public key, and after an election all clients come at
 * once. So their CAs are decoded only once, and their own keys not at all: the forwarder has
 * verified the handshake. Begins zeroed; for one thread. */
struct tls_parsed {
    struct buffer bytes[TLS_PARSED_MAX];
    X509 *certs[TLS_PARSED_MAX]; /* owned */
    OSSL_LIB_CTX *keyless;       /* owned, or NULL: it knows no algorithm, and so decodes no key */
    OSSL_PROVIDER *nothing;      /* owned: its only provider */
};
void tls_parsed_release(struct tls_parsed *parsed);

/* The peer's certificate and then its CAs, in DER. */
struct buffer tls_chain_pack(const struct tls_socket *s);
/* The length of that buffer. */
size_t tls_chain_bytes(const struct tls_socket *s);
/* To be freed before `parsed`; NULL if the bytes are malformed. The first has no public key. */
STACK_OF(X509) * tls_chain_unpack(struct tls_parsed *parsed, struct slice packed);

#endif
