/* read.c - cert_read. */
#define _GNU_SOURCE
#include <time.h>

#include "libcoord/cert/file.h"

static void copy_text(char ret[CERT_NAME_BYTES_MAX + 1], const ASN1_STRING *string)
{
    unsigned char *text = NULL;
    int length = crypto.ASN1_STRING_to_UTF8(&text, string);
    (void)snprintf(ret, CERT_NAME_BYTES_MAX + 1, "%s", length > 0 ? (char *)text : "");
    crypto.CRYPTO_free(text, NULL, 0);
}

uint32_t cert_member_number(const char *name, const char *prefix)
{
    size_t length = strlen(prefix);
    char *end;
    if (strncmp(name, prefix, length) != 0 || name[length] < '1' || name[length] > '9')
        return 0;
    unsigned long long number = strtoull(name + length, &end, 10);
    return *end == '\0' && number <= UINT32_MAX ? (uint32_t)number : 0;
}

static void read_names(const X509 *cert, struct cert_info *info)
{
    GENERAL_NAMES *names = crypto.X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < crypto.OPENSSL_sk_num((OPENSSL_STACK *)names); i++) {
        const GENERAL_NAME *name = crypto.OPENSSL_sk_value((OPENSSL_STACK *)names, i);
        char dns[CERT_NAME_BYTES_MAX + 1];
        if (name->type == GEN_URI && info->name[0] == '\0')
            copy_text(info->name, name->d.uniformResourceIdentifier);
        if (name->type != GEN_DNS)
            continue;
        copy_text(dns, name->d.dNSName);
        if (info->member == 0)
            info->member = cert_member_number(dns, "coord-member-");
        info->byzantine |= strcmp(dns, "coord-byzantine") == 0;
        info->is_operator |= strcmp(dns, "coord-operator") == 0;
    }
    crypto.GENERAL_NAMES_free(names);
    const X509_NAME *subject = crypto.X509_get_subject_name(cert);
    int at = crypto.X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (info->name[0] == '\0' && at >= 0)
        copy_text(info->name,
                  crypto.X509_NAME_ENTRY_get_data(crypto.X509_NAME_get_entry(subject, at)));
}

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts;
    return crypto.ASN1_TIME_to_tm(time, &parts) ? timegm(&parts) : 0;
}

static void read_chain(const char *cert_file, struct cert_info *info)
{
    char no_password[] = "";
    FILE *file = fopen(cert_file, "re");
    if (file == NULL)
        return;
    for (X509 *cert; (cert = crypto.PEM_read_X509(file, NULL, NULL, no_password)) != NULL;) {
        int64_t end = seconds_of(crypto.X509_getm_notAfter(cert));
        if (end < info->not_after) {
            info->not_after = end;
            info->ending_since = seconds_of(crypto.X509_getm_notBefore(cert));
            info->ends_with_ca = true;
        }
        crypto.X509_free(cert);
    }
    (void)fclose(file);
    crypto.ERR_clear_error();
}

bool cert_read(const char *cert_file, const char *crl_file, struct cert_info *ret,
               char why[CERT_WHY_BYTES])
{
    X509 *cert = crypto_load(why) ? pem_read(cert_file, PEM_KIND_CERT, why) : NULL;
    if (cert == NULL)
        return false;
    bool has_crl = crl_file != NULL && !cert_is_absent(crl_file);
    X509_CRL *crl = has_crl ? pem_read(crl_file, PEM_KIND_CRL, why) : NULL;
    bool ok = !has_crl || crl != NULL;
    if (ok) {
        *ret = (struct cert_info){
            .is_ca = crypto.X509_check_ca(cert) == 1,
            .revoked = has_crl && crypto.X509_CRL_get0_by_cert(crl, NULL, cert) == 1,
            .not_before = seconds_of(crypto.X509_getm_notBefore(cert)),
            .not_after = seconds_of(crypto.X509_getm_notAfter(cert)),
        };
        ret->ending_since = ret->not_before;
        read_names(cert, ret);
        read_chain(cert_file, ret);
    }
    crypto.X509_CRL_free(crl);
    crypto.X509_free(cert);
    return ok;
}
