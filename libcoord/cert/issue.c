/* issue.c - cert_issue. Extensions follow RFC 5280, section 4.2. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <time.h>

#include "libcoord/cert/file.h"

static bool add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context = {0};
    crypto.X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = crypto.X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    bool ok = extension != NULL && crypto.X509_add_ext(cert, extension, -1);
    crypto.X509_EXTENSION_free(extension);
    return ok;
}

static bool add_usage(X509 *cert, X509 *issuer, bool server)
{
    if (!add_extension(cert, issuer, NID_subject_key_identifier, "hash"))
        return false;
    if (cert == issuer)
        return add_extension(cert, issuer, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
               add_extension(cert, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
    return add_extension(cert, issuer, NID_authority_key_identifier, "keyid") &&
           add_extension(cert, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           add_extension(cert, issuer, NID_key_usage, "critical,digitalSignature") &&
           add_extension(cert, issuer, NID_ext_key_usage,
                         server ? "serverAuth,clientAuth" : "clientAuth");
}

/* Names never pass through add_extension, where a comma would begin another name. */
static bool push_name(GENERAL_NAMES *names, int type, const char *text)
{
    if (text == NULL)
        return true;
    GENERAL_NAME *name = crypto.a2i_GENERAL_NAME(NULL, NULL, NULL, type, text, 0);
    return name != NULL && crypto.OPENSSL_sk_push((OPENSSL_STACK *)names, name) > 0;
}

/* With an explicit string type OpenSSL accepts a CN of more than 64 characters. */
static bool add_subject(X509 *cert, int nid, const char *text)
{
    return text == NULL || crypto.X509_NAME_add_entry_by_NID(
                               crypto.X509_get_subject_name(cert), nid, V_ASN1_UTF8STRING,
                               (const unsigned char *)text, -1, -1, 0);
}

static bool add_names(X509 *cert, const struct cert_spec *spec)
{
    char member[32];
    (void)snprintf(member, sizeof member, "coord-member-%" PRIu32, spec->member);
    GENERAL_NAMES *names = crypto.GENERAL_NAMES_new();
    bool ok = names != NULL && add_subject(cert, NID_organizationName, "Coord") &&
              add_subject(cert, NID_commonName, spec->member != 0 ? member : spec->common_name);
    if (ok && spec->member != 0)
        ok = push_name(names, GEN_DNS, spec->byzantine ? "coord-byzantine" : "coord-member") &&
             push_name(names, GEN_DNS, member);
    if (ok && spec->is_operator)
        ok = push_name(names, GEN_DNS, "coord-operator");
    for (int i = 0; ok && i < CERT_ALT_NAMES_MAX; i++)
        ok = push_name(names, GEN_DNS, spec->dns[i]) && push_name(names, GEN_URI, spec->uris[i]);
    if (ok && crypto.OPENSSL_sk_num((OPENSSL_STACK *)names) > 0)
        ok = crypto.X509_add1_ext_i2d(cert, NID_subject_alt_name, names, 0, 0) == 1;
    crypto.GENERAL_NAMES_free(names);
    return ok;
}

static bool set_dates(X509 *cert, const struct cert_spec *spec, int64_t days)
{
    time_t now = time(NULL);
    return crypto.ASN1_TIME_set(crypto.X509_getm_notBefore(cert),
                                spec->not_before != 0 ? spec->not_before
                                                      : now - CERT_BACKDATE_SECONDS) &&
           crypto.ASN1_TIME_set(crypto.X509_getm_notAfter(cert),
                                spec->not_after != 0 ? spec->not_after
                                                     : now + days * CERT_DAY_SECONDS);
}

/* For a CA, `issuer` is `subject`. */
static bool sign(struct cert_pair *subject, const struct cert_pair *issuer,
                 const struct cert_spec *spec, uint64_t *ret_serial)
{
    if (subject->key == NULL)
        subject->key = crypto.EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    crypto.X509_free(subject->cert);
    X509 *cert = subject->cert = crypto.X509_new();
    return cert != NULL && subject->key != NULL && crypto.X509_set_version(cert, X509_VERSION_3) &&
           crypto.RAND_bytes((unsigned char *)ret_serial, sizeof *ret_serial) == 1 &&
           crypto.ASN1_INTEGER_set_uint64(crypto.X509_get_serialNumber(cert), *ret_serial) &&
           set_dates(cert, spec, subject == issuer ? CERT_CA_DAYS : CERT_DAYS) &&
           add_names(cert, spec) &&
           crypto.X509_set_issuer_name(cert, crypto.X509_get_subject_name(issuer->cert)) &&
           crypto.X509_set_pubkey(cert, subject->key) &&
           add_usage(cert, issuer->cert, spec->server || spec->member != 0) &&
           crypto.X509_sign(cert, issuer->key, NULL) > 0;
}

static bool record(const char *ca_folder, const X509 *cert, uint64_t serial,
                   char why[CERT_WHY_BYTES])
{
    char issued[PATH_MAX], name[32];
    struct pem_file file = {.kind = PEM_KIND_CERT, .object = cert};
    (void)snprintf(name, sizeof name, "%016" PRIX64 ".pem", serial);
    return cert_path(issued, ca_folder, "issued", why) && cert_make_folder(issued, why) &&
           cert_path(file.path, issued, name, why) && pem_write(&file, 1, why);
}

static bool save(const char *folder, const struct cert_pair *subject, const X509 *ca, bool with_key,
                 char why[CERT_WHY_BYTES])
{
    struct pem_file files[] = {
        {.kind = PEM_KIND_KEY, .object = subject->key},
        {.kind = PEM_KIND_CERT, .object = ca},
        {.kind = PEM_KIND_CERT, .object = subject->cert},
    };
    return cert_path(files[0].path, folder, "key.pem", why) &&
           cert_path(files[1].path, folder, "ca.pem", why) &&
           cert_path(files[2].path, folder, "cert.pem", why) &&
           pem_write(files + !with_key, sizeof files / sizeof files[0] - !with_key, why);
}

static bool take_key(struct cert_pair *subject, bool is_ca, const char *folder,
                     const struct cert_spec *spec, char why[CERT_WHY_BYTES])
{
    char path[PATH_MAX];
    if (is_ca)
        return cert_pair_read(subject, folder, why);
    if (spec->request != NULL)
        subject->key = pem_read_public_key(spec->request, PEM_KIND_REQUEST, why);
    else if (cert_path(path, folder, "cert.pem", why))
        subject->key = pem_read_public_key(path, PEM_KIND_CERT, why);
    return subject->key != NULL;
}

bool cert_issue(const char *ca_folder, const char *folder, const struct cert_spec *spec,
                char why[CERT_WHY_BYTES])
{
    struct cert_pair ca = {0}, subject = {0};
    const struct cert_pair *issuer = ca_folder != NULL ? &ca : &subject;
    bool makes_key = !spec->keep_key && spec->request == NULL;
    uint64_t serial = 0;
    if (!crypto_load(why))
        return false;
    /* The record comes first: every certificate that exists can be revoked. */
    bool ok = (ca_folder == NULL || cert_pair_read(&ca, ca_folder, why)) &&
              (makes_key || take_key(&subject, ca_folder == NULL, folder, spec, why)) &&
              (sign(&subject, issuer, spec, &serial) ||
               cert_fail(why, "OpenSSL cannot make the certificate for %s", folder)) &&
              cert_make_folder(folder, why) &&
              (ca_folder == NULL || record(ca_folder, subject.cert, serial, why)) &&
              save(folder, &subject, issuer->cert, makes_key, why);
    cert_pair_release(&ca);
    cert_pair_release(&subject);
    return ok;
}
