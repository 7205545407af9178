/* tls.c - see tls.h. The context and the revocation lists are replaced independently, so a
 * botched renewal does not hold up a revocation. */
#define _GNU_SOURCE
#include "coordd/net/tls.h"

#include <pthread.h>
#include <string.h>

#include "coordd/daemon/tls_files.h"
#include "coordd/net/shim/connection.h"
#include "coordd/net/tls_admitted.h"
#include "libcoord/base/check.h"
#include "libcoord/base/validity.h"

struct tls {
    char *dir; /* owned */
    uint32_t self;
    bool required, byzantine;
    uint64_t version;               /* the files' version when they were last read */
    _Atomic uint64_t lists_version; /* of `lists`, when the connections were last checked */
    /* Why the certificate files and the lists, as last read, are not in use; "" if they are. */
    char context_why[TLS_WHY_BYTES], lists_why[TLS_WHY_BYTES];
    STACK_OF(X509) * chain;        /* owned: this member's certificate and its CAs */
    STACK_OF(X509) * cas;          /* owned: the CAs of the last context from read_context */
    struct tls_lists *lists;       /* owned */
    struct tls_admitted *admitted; /* owned; only a Byzantine member loads it */
    _Atomic int64_t not_after;     /* UNIX time; the earliest of `chain` */
    _Atomic int64_t not_before;    /* the start of that same certificate */

    pthread_mutex_t mutex; /* guards the fields below; their writer may read them without it */
    SSL_CTX *context;      /* owned reference */
    struct tls_members members;
};

bool tls_is_chain_revoked(struct tls *t, const STACK_OF(X509) * chain)
{
    for (int i = 0; i < sk_X509_num(chain); i++) {
        if (tls_lists_revoke(t->lists, chain, i))
            return true;
    }
    return false;
}

static bool is_peer_revoked(void *tls, const SSL *ssl)
{
    return tls_is_chain_revoked(tls, SSL_get0_verified_chain(ssl));
}

static bool is_peer_unadmitted(void *tls, const SSL *ssl)
{
    const struct tls *t = tls;
    return !tls_admitted_has(t->admitted, SSL_get0_peer_certificate(ssl));
}

/* ---- reloading ---- */

/* Puts a new context in use, unless its certificate has expired or is revoked. Takes `context` over
 * in either case. */
static void replace_context(struct tls *t, SSL_CTX *context, const struct tls_members *members)
{
    STACK_OF(X509) *chain = tls_files_chain(context);
    SSL_CTX *old = t->context;
    if (chain == NULL || tls_lists_revoke(t->lists, chain, 0)) {
        (void)snprintf(t->context_why, TLS_WHY_BYTES, "%.240s/cert.pem: the certificate %s", t->dir,
                       chain == NULL ? "has expired" : "is revoked");
        sk_X509_pop_free(chain, X509_free);
        SSL_CTX_free(context);
        return;
    }
    int64_t start = 0, end = INT64_MAX;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        int64_t own = tls_seconds(X509_get0_notAfter(sk_X509_value(chain, i)));
        if (own < end) {
            start = tls_seconds(X509_get0_notBefore(sk_X509_value(chain, i)));
            end = own;
        }
    }
    t->not_before = start;
    t->not_after = end;
    sk_X509_pop_free(t->chain, X509_free);
    t->chain = chain;
    (void)pthread_mutex_lock(&t->mutex);
    t->context = context;
    t->members = *members;
    (void)pthread_mutex_unlock(&t->mutex);
    SSL_CTX_free(old);
}

static bool reload_lists(struct tls *t)
{
    t->lists_why[0] = '\0';
    STACK_OF(X509_CRL) *lists = tls_files_revocations(t->dir, t->lists_why);
    if (lists != NULL)
        tls_lists_set_file(t->lists, lists);
    return lists != NULL;
}

/* Returns whether a Byzantine member's new context has another key. The other members have pinned
 * the key that is in use, and would refuse the next link. */
static bool changes_pinned_key(const struct tls *t, const SSL_CTX *context)
{
    return t->byzantine && t->context != NULL &&
           EVP_PKEY_eq(SSL_CTX_get0_privatekey(context), SSL_CTX_get0_privatekey(t->context)) != 1;
}

static SSL_CTX *read_context(struct tls *t, const struct tls_members *members)
{
    t->context_why[0] = '\0';
    SSL_CTX *context = tls_files_context(t->dir, members, t->self, t->context_why);
    if (context != NULL && changes_pinned_key(t, context)) {
        (void)snprintf(t->context_why, TLS_WHY_BYTES,
                       "%.200s/key.pem: a member of a Byzantine cell keeps its key, and a new one "
                       "is for `coordctl member replace`",
                       t->dir);
        SSL_CTX_free(context);
        return NULL;
    }
    if (context != NULL) {
        sk_X509_pop_free(t->cas, X509_free);
        t->cas = tls_files_cas(context);
    }
    return context;
}

uint32_t tls_settle(struct tls *t)
{
    tls_lists_settle(t->lists, t->cas);
    if (t->lists_version == tls_lists_version(t->lists))
        return 0;
    t->lists_version = tls_lists_version(t->lists);
    return connections_cut(t, is_peer_revoked);
}

struct tls_reload tls_reload_for(struct tls *t, const struct tls_members *members)
{
    struct tls_reload r = {.loaded = false};
    uint64_t version = tls_files_version(t->dir);
    bool changed = version != t->version || t->context == NULL;
    bool reads_context = changed || t->context_why[0] != '\0';
    bool reads_lists = changed || t->lists_why[0] != '\0';
    t->version = version;
    SSL_CTX *fresh = reads_context ? read_context(t, members) : NULL;
    bool has_read_lists = reads_lists && reload_lists(t);
    r.cut = tls_settle(t);
    if (t->byzantine && tls_admitted_reload(t->admitted))
        r.unadmitted = connections_cut(t, is_peer_unadmitted);
    if (fresh != NULL)
        replace_context(t, fresh, members);
    r.outdated = has_read_lists && tls_lists_outdate_file(t->lists);
    memcpy(r.why, t->lists_why[0] != '\0' ? t->lists_why : t->context_why, sizeof r.why);
    if (r.why[0] == '\0')
        (void)snprintf(r.why, sizeof r.why, "%s", tls_admitted_why(t->admitted));
    r.loaded = (reads_context || reads_lists) && r.why[0] == '\0';
    return r;
}

struct tls_reload tls_reload(struct tls *t)
{
    struct tls_members members = t->members;
    return tls_reload_for(t, &members);
}

bool tls_set_members(struct tls *t, const struct tls_members *members)
{
    if (tls_member_of(members, sk_X509_value(t->chain, 0), t->self) != t->self)
        return false;
    (void)pthread_mutex_lock(&t->mutex);
    t->members = *members;
    (void)pthread_mutex_unlock(&t->mutex);
    return true;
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
    t->self = self;
    t->required = required;
    t->byzantine = members->byzantine;
    t->lists = tls_lists_new();
    t->admitted = tls_admitted_new(t->dir);
    CHECK(pthread_mutex_init(&t->mutex, NULL) == 0);
    const struct tls_reload first = tls_reload_for(t, members);
    if (first.loaded)
        return t;
    memcpy(why, t->context_why[0] != '\0' ? t->context_why : first.why, TLS_WHY_BYTES);
    tls_free(t);
    return NULL;
}

bool tls_recall_admitted(struct tls *t, const char *data_dir, char why[TLS_WHY_BYTES])
{
    if (!t->byzantine || tls_admitted_recall(t->admitted, data_dir))
        return true;
    (void)snprintf(why, TLS_WHY_BYTES, "%s", tls_admitted_why(t->admitted));
    return false;
}

void tls_free(struct tls *t)
{
    if (t == NULL)
        return;
    SSL_CTX_free(t->context);
    sk_X509_pop_free(t->chain, X509_free);
    sk_X509_pop_free(t->cas, X509_free);
    tls_lists_free(t->lists);
    tls_admitted_free(t->admitted);
    (void)pthread_mutex_destroy(&t->mutex);
    free(t->dir);
    free(t);
}

struct tls_lists *tls_lists(struct tls *t)
{
    return t->lists;
}

void tls_report(struct tls *t, struct tls_report *report)
{
    const char *const refusals[] = {t->lists_why, t->context_why, tls_admitted_why(t->admitted)};
    (void)snprintf(report->admitted_hash, sizeof report->admitted_hash, "%s",
                   tls_admitted_hash(t->admitted));
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        if (refusals[i][0] != '\0')
            tls_report_warn(report, "a file was refused, and a restart would fail: %s",
                            refusals[i]);
    }
    if (tls_admitted_mark_why(t->admitted)[0] != '\0')
        tls_report_warn(report, "a restart would not know whether admitted.txt is needed: %s",
                        tls_admitted_mark_why(t->admitted));
    if (tls_is_chain_revoked(t, t->chain))
        tls_report_warn(report, "its own certificate is revoked; renew it or remove the member");
    for (int i = 1; i < sk_X509_num(t->chain); i++)
        tls_report_ca(report, sk_X509_value(t->chain, i), NULL);
    for (int i = 0; i < sk_X509_num(t->cas); i++) {
        const X509 *ca = sk_X509_value(t->cas, i);
        /* An expired CA of `cas` gets a warning only if it is in this member's chain, above. */
        if (tls_days_until(tls_seconds(X509_get0_notAfter(ca))) >= 0)
            tls_report_ca(report, ca, t->cas);
    }
    tls_lists_report(t->lists, t->cas, report);
}

/* ---- any thread ---- */

enum tls_mode tls_mode(const struct tls *t)
{
    if (t == NULL)
        return TLS_OFF;
    return t->required ? TLS_REQUIRE : TLS_ALLOW;
}

bool tls_is_byzantine(const struct tls *t)
{
    return t != NULL && t->byzantine;
}

int64_t tls_not_after(struct tls *t)
{
    return t->not_after;
}

int64_t tls_not_before(struct tls *t)
{
    return t->not_before;
}

bool tls_ends_soon(struct tls *t)
{
    return validity_ends_soon(t->not_before, t->not_after, time(NULL));
}

int32_t tls_days_left(struct tls *t)
{
    return tls_days_until(t->not_after);
}

struct tls_socket *tls_begin(struct tls *t, int fd, bool accepts)
{
    (void)pthread_mutex_lock(&t->mutex);
    struct tls_socket *s = tls_socket_new(t->context, fd, accepts);
    (void)pthread_mutex_unlock(&t->mutex);
    return s;
}

const char *tls_check_peer(struct tls *t, const struct tls_socket *s,
                           char principal[TLS_NAME_BYTES], enum reason *reason)
{
    const SSL *ssl = tls_socket_ssl(s);
    const X509 *cert = SSL_get0_peer_certificate(ssl);
    principal[0] = '\0';
    if (cert == NULL)
        return "is missing: no certificate was sent; COORD_TLS needs cert.pem and key.pem";
    (void)pthread_mutex_lock(&t->mutex);
    const char *error = tls_principal_of(&t->members, cert, principal);
    (void)pthread_mutex_unlock(&t->mutex);
    if (SSL_get_verify_result(ssl) != X509_V_OK)
        return tls_error_text(SSL_get_verify_result(ssl));
    tls_lists_see_chain(t->lists, SSL_get0_verified_chain(ssl));
    if (is_peer_revoked(t, ssl))
        return tls_error_text(X509_V_ERR_CERT_REVOKED);
    if (error == NULL && is_peer_unadmitted(t, ssl))
        error = tls_admitted_refusal(t->admitted, reason);
    return error;
}

void tls_recheck_peer(struct tls *t, struct tls_socket *s)
{
    if (is_peer_revoked(t, tls_socket_ssl(s)) || is_peer_unadmitted(t, tls_socket_ssl(s)))
        tls_socket_cut(s);
}

bool tls_peer_is_member(struct tls *t, const struct tls_socket *s, uint32_t id)
{
    (void)pthread_mutex_lock(&t->mutex);
    uint32_t found = tls_member_of(&t->members, SSL_get0_peer_certificate(tls_socket_ssl(s)), id);
    (void)pthread_mutex_unlock(&t->mutex);
    return found != 0;
}

bool tls_knows_member(struct tls *t, uint32_t id)
{
    char name[TLS_NAME_BYTES];
    (void)pthread_mutex_lock(&t->mutex);
    bool listed = tls_member_name(&t->members, id, name);
    (void)pthread_mutex_unlock(&t->mutex);
    return listed;
}

void tls_advise_on_member(struct tls *t, uint32_t id, char *why, size_t why_bytes)
{
    char name[TLS_NAME_BYTES];
    size_t length = strlen(why);
    (void)pthread_mutex_lock(&t->mutex);
    bool has_list = t->members.count > 0, listed = tls_member_name(&t->members, id, name);
    (void)pthread_mutex_unlock(&t->mutex);
    if (id != 0 && !listed)
        (void)snprintf(why + length, why_bytes - length,
                       "; add %u to the setting tls_members of member %u", id, t->self);
    else if (id != 0 && has_list)
        (void)snprintf(why + length, why_bytes - length, "; tls_members of member %u has %u=%s",
                       t->self, id, name);
}

/* ---- forwarded clients ---- */

const char *tls_check_chain(struct tls *t, const STACK_OF(X509) * chain,
                            char principal[TLS_NAME_BYTES], bool *ret_is_member)
{
    const X509 *cert = sk_X509_value(chain, 0);
    principal[0] = '\0';
    if (cert == NULL)
        return "was not forwarded";
    (void)pthread_mutex_lock(&t->mutex);
    const char *error = tls_principal_of(&t->members, cert, principal);
    *ret_is_member = tls_member_of(&t->members, cert, 0) != 0;
    (void)pthread_mutex_unlock(&t->mutex);
    tls_lists_see_chain(t->lists, chain);
    return tls_is_chain_revoked(t, chain) ? tls_error_text(X509_V_ERR_CERT_REVOKED) : error;
}

uint64_t tls_revocations_version(const struct tls *t)
{
    return t != NULL ? t->lists_version : 0;
}
