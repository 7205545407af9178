/* tls_files.c - see tls_files.h. */
#define _GNU_SOURCE
#include "coordd/daemon/tls_files.h"

#include <fcntl.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/tls_key.h"
#include "libcoord/files/text_file.h"
#include "libcoord/system/tls_path.h"

struct file {
    char path[TLS_PATH_BYTES];
    char *why; /* borrowed */
};

static void file_name(struct file *f, const char *dir, enum tls_file which, char *why)
{
    (void)tls_path(dir, which, f->path);
    f->why = why;
}

static bool fail(const struct file *f, const char *text, const char *more)
{
    (void)snprintf(f->why, TLS_WHY_BYTES, "%.240s: %.120s%.140s", f->path, text, more);
    return false;
}

uint64_t tls_file_version(uint64_t seed, const char *path)
{
    struct stat s = {0};
    (void)stat(path, &s);
    const int64_t facts[] = {(int64_t)s.st_ino, s.st_size, s.st_ctim.tv_sec, s.st_ctim.tv_nsec};
    return hash_bytes(seed, slice_of(facts, sizeof facts));
}

uint64_t tls_files_version(const char *dir)
{
    uint64_t version = 0;
    for (enum tls_file i = 0; i <= TLS_FILE_CRL; i++) {
        struct file f;
        file_name(&f, dir, i, NULL);
        version = tls_file_version(version, f.path);
    }
    return version;
}

const char *tls_error_text(long error)
{
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return "has expired (or its CA has): renew it with `coordctl cert renew`";
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return "is not yet valid: check its dates and the clocks";
    case X509_V_ERR_CERT_REVOKED:
        return "is revoked";
    case X509_V_ERR_INVALID_PURPOSE:
        return "has the wrong key usage: clients need clientAuth, members also serverAuth";
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
    case X509_V_ERR_CA_MD_TOO_WEAK:
        return "has a key or a signature that is too weak";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return "is signed by an unknown CA, not by one in this cell's ca.pem";
    default:
        return "has an invalid chain: check it with `openssl verify`";
    }
}

/* ---- reading ---- */

static BIO *open_file(const struct file *f, bool secret)
{
    struct stat s;
    FILE *stream = NULL;
    int fd = open(f->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (fd < 0 || fstat(fd, &s) != 0)
        (void)fail(f, strerror(errno), "");
    else if (!S_ISREG(s.st_mode) || s.st_size > TLS_FILE_BYTES_MAX)
        (void)fail(f, "not a regular file of at most 16 MiB", "");
    else if (secret && (s.st_mode & S_IRWXO) != 0)
        (void)fail(f, "its mode leaves it open to others; run chmod 600 on it", "");
    else if (text_file_begins_wide(fd))
        (void)fail(f, TEXT_FILE_ERROR, "");
    else
        CHECK((stream = fdopen(fd, "r")) != NULL);
    if (stream == NULL && fd >= 0)
        (void)close(fd);
    return stream == NULL ? NULL : BIO_new_fp(stream, BIO_CLOSE);
}

BIO *tls_file_open(const char *path, char *why)
{
    struct file f;
    (void)snprintf(f.path, sizeof f.path, "%s", path);
    f.why = why;
    return open_file(&f, false);
}

/* Given as the passphrase, so that OpenSSL does not ask on the terminal. */
static char no_passphrase[] = "";

/* Passes each PEM block to `take`, which returns whether it used it. */
static bool read_blocks(const struct file *f, const char *kind, bool (*take)(void *, X509_INFO *),
                        void *to)
{
    BIO *bio = open_file(f, false);
    bool found = false;
    if (bio == NULL)
        return false;
    STACK_OF(X509_INFO) *blocks = PEM_X509_INFO_read_bio(bio, NULL, NULL, no_passphrase);
    for (int i = 0; i < sk_X509_INFO_num(blocks); i++)
        found |= take(to, sk_X509_INFO_value(blocks, i));
    sk_X509_INFO_pop_free(blocks, X509_INFO_free);
    BIO_free(bio);
    return found || fail(f, "incomplete, or not a usable PEM ", kind);
}

static bool take_ca(void *context, X509_INFO *block)
{
    return block->x509 != NULL && X509_STORE_add_cert(SSL_CTX_get_cert_store(context), block->x509);
}

static bool take_own(void *context, X509_INFO *block)
{
    if (block->x509 == NULL)
        return false;
    if (SSL_CTX_get0_certificate(context) == NULL)
        return SSL_CTX_use_certificate(context, block->x509) == 1;
    return SSL_CTX_add1_chain_cert(context, block->x509) == 1;
}

static bool take_list(void *lists, X509_INFO *block)
{
    if (block->crl == NULL)
        return false;
    CHECK(sk_X509_CRL_push(lists, block->crl) > 0);
    block->crl = NULL;
    return true;
}

static bool read_key(const struct file *f, SSL_CTX *context)
{
    BIO *bio = open_file(f, true);
    if (bio == NULL)
        return false;
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, NULL, no_passphrase);
    BIO_free(bio);
    if (key == NULL)
        return fail(f, "incomplete, encrypted, or not a PEM private key", "");
    char group[TLS_KEY_GROUP_BYTES] = "";
    (void)EVP_PKEY_get_group_name(key, group, sizeof group, NULL);
    bool supported = tls_key_is_supported(EVP_PKEY_get0_type_name(key), group);
    bool fits =
        SSL_CTX_use_PrivateKey(context, key) == 1 && SSL_CTX_check_private_key(context) == 1;
    EVP_PKEY_free(key);
    if (!supported)
        return fail(f, TLS_KEY_UNSUPPORTED, "");
    return fits || fail(f, "the key does not match the certificate in cert.pem", "");
}

bool tls_files_read(SSL_CTX *context, const char *dir, char *why)
{
    struct file ca, cert, key;
    file_name(&ca, dir, TLS_FILE_CA, why);
    file_name(&cert, dir, TLS_FILE_CERT, why);
    file_name(&key, dir, TLS_FILE_KEY, why);
    return read_blocks(&ca, "certificate", take_ca, context) &&
           read_blocks(&cert, "certificate", take_own, context) && read_key(&key, context);
}

/* ---- the context ---- */

static X509_STORE_CTX *begin_check(SSL_CTX *context)
{
    STACK_OF(X509) *chain = NULL;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    (void)SSL_CTX_get0_chain_certs(context, &chain);
    CHECK(check != NULL && X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context),
                                               SSL_CTX_get0_certificate(context), chain));
    return check;
}

static bool check_chain(const struct file *f, SSL_CTX *context, int purpose)
{
    X509_STORE_CTX *check = begin_check(context);
    bool valid = (X509_STORE_CTX_set_purpose(check, purpose) && X509_verify_cert(check) == 1) ||
                 fail(f, "the certificate ", tls_error_text(X509_STORE_CTX_get_error(check)));
    X509_STORE_CTX_free(check);
    return valid;
}

static bool check_name(const struct file *f, SSL_CTX *context, const struct tls_members *members,
                       uint32_t self)
{
    char name[TLS_NAME_BYTES], text[TLS_NAME_BYTES];
    if (tls_member_of(members, SSL_CTX_get0_certificate(context), self) == self)
        return true;
    if (tls_names_byzantine(SSL_CTX_get0_certificate(context)) != members->byzantine)
        return fail(f, "the certificate is for another kind of cell: ",
                    members->byzantine ? "this one is Byzantine"
                                       : "this one was initialised without --byzantine, and a "
                                         "cell cannot change its kind");
    bool listed = tls_member_name(members, self, name);
    (void)snprintf(text, sizeof text, "not a certificate of member %u: %s", self,
                   listed ? "it lacks the DNS name " : "tls_members does not list that id");
    return fail(f, text, listed ? name : "");
}

/* Verifies the peer's chain, but lets the handshake go on. The first error becomes the result of
 * SSL_get_verify_result. */
static int verify_and_continue(X509_STORE_CTX *check, void *unused)
{
    (void)unused;
    if (X509_verify_cert(check) != 1 && X509_STORE_CTX_get_error(check) == X509_V_OK)
        X509_STORE_CTX_set_error(check, X509_V_ERR_UNSPECIFIED);
    ERR_clear_error();
    return 1;
}

static const unsigned char alpn_h2[] = {2, 'h', '2'};

static int select_h2(SSL *ssl, const unsigned char **ret, unsigned char *ret_length,
                     const unsigned char *offered, unsigned length, void *unused)
{
    unsigned char *chosen = NULL;
    (void)ssl;
    (void)unused;
    if (SSL_select_next_proto(&chosen, ret_length, alpn_h2, sizeof alpn_h2, offered, length) !=
        OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    *ret = chosen;
    return SSL_TLSEXT_ERR_OK;
}

/* Creates a context for TLS 1.3. It overrides the versions in openssl.cnf, which are defaults for
 * other programs and may exclude TLS 1.3. */
static SSL_CTX *context_new(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (context == NULL)
        return NULL;
    (void)SSL_CTX_clear_options(context, SSL_OP_NO_TLSv1_3);
    CHECK(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) &&
          SSL_CTX_set_max_proto_version(context, 0) && SSL_CTX_set_num_tickets(context, 0) &&
          SSL_CTX_set_alpn_protos(context, alpn_h2, sizeof alpn_h2) == 0);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    /* ca.pem may hold an intermediate CA without its root. */
    (void)X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_alpn_select_cb(context, select_h2, NULL);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_cert_verify_callback(context, verify_and_continue, NULL);
    return context;
}

SSL_CTX *tls_files_context(const char *dir, const struct tls_members *members, uint32_t self,
                           char *why)
{
    struct file cert;
    SSL_CTX *context = context_new();
    if (context == NULL) {
        (void)snprintf(why, TLS_WHY_BYTES, "OpenSSL cannot set up TLS; check its configuration");
        ERR_clear_error();
        return NULL;
    }
    file_name(&cert, dir, TLS_FILE_CERT, why);
    bool usable = tls_files_read(context, dir, why) &&
                  check_chain(&cert, context, X509_PURPOSE_SSL_CLIENT) &&
                  check_name(&cert, context, members, self) &&
                  check_chain(&cert, context, X509_PURPOSE_SSL_SERVER);
    ERR_clear_error();
    if (usable)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

STACK_OF(X509) * tls_files_chain(SSL_CTX *context)
{
    X509_STORE_CTX *check = begin_check(context);
    STACK_OF(X509) *chain = X509_verify_cert(check) == 1 ? X509_STORE_CTX_get1_chain(check) : NULL;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return chain;
}

STACK_OF(X509) * tls_files_cas(SSL_CTX *context)
{
    STACK_OF(X509) *cas = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context)), *sent = NULL;
    (void)SSL_CTX_get0_chain_certs(context, &sent);
    CHECK(cas != NULL && X509_add_certs(cas, sent, X509_ADD_FLAG_UP_REF));
    return cas;
}

/* ---- revocations ---- */

STACK_OF(X509_CRL) * tls_files_revocations(const char *dir, char *why)
{
    struct file f;
    STACK_OF(X509_CRL) *lists = sk_X509_CRL_new_null();
    CHECK(lists != NULL);
    file_name(&f, dir, TLS_FILE_CRL, why);
    if (access(f.path, F_OK) != 0 && errno == ENOENT)
        return lists;
    _Static_assert(TLS_FILE_LISTS_MAX == 256, "named in the message");
    bool usable = read_blocks(&f, "revocation list", take_list, lists) &&
                  (sk_X509_CRL_num(lists) <= TLS_FILE_LISTS_MAX ||
                   fail(&f, "more than 256 lists; keep the newest of each CA", ""));
    ERR_clear_error();
    if (usable)
        return lists;
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return NULL;
}
