/* security.c - see security.h. */
#include "tools/zookeeper/security.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#include "coordd/daemon/tls_files.h"
#include "libcoord/base/check.h"

_Static_assert((int)SECURITY_WHY_BYTES >= (int)TLS_WHY_BYTES, "tls_files.h writes as much");

struct security {
    const char *dir; /* borrowed */
    bool serves;
    int verify_mode;
    uint64_t version;           /* of the files that were read last */
    SSL_CTX *context;           /* owned */
    STACK_OF(X509_CRL) * lists; /* owned */
};

/* Java 8 and other old clients have only TLS 1.2. Without resumption, every connection shows its
 * certificate. */
static bool prepare(SSL_CTX *context, int verify_mode)
{
    (void)SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                           SSL_OP_IGNORE_UNEXPECTED_EOF);
    (void)SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_verify(context, verify_mode, NULL);
    return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) &&
           SSL_CTX_set_num_tickets(context, 0) &&
           X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
}

static void release(struct security *s)
{
    SSL_CTX_free(s->context);
    sk_X509_CRL_pop_free(s->lists, X509_CRL_free);
}

/* Otherwise the relay would look ready while every client refuses it. */
static bool clients_can_accept(const struct security *s, char *why)
{
    X509 *own = SSL_CTX_get0_certificate(s->context);
    const char *problem = X509_check_purpose(own, X509_PURPOSE_SSL_SERVER, 0) != 1
                              ? "is not a server's: it needs the key usage serverAuth"
                          : ASN1_TIME_cmp_time_t(X509_get0_notAfter(own), time(NULL)) == -1
                              ? "has expired"
                              : NULL;
    if (problem != NULL)
        (void)snprintf(why, SECURITY_WHY_BYTES, "%.240s/cert.pem: the certificate %s", s->dir,
                       problem);
    return problem == NULL;
}

static bool load(struct security *s, char *why)
{
    s->version = tls_files_version(s->dir);
    struct security fresh = *s;
    fresh.context = SSL_CTX_new(TLS_method());
    fresh.lists = NULL;
    (void)snprintf(why, SECURITY_WHY_BYTES, "OpenSSL cannot set up TLS; check its configuration");
    if (fresh.context != NULL && prepare(fresh.context, s->verify_mode) &&
        tls_files_read(fresh.context, s->dir, why) &&
        (!s->serves || clients_can_accept(&fresh, why)))
        fresh.lists = tls_files_revocations(s->dir, why);
    ERR_clear_error();
    if (fresh.lists == NULL) {
        release(&fresh);
        return false;
    }
    release(s);
    *s = fresh;
    return true;
}

struct security *security_new(const char *dir, const char *client_auth, char *why)
{
    struct security *s = check_calloc(1, sizeof *s);
    s->dir = dir;
    s->serves = client_auth != NULL;
    s->verify_mode = s->serves && strcmp(client_auth, "none") == 0 ? SSL_VERIFY_NONE
                     : !s->serves || strcmp(client_auth, "want") == 0
                         ? SSL_VERIFY_PEER
                         : SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    if (load(s, why))
        return s;
    free(s);
    return NULL;
}

void security_free(struct security *s)
{
    if (s != NULL)
        release(s);
    free(s);
}

enum security_change security_reload(struct security *s, char *why)
{
    if (tls_files_version(s->dir) == s->version)
        return SECURITY_SAME;
    return load(s, why) ? SECURITY_LOADED : SECURITY_UNUSABLE;
}

static SSL *begin(struct security *s, int fd)
{
    SSL *ssl = SSL_new(s->context);
    CHECK(ssl != NULL && SSL_set_fd(ssl, fd) == 1);
    return ssl;
}

SSL *security_accept(struct security *s, int fd)
{
    SSL *ssl = begin(s, fd);
    SSL_set_accept_state(ssl);
    return ssl;
}

SSL *security_connect(struct security *s, int fd, const char *host)
{
    SSL *ssl = begin(s, fd);
    X509_VERIFY_PARAM *expected = SSL_get0_param(ssl);
    CHECK(X509_VERIFY_PARAM_set1_ip_asc(expected, host) == 1 ||
          X509_VERIFY_PARAM_set1_host(expected, host, 0) == 1);
    ERR_clear_error();
    SSL_set_connect_state(ssl);
    return ssl;
}

/* The lists come from the operator's folder, as the CAs do, so their signatures add nothing. */
bool security_is_revoked(const struct security *s, const SSL *ssl)
{
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    X509_REVOKED *entry;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        for (int j = 0; j < sk_X509_CRL_num(s->lists); j++) {
            X509_CRL *list = sk_X509_CRL_value(s->lists, j);
            if (X509_CRL_get0_by_cert(list, &entry, sk_X509_value(chain, i)) == 1)
                return true;
        }
    }
    return false;
}

/* The attributes that have a keyword in RFC 2253, section 2.3. */
static const char *keyword_of(const ASN1_OBJECT *type)
{
    static const struct {
        int nid;
        const char *keyword;
    } known[] = {
        {NID_commonName, "CN"},
        {NID_localityName, "L"},
        {NID_stateOrProvinceName, "ST"},
        {NID_organizationName, "O"},
        {NID_organizationalUnitName, "OU"},
        {NID_countryName, "C"},
        {NID_streetAddress, "STREET"},
        {NID_domainComponent, "DC"},
        {NID_userId, "UID"},
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (known[i].nid == OBJ_obj2nid(type))
            return known[i].keyword;
    return NULL;
}

/* Another attribute is a dotted number, and its value the encoding in lower-case hexadecimal. */
static bool print_attribute(BIO *out, const X509_NAME_ENTRY *entry)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = keyword_of(type);
    char number[128], *text;
    unsigned long flags = ASN1_STRFLGS_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB;
    if (keyword != NULL)
        return BIO_printf(out, "%s=", keyword) > 0 && ASN1_STRING_print_ex(out, value, flags) >= 0;
    long start = BIO_pending(out);
    if (OBJ_obj2txt(number, sizeof number, type, 1) >= (int)sizeof number ||
        BIO_printf(out, "%s=", number) <= 0 ||
        ASN1_STRING_print_ex(out, value, flags | ASN1_STRFLGS_DUMP_ALL) < 0)
        return false;
    for (long at = BIO_get_mem_data(out, &text); at-- > start;)
        text[at] = (char)tolower((unsigned char)text[at]);
    return true;
}

/* RFC 2253 in the spelling of Java, in which existing ACLs are written. */
char *security_subject(const SSL *ssl)
{
    const X509 *certificate = SSL_get0_peer_certificate(ssl);
    if (certificate == NULL)
        return NULL;
    const X509_NAME *name = X509_get_subject_name(certificate);
    BIO *out = BIO_new(BIO_s_mem());
    bool good = out != NULL;
    for (int i = X509_NAME_entry_count(name) - 1, set = -1; good && i >= 0; i--) {
        const X509_NAME_ENTRY *entry = X509_NAME_get_entry(name, i);
        if (set >= 0)
            good = BIO_puts(out, X509_NAME_ENTRY_set(entry) == set ? "+" : ",") > 0;
        set = X509_NAME_ENTRY_set(entry);
        good = good && print_attribute(out, entry);
    }
    char *text = NULL;
    long length = good ? BIO_get_mem_data(out, &text) : 0;
    char *subject = length > 0 ? check_strndup(text, (size_t)length) : NULL;
    BIO_free(out);
    ERR_clear_error();
    return subject;
}
