/* libssl.h - OpenSSL, loaded when the first client with TLS is opened. */
#ifndef LIBCOORD_LIBSSL_H
#define LIBCOORD_LIBSSL_H

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "libcoord/src/io/symbols.h"

/* clang-format off */
#define LIBSSL_FUNCTIONS(X) \
    X(CRYPTO_free) X(CRYPTO_get_mem_functions) X(CRYPTO_set_mem_functions) \
    X(BIO_ctrl_pending) X(BIO_free) X(BIO_new) X(BIO_new_mem_buf) X(BIO_read) X(BIO_s_mem) \
    X(BIO_write) X(CRYPTO_secure_clear_free) X(ERR_clear_error) X(ERR_peek_error) \
    X(ERR_peek_last_error) X(ERR_reason_error_string) X(EVP_PKEY_free) X(OPENSSL_init_ssl) \
    X(PEM_bytes_read_bio_secmem) X(PEM_read_bio_X509_AUX) X(PEM_read_bio_X509_CRL) X(SSL_CTX_ctrl) \
    X(SSL_CTX_free) X(SSL_CTX_get0_certificate) X(SSL_CTX_get_cert_store) X(SSL_CTX_new) \
    X(SSL_CTX_use_certificate) X(SSL_certs_clear) X(SSL_ctrl) X(SSL_do_handshake) X(SSL_free) \
    X(SSL_get_error) X(SSL_get_verify_result) X(SSL_new) X(SSL_read) X(SSL_get0_param) \
    X(SSL_set_alpn_protos) X(SSL_set_bio) X(SSL_set_cert_cb) X(SSL_set_connect_state) \
    X(SSL_set_hostflags) X(SSL_set_verify) X(SSL_use_PrivateKey) X(SSL_write) \
    X(TLS_client_method) X(X509_CRL_free) X(X509_CRL_get0_by_cert) X(X509_get_issuer_name) \
    X(X509_STORE_CTX_get1_crls) X(X509_STORE_CTX_get_current_cert) X(OPENSSL_sk_free) \
    X(X509_STORE_CTX_set_error) X(X509_STORE_add_cert) X(X509_STORE_add_crl) \
    X(X509_STORE_set_flags) X(X509_check_private_key) X(X509_free) \
    X(EVP_PKEY_get0_type_name) X(EVP_PKEY_get_group_name) X(OPENSSL_sk_pop) \
    X(X509_verify_cert_error_string) X(d2i_AutoPrivateKey) X(SSL_clear_options) \
    X(X509_VERIFY_PARAM_add1_host) X(SSL_get0_peer_certificate) X(X509_check_host) \
    X(EVP_Digest) X(EVP_sha256) X(EVP_aes_256_ctr) X(EVP_CIPHER_CTX_new) X(EVP_CIPHER_CTX_free) \
    X(EVP_EncryptInit_ex) X(EVP_EncryptUpdate) X(EVP_MD_CTX_new) X(EVP_MD_CTX_free) \
    X(EVP_DigestVerifyInit) X(EVP_DigestVerify) X(d2i_PUBKEY) X(X509_get_X509_PUBKEY) \
    X(i2d_X509_PUBKEY) X(X509_get0_pubkey_bitstr) X(ASN1_STRING_get0_data) \
    X(ASN1_STRING_length) X(X509_VERIFY_PARAM_set1_ip_asc)
/* clang-format on */

extern struct libssl {
    LIBSSL_FUNCTIONS(SYMBOL_POINTER)
} libssl;

/* Loads OpenSSL and fills `libssl`, on the first call. Returns NULL, or why that failed. */
const char *libssl_load(void);

/* Begins a use of `libssl`, which libssl_leave ends. Every use needs the pair, and pairs do not
 * nest. fork() waits for the threads in between, so a child inherits none of OpenSSL's locks as
 * held. Both empty the thread's error queue. */
void libssl_enter(void);
void libssl_leave(void);

/* True if the process is exiting, and OpenSSL's exit handler may run; call it after libssl_enter.
 * OpenSSL may then have freed its global state, so nothing may be created or freed. Established
 * connections have their ciphers and go on, so that the application's exit handlers can close
 * sessions. */
bool libssl_is_exiting(void);
#define LIBSSL_EXITING "no new TLS connection: the process is exiting"

#endif
