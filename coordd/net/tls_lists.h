/* tls_lists.h - the revocation lists in force on this member: from its crl.pem, and from the cell.
 *
 * A list applies to the certificates of the CA whose key signed it. That CA may be unknown when the
 * list is read, because clients bring their intermediate CAs with them. Such a list is checked
 * against each chain that it names, and goes to the cell once its CA was seen.
 *
 * The lists of one CA and scope are a series. Within it, only a list that was clearly issued later
 * (tls_list_succeeds) can readmit a certificate. An expired list stays in force, and refuses only
 * the certificates that it names: an old list must not lock everybody out.
 *
 * Any thread may call tls_lists_revoke and tls_lists_see_chain. The other functions are for one
 * thread at a time. */
#ifndef COORD_NET_TLS_LISTS_H
#define COORD_NET_TLS_LISTS_H

#include "coordd/net/tls_list.h"
#include "coordd/net/tls_report.h"
#include "libcoord/base/bytes.h"

enum {
    TLS_SEEN_CAS_MAX = 64, /* beyond this, the least recently seen CA is forgotten */
    TLS_ORPHANS_MAX = 64,  /* lists of unknown CAs that have left crl.pem; the oldest goes */
};

struct tls_lists;

struct tls_lists *tls_lists_new(void);
void tls_lists_free(struct tls_lists *l);

/* Whether a list revokes the certificate at this place of a verified chain. */
bool tls_lists_revoke(struct tls_lists *l, const STACK_OF(X509) * chain, int place);
/* Remembers the CAs of a verified chain. */
void tls_lists_see_chain(struct tls_lists *l, const STACK_OF(X509) * chain);

/* Sets the lists that crl.pem holds now. Earlier ones stay in force. Takes `lists` over. */
void tls_lists_set_file(struct tls_lists *l, STACK_OF(X509_CRL) * lists);
/* Adds the body of a tls_shared_list. Returns false if it is malformed, or its signature is
 * wrong. */
bool tls_lists_add(struct tls_lists *l, struct slice body);
/* Finds the lists' signers among `cas` and the CAs that were seen, and drops outdated lists. Call
 * it after tls_lists_set_file or tls_lists_add, and now and then. */
void tls_lists_settle(struct tls_lists *l, const STACK_OF(X509) * cas);

/* Returns a number that changes with the lists in force. */
uint64_t tls_lists_version(const struct tls_lists *l);
/* Returns whether crl.pem has a list that is superseded, and that none in the file outranks. */
bool tls_lists_outdate_file(const struct tls_lists *l);

/* A list for the cell. A higher rank, compared as bytes, replaces a lower one of its series. */
struct tls_shared_list {
    const uint8_t *series, *rank;
    int64_t until;     /* UNIX time at which the CA expires */
    struct slice body; /* the CA's certificate and the list, in DER */
};
typedef void tls_take_list(void *context, const struct tls_shared_list *list);
/* Passes on each list in force whose CA is known. The argument is borrowed for the call. */
void tls_lists_share(const struct tls_lists *l, tls_take_list *take, void *context);

/* Adds to `report` a hash of the lists that tls_lists_share passes on, and the number of entries in
 * all lists in force. Also adds warnings about the lists, and about the CAs outside `cas` that were
 * seen in the last day. */
void tls_lists_report(struct tls_lists *l, const STACK_OF(X509) * cas, struct tls_report *report);

#endif
