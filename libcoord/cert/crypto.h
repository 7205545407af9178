/* crypto.h - the functions of libcrypto that this folder calls. Most runs of coordctl need none. */
#ifndef COORD_CERT_CRYPTO_H
#define COORD_CERT_CRYPTO_H

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include "libcoord/cert/cert.h"
#include "libcoord/src/io/symbols.h"

/* clang-format off */
#define CRYPTO_FUNCTIONS(X) \
    X(ASN1_INTEGER_free) X(ASN1_INTEGER_new) X(ASN1_INTEGER_set_uint64) X(ASN1_STRING_to_UTF8) \
    X(ASN1_TIME_free) X(ASN1_TIME_set) X(ASN1_TIME_to_tm) X(CRYPTO_free) X(ERR_clear_error) \
    X(EVP_PKEY_Q_keygen) X(EVP_PKEY_free) X(GENERAL_NAMES_free) X(GENERAL_NAMES_new) \
    X(OPENSSL_sk_num) X(OPENSSL_sk_push) X(OPENSSL_sk_value) X(PEM_read_PrivateKey) \
    X(PEM_read_X509) X(PEM_read_X509_CRL) X(PEM_write_PrivateKey) X(PEM_write_X509) \
    X(PEM_write_X509_CRL) X(RAND_bytes) X(X509V3_EXT_nconf_nid) X(X509V3_set_ctx) \
    X(X509_CRL_add0_revoked) X(X509_CRL_add1_ext_i2d) X(X509_CRL_free) X(X509_CRL_get0_by_cert) \
    X(X509_CRL_get_REVOKED) X(X509_CRL_new) X(X509_CRL_set1_lastUpdate) \
    X(X509_CRL_set1_nextUpdate) X(X509_CRL_set_issuer_name) X(X509_CRL_set_version) \
    X(X509_CRL_sign) X(X509_CRL_verify) X(X509_EXTENSION_free) X(X509_NAME_ENTRY_get_data) \
    X(X509_NAME_add_entry_by_NID) X(X509_NAME_get_entry) X(X509_NAME_get_index_by_NID) \
    X(X509_REVOKED_free) X(X509_REVOKED_new) X(X509_REVOKED_set_revocationDate) \
    X(X509_REVOKED_set_serialNumber) X(X509_add1_ext_i2d) X(X509_add_ext) X(X509_check_ca) \
    X(X509_check_private_key) X(X509_free) X(X509_get_ext_d2i) X(X509_get_serialNumber) \
    X(X509_get_subject_name) X(X509_getm_notAfter) X(X509_getm_notBefore) X(X509_new) \
    X(X509_set_issuer_name) X(X509_set_pubkey) X(X509_set_version) X(X509_sign) \
    X(a2i_GENERAL_NAME) X(EVP_PKEY_get_group_name) X(EVP_PKEY_get_octet_string_param) \
    X(PEM_read_PUBKEY) X(PEM_write_PUBKEY) X(X509_get_pubkey) X(PEM_read_X509_REQ) \
    X(PEM_write_X509_REQ) X(X509_REQ_new) X(X509_REQ_free) X(X509_REQ_set_pubkey) \
    X(X509_REQ_get_pubkey) X(X509_REQ_sign) X(X509_REQ_verify) X(EVP_PKEY_set_utf8_string_param) \
    X(SHA256) X(X509_get_X509_PUBKEY) X(i2d_X509_PUBKEY)
/* clang-format on */

extern struct crypto {
    CRYPTO_FUNCTIONS(SYMBOL_POINTER)
} crypto;

/* Fills `crypto`, once. */
bool crypto_load(char why[CERT_WHY_BYTES]);

#endif
