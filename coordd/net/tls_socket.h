/* tls_socket.h - TLS on a non-blocking TCP socket, behind the interface of recvmsg and sendmsg.
 * An idle socket holds no buffer. After the handshake any thread may use it. */
#ifndef COORD_NET_TLS_SOCKET_H
#define COORD_NET_TLS_SOCKET_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

enum {
    TLS_RECORD_BYTES_MAX = 16384,
    TLS_KEY_BYTES = 65, /* an uncompressed point of P-256 */
    /* A connection fails if its handshake, or a single SSL_read, takes in more than this and still
     * needs more input. */
    TLS_OVERHEAD_BYTES_MAX = 256 * 1024,
    /* An accepted connection fails if its peer changes its key more often than this, because each
     * change costs the reading thread time. */
    TLS_KEY_UPDATES_PER_SECOND = 32,
};

enum tls_step { TLS_STEP_DONE, TLS_STEP_READ, TLS_STEP_WRITE, TLS_STEP_FAILED };

struct tls_socket;

/* `fd` is borrowed. tls_socket_free neither uses nor closes it. */
struct tls_socket *tls_socket_new(SSL_CTX *context, int fd, bool accepts);
void tls_socket_free(struct tls_socket *s);

/* Advances the handshake. It reads nothing beyond the handshake, so the first application data
 * makes `fd` readable. */
enum tls_step tls_socket_handshake(struct tls_socket *s);
/* Returns OpenSSL's reason for TLS_STEP_FAILED, or NULL if it has none, as after a hang-up. */
const char *tls_socket_failure(const struct tls_socket *s);
/* Returns the SSL object, only for reading the peer's certificates, which do not change after the
 * handshake. */
const SSL *tls_socket_ssl(const struct tls_socket *s);

/* Writes the public key in the peer's certificate, or zeros if it does not have the length of an
 * uncompressed P-256 point. */
void tls_socket_peer_key(const struct tls_socket *s, uint8_t ret[TLS_KEY_BYTES]);

/* Works like recvmsg, but the end of the connection is an error. Call it until it fails or reports
 * 0 in TCP_CM_INQ. */
ssize_t tls_socket_receive(struct tls_socket *s, struct msghdr *message);
/* Works like sendmsg. The next call must begin with the bytes that were not taken. */
ssize_t tls_socket_send(struct tls_socket *s, const struct msghdr *message);
/* Marks the peer as rejected: from now on, all that it sends counts towards
 * TLS_OVERHEAD_BYTES_MAX. */
void tls_socket_distrust(struct tls_socket *s);
/* Ends the connection. Data that has arrived is not delivered. */
void tls_socket_cut(struct tls_socket *s);

#endif
