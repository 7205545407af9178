/* file.h - PEM files and their paths. Reading and writing need crypto_load first. */
#ifndef COORD_CERT_FILE_H
#define COORD_CERT_FILE_H

#include <limits.h>
#include <stddef.h>

#include "libcoord/cert/crypto.h"

/* The object of PEM_KIND_MEMBERS is an array of keys that ends with NULL. Not for pem_read. */
enum pem_kind { PEM_KIND_CERT, PEM_KIND_KEY, PEM_KIND_CRL, PEM_KIND_REQUEST, PEM_KIND_MEMBERS };

__attribute__((format(printf, 2, 3))) void cert_explain(char why[CERT_WHY_BYTES],
                                                        const char *format, ...);
#define cert_fail(...) (cert_explain(__VA_ARGS__), false)

bool cert_path(char ret[PATH_MAX], const char *folder, const char *name, char why[CERT_WHY_BYTES]);
/* Creates the folder and its missing parents with mode 0700. */
bool cert_make_folder(const char *folder, char why[CERT_WHY_BYTES]);
bool cert_is_absent(const char *path);

/* For reading; or NULL. */
FILE *pem_open(const char *path, char why[CERT_WHY_BYTES]);
/* Returns an X509, EVP_PKEY, X509_CRL or X509_REQ, which the caller frees; or NULL. */
void *pem_read(const char *path, enum pem_kind kind, char why[CERT_WHY_BYTES]);

struct pem_file {
    enum pem_kind kind;
    const void *object; /* borrowed */
    char path[PATH_MAX];
    char temporary[PATH_MAX + 8]; /* "" at first */
};
/* Writes all files before it renames the first, so a full disk changes nothing. */
bool pem_write(struct pem_file *files, size_t count, char why[CERT_WHY_BYTES]);

/* The public key of a certificate, or of a request that this key has signed; or NULL. The caller
 * frees it. */
EVP_PKEY *pem_read_public_key(const char *path, enum pem_kind kind, char why[CERT_WHY_BYTES]);

/* Fails unless the key, which is from `file`, is of the curve P-256. */
bool cert_point_of(const EVP_PKEY *key, const char *file, uint8_t ret[CERT_KEY_BYTES],
                   char why[CERT_WHY_BYTES]);

struct cert_pair {
    X509 *cert;    /* owned */
    EVP_PKEY *key; /* owned */
};
/* cert_pair_release follows in any case. */
bool cert_pair_read(struct cert_pair *p, const char *folder, char why[CERT_WHY_BYTES]);
void cert_pair_release(struct cert_pair *p);

#endif
