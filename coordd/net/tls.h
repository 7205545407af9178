/* tls.h - a member's current certificate, CAs, revocation lists and admitted users. */
#ifndef COORD_NET_TLS_H
#define COORD_NET_TLS_H

#include "coordd/daemon/tls_names.h"
#include "coordd/net/tls_lists.h"

enum tls_mode { TLS_OFF, TLS_ALLOW, TLS_REQUIRE };

struct tls;
struct tls_socket;

/* NULL, with `why`, unless the files are complete, valid now, and those of member `self`. */
struct tls *tls_new(const char *dir, const struct tls_members *members, uint32_t self,
                    bool required, char why[TLS_WHY_BYTES]);
void tls_free(struct tls *t);

/* ---- for one thread at a time ---- */

struct tls_reload {
    bool loaded;             /* all files were taken up */
    bool outdated;           /* crl.pem was read, and is older than a list in force */
    uint32_t cut;            /* connections whose certificates are now revoked */
    uint32_t unadmitted;     /* connections that admitted.txt no longer admits */
    char why[TLS_WHY_BYTES]; /* "" unless a file is unusable; its previous content stays in use */
};
/* Reads the files if they have changed or were unusable. */
struct tls_reload tls_reload(struct tls *t);
/* The same, but a new certificate must match `members`, which then replace the setting. */
struct tls_reload tls_reload_for(struct tls *t, const struct tls_members *members);
/* False, and nothing changes, unless they match the certificate in use. */
bool tls_set_members(struct tls *t, const struct tls_members *members);

/* Borrowed. tls_settle must follow a change. */
struct tls_lists *tls_lists(struct tls *t);
/* Closes the connections whose certificates are now revoked, and returns their number. */
uint32_t tls_settle(struct tls *t);
/* Adds to `report`. */
void tls_report(struct tls *t, struct tls_report *report);

/* ---- for any thread ---- */

/* TLS_OFF for NULL. */
enum tls_mode tls_mode(const struct tls *t);
/* False for NULL. */
bool tls_is_byzantine(const struct tls *t);
/* Whole days until this member's certificate or one of its CAs expires; negative after that. */
int32_t tls_days_left(struct tls *t);
int64_t tls_not_after(struct tls *t);  /* the same as Unix time */
int64_t tls_not_before(struct tls *t); /* of the certificate that ends then */
bool tls_ends_soon(struct tls *t);

struct tls_socket *tls_begin(struct tls *t, int fd, bool accepts);
/* After the handshake. Returns NULL, or the error of the peer's certificate, such as "is revoked".
 * `principal` is set in both cases; with an error it may be empty, and is only a claim. */
const char *tls_check_peer(struct tls *t, const struct tls_socket *s,
                           char principal[TLS_NAME_BYTES]);
/* After connection_add: cuts the connection if its peer was shut out since tls_check_peer. */
void tls_recheck_peer(struct tls *t, struct tls_socket *s);
/* For a peer without an error. `id` 0: any member. */
bool tls_peer_is_member(struct tls *t, const struct tls_socket *s, uint32_t id);
/* False if tls_members is set, and lacks the id. */
bool tls_knows_member(struct tls *t, uint32_t id);
/* Appends to the refusal of a peer as member `id` what tls_members says, if it is set. */
void tls_advise_on_member(struct tls *t, uint32_t id, char *why, size_t why_bytes);

/* ---- the certificates of a client whose handshake was with another member ---- */

/* Like tls_check_peer, but signatures and dates were checked in the handshake. */
const char *tls_check_chain(struct tls *t, const STACK_OF(X509) * chain,
                            char principal[TLS_NAME_BYTES], bool *ret_is_member);
/* False for a NULL chain. */
bool tls_is_chain_revoked(struct tls *t, const STACK_OF(X509) * chain);
/* Changes when that answer may have. 0 for NULL. */
uint64_t tls_revocations_version(const struct tls *t);

#endif
