/* tls_names.h - finds the member or principal that a certificate names. The certificate itself is
 * verified elsewhere. */
#ifndef COORD_DAEMON_TLS_NAMES_H
#define COORD_DAEMON_TLS_NAMES_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    TLS_NAME_BYTES = 256, /* with the NUL; a longer name is refused */
    TLS_MEMBERS_MAX = 32,
    TLS_WHY_BYTES = 512,
    TLS_ANY_MEMBER = 1 << 30, /* the id of *=NAME */
};

/* The setting tls_members. If it is empty, member N has the DNS name coord-member-N. Several ids
 * may share a name, because a replacement on the same machine has a new id. */
struct tls_members {
    struct tls_member {
        uint32_t id;
        char name[TLS_NAME_BYTES];
    } list[TLS_MEMBERS_MAX];
    uint32_t count;
    /* True in a Byzantine cell. Its members, and only they, also have the DNS name
     * coord-byzantine. */
    bool byzantine;
};

/* Parses a list such as 1=a.example,2=b.example, or *=NAME for all members. "" is the empty
 * list. */
bool tls_members_parse(const char *text, struct tls_members *ret, char why[TLS_WHY_BYTES]);
bool tls_members_equal(const struct tls_members *a, const struct tls_members *b);
/* Writes the DNS name of member `id`. Returns false if the list is not empty, and has neither that
 * id nor *=NAME. */
bool tls_member_name(const struct tls_members *members, uint32_t id, char ret[TLS_NAME_BYTES]);
/* Returns the member that has this DNS name, or 0. Unless `wanted` is 0, only that member counts.
 * If `wanted` is 0, a match of *=NAME gives TLS_ANY_MEMBER. */
uint32_t tls_member_named(const struct tls_members *members, const char *dns, uint32_t wanted);

/* Looks up the certificate's DNS names with tls_member_named, and returns the first match, or 0.
 * Also returns 0 if tls_names_byzantine(cert) differs from members->byzantine. */
uint32_t tls_member_of(const struct tls_members *members, const X509 *cert, uint32_t wanted);
/* Returns whether the certificate belongs to a member of a Byzantine cell. */
bool tls_names_byzantine(const X509 *cert);
/* Writes the certificate's principal: member:N (member:0 for the name that all members share), else
 * its only URI, else its CN. In a Byzantine cell, the DNS name coord-operator turns a user's name
 * into operator:NAME. Returns NULL, or an error such as "has no name". */
const char *tls_principal_of(const struct tls_members *members, const X509 *cert,
                             char ret[TLS_NAME_BYTES]);

#endif
