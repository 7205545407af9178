/* tls.c - see tls.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/tls.h"

#include <errno.h>

#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/src/byzantine/jury/jury.h"
#include "libcoord/src/byzantine/pins.h"
#include "libcoord/src/io/libssl.h"

#define BYZANTINE_NAME "coord-byzantine"

#define set_failure(t, ...) \
    ((t)->cause = CAUSE_CERTIFICATE, (void)snprintf((t)->failure, DETAIL_BYTES, __VA_ARGS__))

static const char *certificate_fault(long error)
{
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return "or its CA has expired: renew it, or check this machine's clock";
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return "or its CA is not yet valid: check this machine's clock";
    case X509_V_ERR_CERT_REVOKED:
        return "is revoked";
    case X509_V_ERR_INVALID_PURPOSE:
        return "is not a member's: it lacks serverAuth";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return "is not signed by a CA in ca.pem: are these the TLS files of another cell?";
    default:
        return NULL;
    }
}

static void reject_certificate(struct tls *t, long error)
{
    const char *fault = certificate_fault(error);
    t->rejected = true;
    if (error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH)
        set_failure(
            t,
            "the server's certificate lacks the name %.70s: set server_name or COORD_SERVER_NAME",
            t->server_name);
    else if (fault != NULL)
        set_failure(t, "the server's certificate %s", fault);
    else
        set_failure(t, "the server's certificate is invalid: %s",
                    libssl.X509_verify_cert_error_string(error));
}

/* Records the cause of an SSL call that did not succeed, unless the call only needs more input. */
static void note_result(struct tls *t, int result)
{
    int kind = libssl.SSL_get_error(t->ssl, result);
    if (kind == SSL_ERROR_WANT_READ)
        return;
    unsigned long error = libssl.ERR_peek_error();
    const char *text = libssl.ERR_reason_error_string(error);
    long verified = libssl.SSL_get_verify_result(t->ssl);
    if (kind == SSL_ERROR_ZERO_RETURN) {
        set_failure(t, "%s", reason_of_errno(ECONNRESET));
        t->cause = 0;
    } else if (verified != X509_V_OK) {
        reject_certificate(t, verified);
    } else if (!t->established && ERR_GET_REASON(error) == SSL_R_WRONG_VERSION_NUMBER) {
        t->rejected = true;
        set_failure(t, "the server does not speak TLS: give it tls = allow, or unset COORD_TLS");
    } else {
        set_failure(t, "TLS failed: %s", text != NULL ? text : "unknown error");
    }
}

/* Refuses a certificate that any list in crl.pem revokes. That file only adds refusals, so its
 * lists need not be recent, verifiable or complete. OpenSSL's own check would read one list for
 * each CA, and fail if that list does not fit. */
static int on_verify(int ok, X509_STORE_CTX *context)
{
    if (!ok)
        return 0;
    X509 *cert = libssl.X509_STORE_CTX_get_current_cert(context);
    OPENSSL_STACK *lists = (OPENSSL_STACK *)libssl.X509_STORE_CTX_get1_crls(
        context, libssl.X509_get_issuer_name(cert));
    for (X509_CRL *list; (list = libssl.OPENSSL_sk_pop(lists)) != NULL; libssl.X509_CRL_free(list))
        ok = ok && libssl.X509_CRL_get0_by_cert(list, NULL, cert) != 1;
    libssl.OPENSSL_sk_free(lists);
    if (!ok)
        libssl.X509_STORE_CTX_set_error(context, X509_V_ERR_CERT_REVOKED);
    return ok;
}

static void collect_output(struct tls *t)
{
    size_t length = libssl.BIO_ctrl_pending(t->out);
    if (length > 0)
        CHECK(libssl.BIO_read(t->out, buffer_extend(&t->sealed, length), (int)length) ==
              (int)length);
}

static bool has_name(X509 *cert, const char *name)
{
    return libssl.X509_check_host(
               cert, name, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_WILDCARDS,
               NULL) == 1;
}

/* Reads the member's id and key from a Byzantine server's certificate. Returns false if that does
 * not name exactly one member. */
static bool identify(struct tls *t)
{
    X509 *cert = libssl.SSL_get0_peer_certificate(t->ssl);
    char name[] = "coord-member-N";
    uint32_t count = 0;
    if (cert == NULL || !has_name(cert, BYZANTINE_NAME))
        return true;
    for (uint32_t member = 1; member <= JURY_MEMBERS; member++) {
        name[sizeof name - 2] = (char)('0' + member);
        if (has_name(cert, name)) {
            t->member = member;
            count++;
        }
    }
    const ASN1_BIT_STRING *key = libssl.X509_get0_pubkey_bitstr(cert);
    t->key = hash_bytes(0, slice_of(libssl.ASN1_STRING_get0_data(key),
                                    (size_t)libssl.ASN1_STRING_length(key))) |
             1;
    t->rejected = count != 1;
    if (t->rejected)
        set_failure(t, "the server's certificate must name one of the members 1 to 5");
    return !t->rejected;
}

static bool is_pinned(struct tls *t)
{
    struct slice pins = tls_folder_pins(t->folder);
    t->rejected =
        pins.data != NULL && !pins_admit(pins, libssl.SSL_get0_peer_certificate(t->ssl), t->member);
    if (t->rejected)
        set_failure(t, "pins.pem does not have this server's key; was a machine replaced?");
    return !t->rejected;
}

static void advance_handshake(struct tls *t)
{
    if (libssl_is_exiting()) {
        set_failure(t, LIBSSL_EXITING);
        return;
    }
    libssl.ERR_clear_error();
    int result = libssl.SSL_do_handshake(t->ssl);
    t->established = result == 1 && identify(t) && is_pinned(t);
    if (result != 1)
        note_result(t, result);
    if (t->established || t->failure[0] != '\0')
        libssl.SSL_certs_clear(t->ssl); /* erases the key */
}

/* Returns the name to expect in the certificate, which the caller frees. Certificates have names
 * without the final dot of an absolute name. */
static char *expected_name(const char *server_name, const char *endpoint)
{
    bool is_host = strcmp(server_name, "host") == 0, is_v6 = endpoint[0] == '[';
    char *name = check_strdup(is_host ? endpoint + is_v6 : server_name);
    size_t length = is_host ? strcspn(name, is_v6 ? "%]" : ":") : strlen(name);
    name[length - (length > 1 && name[length - 1] == '.')] = '\0';
    return name;
}

/* RFC 6066, section 3: the server name extension carries no IP address. */
static bool is_ip_address(const char *name)
{
    return strchr(name, ':') != NULL || name[strspn(name, "0123456789.")] == '\0';
}

static bool expect_name(struct tls *t)
{
    X509_VERIFY_PARAM *expected = libssl.SSL_get0_param(t->ssl);
    if (t->server_name[0] == '\0')
        return false;
    if (is_ip_address(t->server_name) &&
        libssl.X509_VERIFY_PARAM_set1_ip_asc(expected, t->server_name))
        return true;
    return libssl.X509_VERIFY_PARAM_add1_host(expected, t->server_name, 0) &&
           (strcmp(t->server_name, "coord-member") != 0 ||
            libssl.X509_VERIFY_PARAM_add1_host(expected, BYZANTINE_NAME, 0));
}

static bool configure(struct tls *t)
{
    static const unsigned char alpn[] = {2, 'h', '2'};
    t->in = libssl.BIO_new(libssl.BIO_s_mem());
    t->out = libssl.BIO_new(libssl.BIO_s_mem());
    CHECK(t->in != NULL && t->out != NULL);
    libssl.SSL_set_bio(t->ssl, t->in, t->out);
    libssl.SSL_set_connect_state(t->ssl);
    libssl.SSL_set_verify(t->ssl, SSL_VERIFY_PEER, on_verify);
    /* Ignore the CN, because it holds a user's name, which must not pass for a server's. */
    libssl.SSL_set_hostflags(t->ssl, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    libssl.SSL_ctrl(t->ssl, SSL_CTRL_MODE, SSL_MODE_NO_AUTO_CHAIN, NULL);
    if (!is_ip_address(t->server_name))
        libssl.SSL_ctrl(t->ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                        t->server_name);
    /* The versions in openssl.cnf are defaults for other programs, and may exclude TLS 1.3. */
    libssl.SSL_clear_options(t->ssl, SSL_OP_NO_TLSv1_3);
    return libssl.SSL_ctrl(t->ssl, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION, NULL) &&
           libssl.SSL_ctrl(t->ssl, SSL_CTRL_SET_MAX_PROTO_VERSION, 0, NULL) &&
           libssl.SSL_set_alpn_protos(t->ssl, alpn, sizeof alpn) == 0 && expect_name(t);
}

struct tls *tls_new(struct tls_folder *folder, const char *endpoint)
{
    struct tls *t = check_calloc(1, sizeof *t);
    t->folder = folder;
    t->server_name = expected_name(tls_folder_server_name(folder), endpoint);
    libssl_enter();
    if (libssl_is_exiting()) {
        set_failure(t, LIBSSL_EXITING);
    } else if ((t->ssl = tls_folder_connect(folder)) != NULL && configure(t)) {
        advance_handshake(t);
        collect_output(t);
    } else {
        set_failure(t, "OpenSSL cannot set up a TLS 1.3 connection");
    }
    libssl_leave();
    return t;
}

void tls_free(struct tls *t)
{
    if (t == NULL)
        return;
    libssl_enter();
    if (!libssl_is_exiting())
        libssl.SSL_free(t->ssl);
    libssl_leave();
    buffer_release(&t->sealed);
    free(t->server_name);
    free(t);
}

size_t tls_decrypt(struct tls *t, uint8_t *data, size_t length)
{
    size_t plain = 0, room = length + TLS_RECORD_BYTES_MAX;
    if (length == 0)
        return 0;
    libssl_enter();
    CHECK(libssl.BIO_write(t->in, data, (int)length) == (int)length);
    if (!t->established)
        advance_handshake(t);
    while (t->established && libssl.BIO_ctrl_pending(t->in) > 0) {
        int result = libssl.SSL_read(t->ssl, data + plain, (int)(room - plain));
        if (result <= 0) {
            note_result(t, result);
            break;
        }
        plain += (size_t)result;
    }
    collect_output(t);
    libssl_leave();
    return plain;
}

void tls_encrypt(struct tls *t, struct slice bytes)
{
    libssl_enter();
    if (libssl.SSL_write(t->ssl, bytes.data, (int)bytes.length) <= 0)
        set_failure(t, "TLS failed: cannot encrypt");
    collect_output(t);
    libssl_leave();
}
