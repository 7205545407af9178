/* pins.h - pins.pem limits the keys that a client accepts for each member, on top of the CA check.
 *
 * The file is one members.pem, or several in a row while a machine is replaced. Callers are inside
 * libssl_enter. */
#ifndef LIBCOORD_BYZANTINE_PINS_H
#define LIBCOORD_BYZANTINE_PINS_H

#include <openssl/types.h>

#include "libcoord/base/bytes.h"

/* Returns a message that says what is wrong with the file, or NULL if it is valid. */
const char *pins_error(struct slice file);
/* Returns whether the file lists the certificate's key for `member`. `member` comes from the
 * certificate. It is 0 for a server of an ordinary cell, which no file admits. */
bool pins_admit(struct slice file, X509 *cert, uint32_t member);

#endif
