/* tls_report.h - what an operator should know about a member's certificates. */
#ifndef COORD_NET_TLS_REPORT_H
#define COORD_NET_TLS_REPORT_H

#include <openssl/x509.h>

#include "coordd/contract/config.h"

enum { TLS_DAY_S = 86400 };

struct tls_report {
    uint64_t lists_hash, revoked_count;
    char admitted_hash[sizeof((struct transport_status *)NULL)->admitted_hash];
    char warnings[TRANSPORT_WARNINGS_MAX][TRANSPORT_WARNING_BYTES]; /* printable ASCII */
    uint32_t warnings_count;
};

/* Adds a warning, unless the report has it or is full. */
__attribute__((format(printf, 2, 3))) void tls_report_warn(struct tls_report *r, const char *format,
                                                           ...);
/* Warns if the CA has expired or expires soon, unless `others` has a renewed certificate of it. */
void tls_report_ca(struct tls_report *r, const X509 *ca, const STACK_OF(X509) * others);
/* Warns if the list's next update is overdue, or is due soon (validity_ends_soon). */
void tls_report_list(struct tls_report *r, const X509_CRL *list);

/* Converts to UNIX time. Returns 0 for NULL. */
int64_t tls_seconds(const ASN1_TIME *time);
/* Returns the whole days from now until this UNIX time; negative after it. */
int32_t tls_days_until(int64_t end);

struct tls_name {
    char text[120];
};
struct tls_name tls_name_of(const X509_NAME *name);

#endif
