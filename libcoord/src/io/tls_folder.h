/* tls_folder.h - a client's TLS files: ca.pem, and optionally cert.pem with key.pem, crl.pem and
 * pins.pem.
 *
 * They are read for each connection. While they are unusable, as in the middle of a renewal, the
 * last usable set stays in force. The key is kept in pages that core files and child processes do
 * not get; OpenSSL has it only to check it, and to sign a handshake.
 *
 * Only the polling thread may call tls_folder_connect and tls_folder_pins. */
#ifndef LIBCOORD_TLS_FOLDER_H
#define LIBCOORD_TLS_FOLDER_H

#include <coord/coord.h>

#include "libcoord/base/bytes.h"

struct tls_folder;

/* Loads the client's TLS files, by the options tls_dir and server_name or their environment
 * variables. *ret is NULL for a client without TLS. A failure sets the error detail. */
coord_error tls_folder_open(const coord_client_options *options, struct tls_folder **ret);
/* Accepts NULL. */
void tls_folder_free(struct tls_folder *f);

/* Returns the folder's path. It and the server name are constant, so any thread may ask for
 * them. */
const char *tls_folder_path(const struct tls_folder *f); /* absolute */
const char *tls_folder_server_name(const struct tls_folder *f);
/* Returns a new SSL object that uses the current files, or NULL. Call it after libssl_enter. */
struct ssl_st *tls_folder_connect(struct tls_folder *f);
/* The current pins.pem; `data` is NULL if there is none. */
struct slice tls_folder_pins(const struct tls_folder *f);

#endif
