/* security.h - TLS with ZooKeeper's clients and servers, from a folder like a member's tls_dir. */
#ifndef ZOOKEEPER_SECURITY_H
#define ZOOKEEPER_SECURITY_H

#include <stdbool.h>

enum { SECURITY_WHY_BYTES = 512 };

struct security;
struct ssl_st;

/* `dir` is borrowed. `client_auth` is "want", "none", or else a peer needs a certificate; NULL
 * for a client's side. Returns NULL, with `why`, if the files are unusable. */
struct security *security_new(const char *dir, const char *client_auth, char *why);
/* Accepts NULL. */
void security_free(struct security *s);

enum security_change { SECURITY_SAME, SECURITY_LOADED, SECURITY_UNUSABLE };
/* Reads the files again if they have changed. Unusable ones leave the previous ones in force. */
enum security_change security_reload(struct security *s, char *why);

struct ssl_st *security_accept(struct security *s, int fd);
/* The server's certificate must name `host`, a DNS name or an IP address. */
struct ssl_st *security_connect(struct security *s, int fd, const char *host);

/* Whether crl.pem lists the peer's certificate or one of its CAs. */
bool security_is_revoked(const struct security *s, const struct ssl_st *ssl);
/* The peer's id in the scheme x509, to be freed; NULL without a certificate. */
char *security_subject(const struct ssl_st *ssl);

#endif
