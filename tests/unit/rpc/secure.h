/* secure.h - a CA in a temporary directory, and member 1 as an echo server that requires TLS. The
 * directory is the working directory, so a folder of certificates is named like "alice". */
#ifndef COORD_TESTS_RPC_SECURE_H
#define COORD_TESTS_RPC_SECURE_H

#include "libcoord/cert/cert.h"
#include "tests/unit/rpc/bench.h"

#define SESSION_METHOD "/coord.v1.Coord/Session"

struct secure {
    char top[256];
    struct server server, peer; /* members 1 and 2; the peer is not started at first */
    struct tls *tls[2];         /* owned; theirs */
    struct bench bench;
};

/* Makes the folders ca, other-ca, member-1, member-2 and alice. */
struct secure *secure_new(void);
void secure_free(struct secure *s);
/* Starts or restarts member 1 or 2. */
void secure_start(struct secure *s, uint32_t id, enum tls_mode mode, struct port_options options);

void secure_issue(const char *ca, const char *folder, struct cert_spec spec);
void secure_revoke(const char *cert_file, const char *crl_file);
void secure_append(const char *from, const char *to);

/* Opens a client of member 1 with gRPC's own TLS; in plain if `folder` is NULL. */
void secure_client(struct client *c, const char *folder);
/* Starts a session stream unless a call is started, and sends a byte. False: the call ended. */
bool secure_echoes(struct secure *s, struct client *c);
/* Of a new connection: the principal that the server saw, or the sentence of the refusal. */
const char *secure_visit(struct secure *s, const char *folder);

#endif
