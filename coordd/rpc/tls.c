/* tls.c - see tls.h. The context and the revocation lists are replaced independently, so a
 * botched renewal does not hold up a revocation. */
#define _GNU_SOURCE
#include "coordd/rpc/tls.h"

#include <pthread.h>
#include <time.h>

#include "coordd/rpc/connection.h"
#include "coordd/rpc/tls_files.h"
#include "libcoord/base/check.h"

enum { DAY_S = 86400 };

struct tls {
    char *dir; /* owned */
    struct tls_members members;
    uint32_t self;
    bool required;
    uint64_t version; /* of the files when they were last read */
    bool context_stale, lists_stale;
    _Atomic int64_t not_after; /* UNIX time */

    pthread_mutex_t mutex;      /* for the rest */
    SSL_CTX *context;           /* owned reference */
    STACK_OF(X509_CRL) * lists; /* owned */
};

static bool is_revoked(struct tls *t, X509 *cert)
{
    bool revoked = false;
    (void)pthread_mutex_lock(&t->mutex);
    for (int i = 0; i < sk_X509_CRL_num(t->lists); i++)
        revoked |= X509_CRL_get0_by_cert(sk_X509_CRL_value(t->lists, i), NULL, cert) == 1;
    (void)pthread_mutex_unlock(&t->mutex);
    return revoked;
}

static bool is_peer_revoked(void *tls, const SSL *ssl)
{
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        if (is_revoked(tls, sk_X509_value(chain, i)))
            return true;
    }
    return false;
}

/* Takes `context` over. */
static bool replace_context(struct tls *t, SSL_CTX *context, char *why)
{
    X509 *cert = SSL_CTX_get0_certificate(context);
    SSL_CTX *old = t->context;
    struct tm end;
    if (is_revoked(t, cert)) {
        (void)snprintf(why, TLS_WHY_BYTES, "%.240s/cert.pem: the certificate is revoked", t->dir);
        SSL_CTX_free(context);
        return false;
    }
    if (ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end))
        t->not_after = timegm(&end);
    (void)pthread_mutex_lock(&t->mutex);
    t->context = context;
    (void)pthread_mutex_unlock(&t->mutex);
    SSL_CTX_free(old);
    return true;
}

static bool is_older(const X509_CRL *a, const X509_CRL *b)
{
    ASN1_INTEGER *of_a = X509_CRL_get_ext_d2i(a, NID_crl_number, NULL, NULL);
    ASN1_INTEGER *of_b = X509_CRL_get_ext_d2i(b, NID_crl_number, NULL, NULL);
    int order = of_a != NULL && of_b != NULL
                    ? ASN1_INTEGER_cmp(of_a, of_b)
                    : ASN1_TIME_compare(X509_CRL_get0_lastUpdate(a), X509_CRL_get0_lastUpdate(b));
    ASN1_INTEGER_free(of_a);
    ASN1_INTEGER_free(of_b);
    return order < 0;
}

/* Adds the old lists that have no successor from their CA: a folder that is replaced, rolled back
 * or unmounted must not readmit anybody. Returns false if a list was rolled back. */
static bool keep_unreplaced(STACK_OF(X509_CRL) * lists, const STACK_OF(X509_CRL) * old,
                            SSL_CTX *context)
{
    bool current = true;
    int count = sk_X509_CRL_num(lists);
    for (int i = 0; i < sk_X509_CRL_num(old); i++) {
        X509_CRL *previous = sk_X509_CRL_value(old, i);
        bool found = false, replaced = false;
        for (int j = 0; j < count && !replaced; j++) {
            X509_CRL *list = sk_X509_CRL_value(lists, j);
            if (X509_CRL_cmp(list, previous) == 0 && /* the same issuer name */
                tls_files_one_signer(context, list, previous)) {
                found = true;
                replaced = !is_older(list, previous);
            }
        }
        if (!replaced)
            CHECK(X509_CRL_up_ref(previous) && sk_X509_CRL_push(lists, previous) > 0);
        current = current && (replaced || !found);
    }
    return current;
}

static bool reload_lists(struct tls *t, SSL_CTX *context, struct tls_reload *r)
{
    STACK_OF(X509_CRL) *old = t->lists;
    STACK_OF(X509_CRL) *lists = tls_files_revocations(t->dir, context, r->why);
    if (lists == NULL)
        return false;
    bool current = keep_unreplaced(lists, old, context);
    if (!current)
        (void)snprintf(
            r->why, TLS_WHY_BYTES,
            "%.240s/crl.pem: older than the list in force; restore the newer one before a restart",
            t->dir);
    (void)pthread_mutex_lock(&t->mutex);
    t->lists = lists;
    (void)pthread_mutex_unlock(&t->mutex);
    sk_X509_CRL_pop_free(old, X509_CRL_free);
    r->cut = connections_cut(t, is_peer_revoked);
    return current;
}

struct tls_reload tls_reload(struct tls *t)
{
    struct tls_reload r = {.loaded = false};
    uint64_t version = tls_files_version(t->dir);
    if (version != t->version || t->context == NULL)
        t->context_stale = t->lists_stale = true;
    if (!t->context_stale && !t->lists_stale)
        return r;
    t->version = version;
    SSL_CTX *fresh =
        t->context_stale ? tls_files_context(t->dir, &t->members, t->self, r.why) : NULL;
    SSL_CTX *newest = fresh != NULL ? fresh : t->context;
    if (t->lists_stale && newest != NULL)
        t->lists_stale = !reload_lists(t, newest, &r);
    if (fresh != NULL)
        t->context_stale = !replace_context(t, fresh, r.why);
    r.loaded = !t->context_stale && !t->lists_stale;
    return r;
}

struct tls *tls_new(const char *dir, const struct tls_members *members, uint32_t self,
                    bool required, char why[TLS_WHY_BYTES])
{
    /* A thread of gRPC may still close a connection while the process exits. */
    if (OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) != 1) {
        (void)snprintf(why, TLS_WHY_BYTES,
                       "OpenSSL cannot be initialized; check its configuration");
        return NULL;
    }
    struct tls *t = check_calloc(1, sizeof *t);
    t->dir = check_strdup(dir);
    t->members = *members;
    t->self = self;
    t->required = required;
    CHECK(pthread_mutex_init(&t->mutex, NULL) == 0);
    struct tls_reload first = tls_reload(t);
    if (first.loaded)
        return t;
    (void)snprintf(why, TLS_WHY_BYTES, "%s", first.why);
    tls_free(t);
    return NULL;
}

void tls_free(struct tls *t)
{
    if (t == NULL)
        return;
    SSL_CTX_free(t->context);
    sk_X509_CRL_pop_free(t->lists, X509_CRL_free);
    (void)pthread_mutex_destroy(&t->mutex);
    free(t->dir);
    free(t);
}

enum tls_mode tls_mode(const struct tls *t)
{
    if (t == NULL)
        return TLS_OFF;
    return t->required ? TLS_REQUIRE : TLS_ALLOW;
}

int32_t tls_days_left(struct tls *t)
{
    int64_t left_s = t->not_after - time(NULL);
    return (int32_t)(left_s / DAY_S) - (left_s < 0);
}

struct tls_socket *tls_begin(struct tls *t, int fd, bool accepts)
{
    (void)pthread_mutex_lock(&t->mutex);
    struct tls_socket *s = tls_socket_new(t->context, fd, accepts);
    (void)pthread_mutex_unlock(&t->mutex);
    return s;
}

const char *tls_check_peer(struct tls *t, const struct tls_socket *s,
                           char principal[TLS_NAME_BYTES])
{
    const SSL *ssl = tls_socket_ssl(s);
    const X509 *cert = SSL_get0_peer_certificate(ssl);
    principal[0] = '\0';
    if (cert == NULL)
        return "is missing: no certificate was sent; COORD_TLS needs cert.pem and key.pem";
    const char *flaw = tls_principal_of(&t->members, cert, principal);
    if (SSL_get_verify_result(ssl) != X509_V_OK)
        return tls_flaw(SSL_get_verify_result(ssl));
    return is_peer_revoked(t, ssl) ? tls_flaw(X509_V_ERR_CERT_REVOKED) : flaw;
}

void tls_recheck_peer(struct tls *t, struct tls_socket *s)
{
    if (is_peer_revoked(t, tls_socket_ssl(s)))
        tls_socket_cut(s);
}

bool tls_peer_is_member(const struct tls *t, const struct tls_socket *s, uint32_t id)
{
    return tls_member_of(&t->members, SSL_get0_peer_certificate(tls_socket_ssl(s)), id) != 0;
}
