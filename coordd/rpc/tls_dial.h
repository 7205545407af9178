/* tls_dial.h - one attempt to connect to a member, with or without TLS, in a thread of its own.
 * gRPC's client TLS would shake hands on the network thread, and knows no revocation list. The
 * socket also shows the round trip before gRPC's windows are chosen. */
#ifndef COORD_RPC_TLS_DIAL_H
#define COORD_RPC_TLS_DIAL_H

#include <grpc/grpc.h>

#include "coordd/daemon/address.h"
#include "coordd/net/tls.h"
#include "coordd/net/tls_socket.h"

enum { TLS_DIAL_CONNECT_MS = 1500, TLS_DIAL_HANDSHAKE_MS = 3000 };

enum tls_dial_outcome {
    TLS_DIAL_CONNECTED,
    TLS_DIAL_UNREACHABLE,
    TLS_DIAL_NO_TLS,    /* the peer accepted the connection, but the handshake failed */
    TLS_DIAL_UNTRUSTED, /* the peer's certificate has an error, or is not that member's */
};

struct tls_dial_result {
    enum tls_dial_outcome outcome;
    grpc_channel *channel;               /* owned; NULL unless connected */
    const struct connection *connection; /* held with the channel of a carrier */
    bool was_accepted;                   /* the TCP connection was made */
    bool secure;                         /* connected with TLS */
    uint8_t key[TLS_KEY_BYTES];          /* of the peer, if secure */
    char why[TLS_WHY_BYTES];
};

struct tls_dial;

/* Starts an attempt to connect to the IP address `to`. If `member` is 0, any member may answer.
 * With a NULL `tls` the connection is plain. `wake`, unless NULL, is called from any thread when
 * the attempt is done. */
struct tls_dial *tls_dial_begin(struct tls *tls, const struct address *to, uint32_t member,
                                void (*wake)(void *context), void *context);
/* Like tls_dial_begin, but for a connection that carries forwarded calls. */
struct tls_dial *tls_dial_carrier(struct tls *tls, const struct address *to, uint32_t member);
bool tls_dial_is_done(const struct tls_dial *d);
/* Waits for the attempt, and frees it. */
struct tls_dial_result tls_dial_end(struct tls_dial *d);
/* Interrupts the attempt, and frees it. Accepts NULL. */
void tls_dial_cancel(struct tls_dial *d);

#endif
