/* tls.h - a member's current certificate, CAs, revocation lists and admitted users. */
#ifndef COORD_NET_TLS_H
#define COORD_NET_TLS_H

#include "coordd/daemon/tls_names.h"
#include "coordd/net/tls_lists.h"
#include "libcoord/base/reasons.h"

enum tls_mode { TLS_OFF, TLS_ALLOW, TLS_REQUIRE };

struct tls;
struct tls_socket;

/* Loads the files in `dir`. Returns NULL, with `why`, unless they are complete, valid now, and
 * those of member `self`. */
struct tls *tls_new(const char *dir, const struct tls_members *members, uint32_t self,
                    bool required, char why[TLS_WHY_BYTES]);
/* Lets a Byzantine member remember in `data_dir`, which is borrowed, that it has had an
 * admitted.txt. Returns false, with `why`, if that file is now missing. Call it before the first
 * connection. */
bool tls_recall_admitted(struct tls *t, const char *data_dir, char why[TLS_WHY_BYTES]);
void tls_free(struct tls *t);

/* ---- for one thread at a time ---- */

struct tls_reload {
    bool loaded;             /* the certificates or crl.pem were read, and no file is unusable */
    bool outdated;           /* crl.pem was read, and is older than a list in force */
    uint32_t cut;            /* connections whose certificates are now revoked */
    uint32_t unadmitted;     /* connections that admitted.txt no longer admits */
    char why[TLS_WHY_BYTES]; /* "" unless a file is unusable */
};
/* Reads the files if they have changed or were unusable. An unusable file does not replace a usable
 * one that is in force. */
struct tls_reload tls_reload(struct tls *t);
/* Like tls_reload, but a new certificate must match `members`, which then replace the setting
 * tls_members. */
struct tls_reload tls_reload_for(struct tls *t, const struct tls_members *members);
/* Replaces the setting tls_members. Returns false, and changes nothing, unless `members` match the
 * certificate in use. */
bool tls_set_members(struct tls *t, const struct tls_members *members);

/* Returns the revocation lists, which are borrowed. Call tls_settle after changing them. */
struct tls_lists *tls_lists(struct tls *t);
/* Closes the connections whose certificates are now revoked, and returns their number. */
uint32_t tls_settle(struct tls *t);
/* Adds the state of the certificates and lists to `report`. */
void tls_report(struct tls *t, struct tls_report *report);

/* ---- for any thread ---- */

/* Returns TLS_OFF if `t` is NULL. */
enum tls_mode tls_mode(const struct tls *t);
/* Returns false if `t` is NULL. */
bool tls_is_byzantine(const struct tls *t);
/* Returns the whole days until this member's certificate or one of its CAs expires; negative after
 * that. */
int32_t tls_days_left(struct tls *t);
int64_t tls_not_after(struct tls *t);  /* the Unix time of that expiry */
int64_t tls_not_before(struct tls *t); /* the start of the certificate that ends then */
bool tls_ends_soon(struct tls *t);

struct tls_socket *tls_begin(struct tls *t, int fd, bool accepts);
/* Checks the peer's certificate after the handshake. Returns NULL, or an error such as "is
 * revoked". `principal` is set in both cases; with an error it may be empty, and is only a
 * claim. *reason is changed if the error has a number of its own. */
const char *tls_check_peer(struct tls *t, const struct tls_socket *s,
                           char principal[TLS_NAME_BYTES], enum reason *reason);
/* Cuts the connection if its peer was revoked or lost its admission after tls_check_peer. Call this
 * after connection_add. */
void tls_recheck_peer(struct tls *t, struct tls_socket *s);
/* Returns whether the peer is member `id`, or any member if `id` is 0. The peer must have passed
 * tls_check_peer. */
bool tls_peer_is_member(struct tls *t, const struct tls_socket *s, uint32_t id);
/* Returns false if tls_members is set, and has neither this id nor a name for all members. */
bool tls_knows_member(struct tls *t, uint32_t id);
/* Appends what tls_members says about member `id` to the text of a refusal, if that setting is
 * set. */
void tls_advise_on_member(struct tls *t, uint32_t id, char *why, size_t why_bytes);

/* ---- the certificates of a client whose handshake was with another member ---- */

/* Like tls_check_peer, but it does not consult admitted.txt. The other member has checked the
 * signatures and dates in its handshake. */
const char *tls_check_chain(struct tls *t, const STACK_OF(X509) * chain,
                            char principal[TLS_NAME_BYTES], bool *ret_is_member);
/* Returns whether a certificate of the chain is revoked; false for a NULL chain. */
bool tls_is_chain_revoked(struct tls *t, const STACK_OF(X509) * chain);
/* Returns the version of the revocation lists as of the last tls_settle, or 0 if `t` is NULL. After
 * it has changed, tls_is_chain_revoked may give other results. */
uint64_t tls_revocations_version(const struct tls *t);

#endif
