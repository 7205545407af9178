/* libssl.c - see libssl.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/libssl.h"

#include "libcoord/base/check.h"
#include "libcoord/src/io/reason.h"
#include "libcoord/src/io/thread.h"

struct libssl libssl;
static char failure[DETAIL_BYTES];
static pthread_rwlock_t in_use = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;

static void before_fork(void)
{
    pthread_rwlock_wrlock(&in_use);
}

static void in_parent(void)
{
    pthread_rwlock_unlock(&in_use);
}

/* The lock counts waiting threads, which the child does not have. */
static void in_child(void)
{
    in_parent();
    in_use = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
}

AT_LOAD static void watch_forks(void)
{
    CHECK(pthread_atfork(before_fork, in_parent, in_child) == 0);
}

/* No cleanup at exit: the library's thread may still be running then. */
static void load(void)
{
    if (!symbols_load("libssl.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION),
                      LIBSSL_FUNCTIONS(SYMBOL_NAME), &libssl))
        (void)snprintf(failure, sizeof failure, "TLS needs OpenSSL: %s", dlerror());
    else if (!libssl.OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL))
        (void)snprintf(failure, sizeof failure, "OpenSSL cannot be initialized");
}

const char *libssl_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_rwlock_rdlock(&in_use);
    (void)pthread_once(&once, load);
    pthread_rwlock_unlock(&in_use);
    return failure[0] != '\0' ? failure : NULL;
}

void libssl_enter(void)
{
    pthread_rwlock_rdlock(&in_use);
    libssl.ERR_clear_error();
}

void libssl_leave(void)
{
    libssl.ERR_clear_error();
    pthread_rwlock_unlock(&in_use);
}
