/* tls_admitted.h - admitted.txt: the users and operators that a member of a Byzantine cell admits,
 * whatever the CA has signed. Each line is ROLE NAME KEY. The role is `user` or `operator`, and the
 * key is the SHA-256 of the certificate's SubjectPublicKeyInfo in hexadecimal.
 *
 * A member that has never had the file admits everybody. Once it has had one, a missing file is an
 * unusable one, until the file has the single line `everybody`.
 *
 * Members need no line: their links need pinned keys, and as clients they get only the status.
 *
 * Invariant: an unusable file admits nobody whom the last usable one did not admit. */
#ifndef COORD_NET_TLS_ADMITTED_H
#define COORD_NET_TLS_ADMITTED_H

#include <openssl/types.h>
#include <stdbool.h>

#include "libcoord/base/reasons.h"

struct tls_admitted;

/* Creates the set, which admits everybody until a reload finds the file. `dir` is borrowed. */
struct tls_admitted *tls_admitted_new(const char *dir);
void tls_admitted_free(struct tls_admitted *a);

/* Returns whether the holder of this certificate, which may be NULL, is admitted. Any thread may
 * call it. */
bool tls_admitted_has(struct tls_admitted *a, const X509 *cert);
/* Returns why a certificate is not admitted, as the end of a sentence about it. Any thread may call
 * it. */
const char *tls_admitted_refusal(const struct tls_admitted *a, enum reason *ret_reason);

/* ---- for one thread at a time ---- */

/* Reads the file if it has changed or was unusable. Returns whether the set of admitted users has
 * changed. */
bool tls_admitted_reload(struct tls_admitted *a);
/* Reads from the member's directory whether it has had a list, and keeps that record up to date
 * from now on. Call it after the first reload. Returns false if the file is unusable. `data_dir` is
 * borrowed. */
bool tls_admitted_recall(struct tls_admitted *a, const char *data_dir);
/* Returns why that record is not up to date, or "". */
const char *tls_admitted_mark_why(const struct tls_admitted *a);
/* Returns why the file is unusable, or "". */
const char *tls_admitted_why(const struct tls_admitted *a);
/* Returns a hash of the admitted users in hexadecimal, or "" while everybody is admitted. It does
 * not depend on comments or on the order of the lines. */
const char *tls_admitted_hash(const struct tls_admitted *a);

#endif
