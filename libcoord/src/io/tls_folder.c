/* tls_folder.c - see tls_folder.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/tls_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/base/tls_key.h"
#include "libcoord/src/byzantine/pins.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/libssl.h"
#include "libcoord/system/tls_path.h"

enum {
    FILE_MIB_MAX = 16, /* a larger file is refused */
    SERVER_NAME_BYTES_MAX = 253,
    /* Opening is retried, because it may fall between the renames of a renewal. */
    OPEN_TRIES = 6,
    OPEN_PAUSE_MS = 50,
};

struct file {
    uint8_t *data; /* owned, mapped with length + 1 bytes; NULL if there is no such file */
    size_t length;
};

struct file_set {
    struct file files[TLS_FILES_COUNT];
    SSL_CTX *context; /* owned; has all files except the key and the pins */
};

struct tls_folder {
    char *path; /* owned; absolute, because the application may change its directory */
    char server_name[SERVER_NAME_BYTES_MAX + 1];
    struct file_set current;
    char why[DETAIL_BYTES]; /* why the last refresh failed */
};

static char no_password[] = ""; /* keeps OpenSSL from asking at the terminal */

static bool refuse(struct tls_folder *f, enum tls_file kind, const char *why)
{
    char path[TLS_PATH_BYTES];
    (void)snprintf(f->why, sizeof f->why, "%.140s/%s: %s", f->path, tls_path(f->path, kind, path),
                   why);
    return false;
}

/* ---- reading ---- */

static const char *read_content(int fd, enum tls_file kind, struct file *ret)
{
    struct stat about;
    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode))
        return "is not a regular file";
    if (kind == TLS_FILE_KEY && (about.st_mode & S_IRWXO) != 0)
        return "is open to other users; run chmod 600 on it";
    size_t length = (size_t)about.st_size;
    if (length > (size_t)FILE_MIB_MAX << 20)
        return "is larger than 16 MiB";
    void *pages =
        mmap(NULL, length + 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages == MAP_FAILED)
        return strerror(errno);
    (void)madvise(pages, length + 1, MADV_DONTDUMP);
    (void)madvise(pages, length + 1, MADV_DONTFORK);
    *ret = (struct file){pages, length};
    ssize_t got = read(fd, pages, length + 1);
    if (got < 0)
        return strerror(errno);
    return (size_t)got == length ? NULL : "changed while it was read";
}

static bool read_file(struct tls_folder *f, enum tls_file kind, struct file *ret)
{
    char path[TLS_PATH_BYTES];
    (void)tls_path(f->path, kind, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    /* A dangling link must not turn pins off. */
    if (fd < 0 && errno == ENOENT && kind == TLS_FILE_PINS)
        return lstat(path, &(struct stat){0}) != 0 ||
               refuse(f, kind, "is a link to a missing file");
    if (fd < 0)
        return (errno == ENOENT && kind != TLS_FILE_CA) || refuse(f, kind, strerror(errno));
    const char *why = read_content(fd, kind, ret);
    (void)close(fd);
    return why == NULL || refuse(f, kind, why);
}

static bool file_equal(const struct file *a, const struct file *b)
{
    if (a->data == NULL || b->data == NULL)
        return a->data == b->data;
    return a->length == b->length && memcmp(a->data, b->data, a->length) == 0;
}

static void file_set_release(struct file_set *set)
{
    for (int i = 0; i < TLS_FILES_COUNT; i++)
        if (set->files[i].data != NULL)
            (void)munmap(set->files[i].data, set->files[i].length + 1);
    if (!libssl_is_exiting())
        libssl.SSL_CTX_free(set->context);
}

/* ---- parsing ---- */

static BIO *bio_of(const struct file *file)
{
    BIO *bio = libssl.BIO_new_mem_buf(file->data, (int)file->length);
    CHECK(bio != NULL);
    return bio;
}

/* Overwrites the copies of the key that OpenSSL's decoder leaves in the stack below its caller, and
 * in the vector registers that memcpy uses. The volatile pointer keeps the compiler from removing
 * the calls. */
__attribute__((noinline)) static void erase_traces(void)
{
    char below[16 * 1024];
    void *(*volatile copy)(void *, const void *, size_t) = memcpy;
    explicit_bzero(below, sizeof below);
    for (size_t length = 16; length <= sizeof below / 2; length *= 2)
        copy(below, below + length, length);
    explicit_bzero(below, sizeof below);
}

/* Parses the private key. It avoids PEM_read_bio_PrivateKey, which would not erase the key's
 * text. */
static EVP_PKEY *parse_key(const struct file *file)
{
    BIO *bio = bio_of(file);
    EVP_PKEY *key = NULL;
    unsigned char *der;
    long length;
    if (libssl.PEM_bytes_read_bio_secmem(&der, &length, NULL, PEM_STRING_EVP_PKEY, bio, NULL,
                                         no_password)) {
        const unsigned char *at = der;
        key = libssl.d2i_AutoPrivateKey(NULL, &at, length);
        libssl.CRYPTO_secure_clear_free(der, (size_t)length, NULL, 0);
    }
    libssl.BIO_free(bio);
    erase_traces();
    return key;
}

static bool add_next(SSL_CTX *context, enum tls_file kind, BIO *bio)
{
    X509_STORE *store = libssl.SSL_CTX_get_cert_store(context);
    if (kind == TLS_FILE_CRL) {
        X509_CRL *crl = libssl.PEM_read_bio_X509_CRL(bio, NULL, NULL, no_password);
        bool added = crl != NULL && libssl.X509_STORE_add_crl(store, crl);
        libssl.X509_CRL_free(crl);
        return added;
    }
    X509 *cert = libssl.PEM_read_bio_X509_AUX(bio, NULL, NULL, no_password);
    if (cert == NULL)
        return false;
    bool added;
    if (kind == TLS_FILE_CA)
        added = libssl.X509_STORE_add_cert(store, cert);
    else if (libssl.SSL_CTX_get0_certificate(context) == NULL)
        added = libssl.SSL_CTX_use_certificate(context, cert);
    else
        added = libssl.SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, cert);
    libssl.X509_free(cert);
    return added;
}

static bool add_all(struct tls_folder *f, const struct file_set *set, enum tls_file kind)
{
    if (set->files[kind].data == NULL)
        return true;
    BIO *bio = bio_of(&set->files[kind]);
    bool any = false;
    while (add_next(set->context, kind, bio))
        any = true;
    libssl.BIO_free(bio);
    unsigned long error = libssl.ERR_peek_last_error();
    if (ERR_GET_LIB(error) == ERR_LIB_SSL)
        return refuse(f, kind, "its key or signature is too weak, or of an unknown type");
    return (any && ERR_GET_REASON(error) == PEM_R_NO_START_LINE) ||
           refuse(f, kind,
                  kind == TLS_FILE_CRL ? "is incomplete, or not a revocation list in PEM format"
                                       : "is incomplete, or not a certificate in PEM format");
}

/* A client may have no certificate, but one that had a certificate never goes on without it. */
static bool check_key(struct tls_folder *f, const struct file_set *set)
{
    bool has_cert = set->files[TLS_FILE_CERT].data != NULL,
         has_key = set->files[TLS_FILE_KEY].data != NULL;
    if (!has_cert && !has_key && f->current.files[TLS_FILE_CERT].data == NULL)
        return true;
    if (!has_cert || !has_key)
        return refuse(f, has_cert ? TLS_FILE_KEY : TLS_FILE_CERT, strerror(ENOENT));
    EVP_PKEY *key = parse_key(&set->files[TLS_FILE_KEY]);
    if (key == NULL)
        return refuse(f, TLS_FILE_KEY, "is incomplete, encrypted, or not a key in PEM format");
    char group[TLS_KEY_GROUP_BYTES] = "";
    (void)libssl.EVP_PKEY_get_group_name(key, group, sizeof group, NULL);
    bool supported = tls_key_is_supported(libssl.EVP_PKEY_get0_type_name(key), group);
    bool fits = libssl.X509_check_private_key(libssl.SSL_CTX_get0_certificate(set->context), key);
    libssl.EVP_PKEY_free(key);
    erase_traces();
    if (!supported)
        return refuse(f, TLS_FILE_KEY, TLS_KEY_UNSUPPORTED);
    return fits || refuse(f, TLS_FILE_KEY, "the key does not match cert.pem");
}

static struct slice pins_of(const struct file_set *set)
{
    return slice_of(set->files[TLS_FILE_PINS].data, set->files[TLS_FILE_PINS].length);
}

/* A client that had pins never goes on without them. */
static bool check_pins(struct tls_folder *f, const struct file_set *set)
{
    const char *problem = pins_of(set).data != NULL           ? pins_error(pins_of(set))
                          : pins_of(&f->current).data != NULL ? strerror(ENOENT)
                                                              : NULL;
    return problem == NULL || refuse(f, TLS_FILE_PINS, problem);
}

static bool parse(struct tls_folder *f, struct file_set *set)
{
    if (libssl_is_exiting()) {
        (void)snprintf(f->why, sizeof f->why, LIBSSL_EXITING);
        return false;
    }
    set->context = libssl.SSL_CTX_new(libssl.TLS_client_method());
    if (set->context == NULL) {
        (void)snprintf(f->why, sizeof f->why, "OpenSSL cannot set up TLS; check its configuration");
        return false;
    }
    /* ca.pem may hold an intermediate CA without its root. */
    libssl.X509_STORE_set_flags(libssl.SSL_CTX_get_cert_store(set->context),
                                X509_V_FLAG_PARTIAL_CHAIN);
    return add_all(f, set, TLS_FILE_CA) && add_all(f, set, TLS_FILE_CERT) &&
           add_all(f, set, TLS_FILE_CRL) && check_key(f, set) && check_pins(f, set);
}

static bool refresh(struct tls_folder *f)
{
    struct file_set fresh = {0};
    bool ok = true, same = true;
    for (enum tls_file kind = 0; ok && kind < TLS_FILES_COUNT; kind++) {
        ok = read_file(f, kind, &fresh.files[kind]);
        same = same && file_equal(&fresh.files[kind], &f->current.files[kind]);
    }
    ok = ok && (same || parse(f, &fresh));
    if (ok && !same) {
        file_set_release(&f->current);
        f->current = fresh;
    } else {
        file_set_release(&fresh);
    }
    return ok;
}

/* ---- connections ---- */

/* Gives OpenSSL the key for a handshake. If a later connection has loaded a different key
 * meanwhile, it does not match this connection's certificate. */
static int on_certificate_request(SSL *ssl, void *context)
{
    const struct file *file = &((struct tls_folder *)context)->current.files[TLS_FILE_KEY];
    if (file->data == NULL)
        return 1;
    EVP_PKEY *key = parse_key(file);
    int ok = key != NULL && libssl.SSL_use_PrivateKey(ssl, key);
    libssl.EVP_PKEY_free(key);
    libssl.ERR_clear_error();
    return ok;
}

SSL *tls_folder_connect(struct tls_folder *f)
{
    (void)refresh(f);
    SSL *ssl = libssl.SSL_new(f->current.context);
    if (ssl != NULL)
        libssl.SSL_set_cert_cb(ssl, on_certificate_request, f);
    return ssl;
}

struct slice tls_folder_pins(const struct tls_folder *f)
{
    return pins_of(&f->current);
}

const char *tls_folder_path(const struct tls_folder *f)
{
    return f->path;
}

const char *tls_folder_server_name(const struct tls_folder *f)
{
    return f->server_name;
}

/* ---- opening ---- */

/* Returns the given setting, or else the variable's value. Returns NULL if that is unset or
 * empty. */
static const char *setting(const char *given, const char *variable)
{
    const char *text = given != NULL ? given : secure_getenv(variable);
    return text != NULL && text[0] != '\0' ? text : NULL;
}

/* Returns a copy of the path, made absolute unless getcwd fails. Symbolic links stay unresolved,
 * because a renewal may switch one. */
static char *absolute(const char *path)
{
    char *directory = path[0] != '/' ? getcwd(NULL, 0) : NULL, *joined;
    if (directory == NULL)
        return check_strdup(path);
    CHECK(asprintf(&joined, "%s/%s", directory, path) > 0);
    free(directory);
    return joined;
}

static bool read_first(struct tls_folder *f)
{
    for (int tries = 1;; tries++) {
        libssl_enter();
        bool ok = refresh(f);
        libssl_leave();
        if (ok || tries == OPEN_TRIES)
            return ok;
        (void)poll(NULL, 0, OPEN_PAUSE_MS);
    }
}

coord_error tls_folder_open(const coord_client_options *options, struct tls_folder **ret)
{
    const char *path = setting(options->tls_dir, "COORD_TLS");
    const char *name = setting(options->server_name, "COORD_SERVER_NAME");
    if (path == NULL && name != NULL && options->server_name != NULL)
        return fail(COORD_ERR_INVALID, "options: server_name needs tls_dir or COORD_TLS");
    if (path == NULL) {
        *ret = NULL;
        return COORD_OK;
    }
    if (name != NULL && strlen(name) > SERVER_NAME_BYTES_MAX)
        return fail(COORD_ERR_INVALID, "the server name is longer than %d bytes",
                    SERVER_NAME_BYTES_MAX);
    const char *missing = libssl_load();
    if (missing != NULL)
        return fail(COORD_ERR_UNSUPPORTED, "%s", missing);
    struct tls_folder *f = check_calloc(1, sizeof *f);
    f->path = absolute(path);
    (void)snprintf(f->server_name, sizeof f->server_name, "%s",
                   name != NULL ? name : "coord-member");
    if (!read_first(f)) {
        detail_set("%s: %s", options->tls_dir != NULL ? "tls_dir" : "COORD_TLS", f->why);
        tls_folder_free(f);
        return COORD_ERR_INVALID;
    }
    *ret = f;
    return COORD_OK;
}

void tls_folder_free(struct tls_folder *f)
{
    if (f == NULL)
        return;
    libssl_enter();
    file_set_release(&f->current);
    libssl_leave();
    free(f->path);
    free(f);
}
