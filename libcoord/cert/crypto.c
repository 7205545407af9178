/* crypto.c - see crypto.h. */
#define _GNU_SOURCE
#include "libcoord/cert/crypto.h"

#include <pthread.h>

#include "libcoord/cert/file.h"

struct crypto crypto;
static char failure[CERT_WHY_BYTES];

static void load(void)
{
    if (!symbols_load("libcrypto.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION),
                      CRYPTO_FUNCTIONS(SYMBOL_NAME), &crypto))
        cert_explain(failure, "certificates need OpenSSL: %s", dlerror());
}

bool crypto_load(char why[CERT_WHY_BYTES])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, load);
    return failure[0] == '\0' || cert_fail(why, "%s", failure);
}
