/* tls.h - the client's side of one TLS 1.3 connection. It only takes and returns bytes, so OpenSSL
 * never sees the socket. The owner serializes calls. */
#ifndef LIBCOORD_TLS_H
#define LIBCOORD_TLS_H

#include "libcoord/src/io/reason.h"
#include "libcoord/src/io/tls_folder.h"

enum { TLS_RECORD_BYTES_MAX = 17 * 1024 }; /* including its overhead */

struct tls {
    struct ssl_st *ssl;              /* owned */
    struct bio_st *in, *out;         /* owned by `ssl` */
    const struct tls_folder *folder; /* borrowed */
    char *server_name;               /* owned */
    struct buffer sealed;            /* encrypted output, which the owner sends and removes */
    bool established;                /* the handshake has succeeded */
    uint32_t member; /* once established: N for member N of a Byzantine cell; else 0 */
    uint64_t key;    /* with `member`: as in struct jury_speaker */
    bool rejected;   /* the server's certificate was refused, or the server does not speak TLS */
    char failure[DETAIL_BYTES]; /* "" until the connection fails */
    unsigned cause;             /* the cause (cause.h) that goes with `failure` */
};

/* Creates a TLS connection, and begins its handshake. `folder` is borrowed; `endpoint` is the
 * address that was dialled. */
struct tls *tls_new(struct tls_folder *folder, const char *endpoint);
/* Accepts NULL. */
void tls_free(struct tls *t);
/* Decrypts `length` received bytes in place, and returns the length of the plain text. The input
 * may complete an earlier record, so `data` must have room for TLS_RECORD_BYTES_MAX more. */
size_t tls_decrypt(struct tls *t, uint8_t *data, size_t length);
/* Encrypts all of `bytes`, and appends the result to t->sealed. The connection must be
 * established. */
void tls_encrypt(struct tls *t, struct slice bytes);

#endif
