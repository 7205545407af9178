/* tls.h - a member's current certificate, CAs and revocation lists. Any thread may use them. */
#ifndef COORD_RPC_TLS_H
#define COORD_RPC_TLS_H

#include "coordd/rpc/tls_names.h"

enum tls_mode { TLS_OFF, TLS_ALLOW, TLS_REQUIRE };

struct tls;
struct tls_socket;

/* NULL, with `why`, unless the files are complete, valid now, and those of member `self`. */
struct tls *tls_new(const char *dir, const struct tls_members *members, uint32_t self,
                    bool required, char why[TLS_WHY_BYTES]);
void tls_free(struct tls *t);

struct tls_reload {
    bool loaded;             /* all files were taken up */
    uint32_t cut;            /* connections whose certificates are now revoked */
    char why[TLS_WHY_BYTES]; /* "" unless a file is unusable; its previous content stays in use */
};
/* Reads the files if they have changed or were unusable. For one thread at a time. */
struct tls_reload tls_reload(struct tls *t);

/* TLS_OFF for NULL. */
enum tls_mode tls_mode(const struct tls *t);
/* Whole days until this member's certificate expires; negative after that. */
int32_t tls_days_left(struct tls *t);

struct tls_socket *tls_begin(struct tls *t, int fd, bool accepts);
/* After the handshake. Returns NULL, or the flaw of the peer's certificate, such as "is revoked".
 * `principal` is set in both cases; with a flaw it may be empty, and is only a claim. */
const char *tls_check_peer(struct tls *t, const struct tls_socket *s,
                           char principal[TLS_NAME_BYTES]);
/* After connection_add: cuts the connection if a revocation came since tls_check_peer. */
void tls_recheck_peer(struct tls *t, struct tls_socket *s);
/* For a peer without a flaw. `id` 0: any member. */
bool tls_peer_is_member(const struct tls *t, const struct tls_socket *s, uint32_t id);

#endif
