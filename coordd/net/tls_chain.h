/* tls_chain.h - a client's verified certificates as bytes, on their way to another member. */
#ifndef COORD_NET_TLS_CHAIN_H
#define COORD_NET_TLS_CHAIN_H

#include <openssl/x509.h>

#include "coordd/net/tls_socket.h"
#include "libcoord/base/bytes.h"

enum { TLS_PARSED_MAX = 256 }; /* a certificate replaces the one with the same hash */

/* Parsing is slow in OpenSSL 3, and after an election all clients come at once. They share their
 * CAs, and often their certificates. Begins zeroed; for one thread. */
struct tls_parsed {
    struct buffer bytes[TLS_PARSED_MAX];
    X509 *certs[TLS_PARSED_MAX]; /* owned */
};
void tls_parsed_release(struct tls_parsed *parsed);

/* The peer's certificate and then its CAs, in DER. */
struct buffer tls_chain_pack(const struct tls_socket *s);
/* The length of that buffer. */
size_t tls_chain_bytes(const struct tls_socket *s);
/* To be freed; NULL if the bytes are malformed. */
STACK_OF(X509) * tls_chain_unpack(struct tls_parsed *parsed, struct slice packed);

#endif
