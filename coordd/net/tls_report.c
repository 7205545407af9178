/* tls_report.c - see tls_report.h. */
#define _GNU_SOURCE
#include "coordd/net/tls_report.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/validity.h"

int64_t tls_seconds(const ASN1_TIME *time)
{
    struct tm parts;
    return time != NULL && ASN1_TIME_to_tm(time, &parts) ? timegm(&parts) : 0;
}

int32_t tls_days_until(int64_t end)
{
    int64_t left_s = end - time(NULL);
    return (int32_t)(left_s / TLS_DAY_S) - (left_s < 0);
}

struct tls_name tls_name_of(const X509_NAME *name)
{
    struct tls_name ret = {""};
    (void)X509_NAME_oneline(name, ret.text, sizeof ret.text);
    return ret;
}

void tls_report_warn(struct tls_report *r, const char *format, ...)
{
    if (r->warnings_count == TRANSPORT_WARNINGS_MAX)
        return;
    char *text = r->warnings[r->warnings_count];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, TRANSPORT_WARNING_BYTES, format, arguments);
    va_end(arguments);
    for (char *at = text; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~')
            *at = '?';
    }
    uint32_t first = 0;
    while (strcmp(r->warnings[first], text) != 0)
        first++;
    r->warnings_count += first == r->warnings_count;
}

static void warn_of_end(struct tls_report *r, const char *what, const X509_NAME *name,
                        int64_t start, int64_t end, const char *advice)
{
    int32_t days = tls_days_until(end);
    if (days < 0)
        tls_report_warn(r, "%s %s has expired; %s", what, tls_name_of(name).text, advice);
    else if (validity_ends_soon(start, end, time(NULL)))
        tls_report_warn(r, "%s %s expires in %d days; %s", what, tls_name_of(name).text, days,
                        advice);
}

void tls_report_ca(struct tls_report *r, const X509 *ca, const STACK_OF(X509) * others)
{
    int64_t end = tls_seconds(X509_get0_notAfter(ca));
    for (int i = 0; i < sk_X509_num(others); i++) {
        const X509 *other = sk_X509_value(others, i);
        if (X509_subject_name_cmp(ca, other) == 0 && tls_seconds(X509_get0_notAfter(other)) > end &&
            EVP_PKEY_eq(X509_get0_pubkey(ca), X509_get0_pubkey(other)) == 1)
            return;
    }
    warn_of_end(r, "the CA", X509_get_subject_name(ca), tls_seconds(X509_get0_notBefore(ca)), end,
                "renew it, because the certificates that it signed end with it");
}

void tls_report_list(struct tls_report *r, const X509_CRL *list)
{
    int64_t begin = tls_seconds(X509_CRL_get0_lastUpdate(list));
    int64_t end = tls_seconds(X509_CRL_get0_nextUpdate(list));
    if (end != 0)
        warn_of_end(r, "the revocation list of", X509_CRL_get_issuer(list), begin, end,
                    "it stays in force, but later revocations need a new crl.pem");
}
