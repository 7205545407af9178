/* revoke.c - cert_revoke and cert_copy_list. */
#define _GNU_SOURCE
#include <sys/stat.h>
#include <time.h>

#include "libcoord/cert/file.h"

/* A list that is out of date makes verifiers refuse every certificate, so ours never is. This is
 * 9999-12-31, "no well-defined expiration date" in RFC 5280, section 4.1.2.5. */
#define NEVER INT64_C(253402300799)

static bool add_entry(X509_CRL *crl, X509 *cert, ASN1_TIME *now)
{
    X509_REVOKED *entry;
    if (crypto.X509_CRL_get0_by_cert(crl, &entry, cert) != 0)
        return true;
    entry = crypto.X509_REVOKED_new();
    if (entry != NULL &&
        crypto.X509_REVOKED_set_serialNumber(entry, crypto.X509_get_serialNumber(cert)) &&
        crypto.X509_REVOKED_set_revocationDate(entry, now) &&
        crypto.X509_CRL_add0_revoked(crl, entry))
        return true;
    crypto.X509_REVOKED_free(entry);
    return false;
}

/* Entries are never removed, so their count serves as the list's number. */
static bool set_number(X509_CRL *crl)
{
    int count = crypto.OPENSSL_sk_num((OPENSSL_STACK *)crypto.X509_CRL_get_REVOKED(crl));
    ASN1_INTEGER *number = crypto.ASN1_INTEGER_new();
    bool ok = number != NULL && crypto.ASN1_INTEGER_set_uint64(number, (uint64_t)count) &&
              crypto.X509_CRL_add1_ext_i2d(crl, NID_crl_number, number, 0, X509V3_ADD_REPLACE) == 1;
    crypto.ASN1_INTEGER_free(number);
    return ok;
}

static bool extend(X509_CRL *crl, X509 *cert, const struct cert_pair *ca)
{
    ASN1_TIME *now = crypto.ASN1_TIME_set(NULL, time(NULL) - CERT_BACKDATE_SECONDS);
    ASN1_TIME *never = crypto.ASN1_TIME_set(NULL, NEVER);
    bool ok = crl != NULL && now != NULL && never != NULL &&
              crypto.X509_CRL_set_version(crl, X509_CRL_VERSION_2) &&
              crypto.X509_CRL_set_issuer_name(crl, crypto.X509_get_subject_name(ca->cert)) &&
              crypto.X509_CRL_set1_lastUpdate(crl, now) &&
              crypto.X509_CRL_set1_nextUpdate(crl, never) && add_entry(crl, cert, now) &&
              set_number(crl) && crypto.X509_CRL_sign(crl, ca->key, NULL) > 0;
    crypto.ASN1_TIME_free(now);
    crypto.ASN1_TIME_free(never);
    return ok;
}

static bool update(const char *crl_file, X509 *cert, const struct cert_pair *ca,
                   char why[CERT_WHY_BYTES])
{
    bool is_new = cert_is_absent(crl_file);
    X509_CRL *crl = is_new ? crypto.X509_CRL_new() : pem_read(crl_file, PEM_KIND_CRL, why);
    if (!is_new && crl == NULL)
        return false;
    struct pem_file file = {.kind = PEM_KIND_CRL, .object = crl};
    (void)snprintf(file.path, sizeof file.path, "%s", crl_file);
    bool ok = (is_new || crypto.X509_CRL_verify(crl, ca->key) == 1 ||
               cert_fail(why, "%s was signed by another CA", crl_file)) &&
              (extend(crl, cert, ca) || cert_fail(why, "OpenSSL cannot sign %s", crl_file)) &&
              pem_write(&file, 1, why);
    crypto.X509_CRL_free(crl);
    return ok;
}

bool cert_revoke(const char *ca_folder, const char *cert_file, const char *crl_file,
                 char why[CERT_WHY_BYTES])
{
    struct cert_pair ca = {0};
    if (!crypto_load(why))
        return false;
    X509 *cert = pem_read(cert_file, PEM_KIND_CERT, why);
    bool ok =
        cert != NULL && cert_pair_read(&ca, ca_folder, why) && update(crl_file, cert, &ca, why);
    crypto.X509_free(cert);
    cert_pair_release(&ca);
    return ok;
}

static bool is_own_copy(const char *path, const struct cert_pair *ca)
{
    char no_password[] = "";
    struct stat about;
    FILE *file = lstat(path, &about) == 0 && S_ISREG(about.st_mode) ? fopen(path, "re") : NULL;
    if (file == NULL)
        return false;
    X509_CRL *first = crypto.PEM_read_X509_CRL(file, NULL, NULL, no_password);
    X509_CRL *second = crypto.PEM_read_X509_CRL(file, NULL, NULL, no_password);
    bool is_own = first != NULL && second == NULL && crypto.X509_CRL_verify(first, ca->key) == 1;
    crypto.X509_CRL_free(first);
    crypto.X509_CRL_free(second);
    (void)fclose(file);
    return is_own;
}

bool cert_copy_list(const char *ca_folder, const char *crl_file, const char *folder,
                    char why[CERT_WHY_BYTES])
{
    struct cert_pair ca = {0};
    if (cert_is_absent(crl_file))
        return true;
    X509_CRL *crl = crypto_load(why) ? pem_read(crl_file, PEM_KIND_CRL, why) : NULL;
    if (crl == NULL)
        return false;
    struct pem_file copy = {.kind = PEM_KIND_CRL, .object = crl};
    bool ok = cert_path(copy.path, folder, "crl.pem", why) && cert_pair_read(&ca, ca_folder, why);
    if (ok && (cert_is_absent(copy.path) || is_own_copy(copy.path, &ca)))
        ok = pem_write(&copy, 1, why);
    crypto.X509_CRL_free(crl);
    cert_pair_release(&ca);
    return ok;
}
