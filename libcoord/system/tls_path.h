/* tls_path.h - finds a file of a TLS folder under Coord's name, or under the name that it has in a
 * Kubernetes Secret. */
#ifndef LIBCOORD_SYSTEM_TLS_PATH_H
#define LIBCOORD_SYSTEM_TLS_PATH_H

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

enum tls_file {
    TLS_FILE_CA,
    TLS_FILE_CERT,
    TLS_FILE_KEY,
    TLS_FILE_CRL,
    TLS_FILE_PINS,
    TLS_FILES_COUNT
};
enum { TLS_PATH_BYTES = PATH_MAX + 1 }; /* a truncated path is too long for open */

/* Writes the path and returns the file's name. A missing file has Coord's name. */
static inline const char *tls_path(const char *folder, enum tls_file file, char ret[TLS_PATH_BYTES])
{
    static const char *const names[TLS_FILES_COUNT][2] = {{"ca.pem", "ca.crt"},
                                                          {"cert.pem", "tls.crt"},
                                                          {"key.pem", "tls.key"},
                                                          {"crl.pem", NULL},
                                                          {"pins.pem", NULL}};
    for (int i = 0;; i++) {
        const char *name = names[file][i % 2];
        bool fits = snprintf(ret, TLS_PATH_BYTES, "%s/%s", folder, name) < TLS_PATH_BYTES;
        if (!fits || i == 2 || names[file][1] == NULL || access(ret, F_OK) == 0 || errno != ENOENT)
            return name;
    }
}

#endif
