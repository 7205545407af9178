/* auth.h - turns an `auth` request into identities, so that no password leaves the relay. */
#ifndef ZOOKEEPER_AUTH_H
#define ZOOKEEPER_AUTH_H

#include "libcoord/base/bytes.h"

enum {
    AUTH_USER_BYTES_MAX = 255, /* a longer name fails */
    AUTH_HASH_BYTES = 28,      /* SHA-1 in base64 */
};

struct auth {
    bool failed;
    char
        digest[AUTH_USER_BYTES_MAX + 1 + AUTH_HASH_BYTES + 1]; /* USER:HASH; "" if none is gained */
    bool is_super;
};

/* `body` follows the request's header. `super_digest` may be "". */
struct auth auth_judge(struct slice body, const char *super_digest, bool has_certificate);
/* Whether the text has the form USER:HASH. */
bool auth_is_digest(const char *text);

#endif
