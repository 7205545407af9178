/* file.c - see file.h. Streams of keys are unbuffered, so that stdio leaves no copy in the heap. */
#define _GNU_SOURCE
#include "libcoord/cert/file.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/core_names.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/files/durable.h"
#include "libcoord/files/text_file.h"

void cert_explain(char why[CERT_WHY_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, CERT_WHY_BYTES, format, arguments);
    va_end(arguments);
}

bool cert_path(char ret[PATH_MAX], const char *folder, const char *name, char why[CERT_WHY_BYTES])
{
    if (folder[0] == '\0')
        return cert_fail(why, "the name of the folder is empty");
    const char *slash = folder[strlen(folder) - 1] == '/' ? "" : "/";
    return snprintf(ret, PATH_MAX, "%s%s%s", folder, slash, name) < PATH_MAX ||
           cert_fail(why, "%.80s...: the path is too long", folder);
}

bool cert_is_absent(const char *path)
{
    struct stat about;
    return lstat(path, &about) != 0 && errno == ENOENT;
}

bool cert_make_folder(const char *folder, char why[CERT_WHY_BYTES])
{
    char path[PATH_MAX];
    if (!cert_path(path, folder, "", why))
        return false;
    for (char *slash = path; (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
        *slash = '\0';
        if (mkdir(path, 0700) == 0)
            (void)durable_sync_name(AT_FDCWD, path);
        else if (errno != EEXIST)
            return cert_fail(why, "cannot create %s: %s", path, strerror(errno));
    }
    return true;
}

FILE *pem_open(const char *path, char why[CERT_WHY_BYTES])
{
    struct stat about;
    bool special = stat(path, &about) == 0 && !S_ISREG(about.st_mode);
    FILE *file = special ? NULL : fopen(path, "re");
    if (file == NULL)
        cert_explain(why, "cannot read %s: %s", path,
                     special ? "not a regular file" : strerror(errno));
    if (file != NULL && text_file_begins_wide(fileno(file))) {
        cert_explain(why, "%s " TEXT_FILE_ERROR, path);
        (void)fclose(file);
        return NULL;
    }
    return file;
}

void *pem_read(const char *path, enum pem_kind kind, char why[CERT_WHY_BYTES])
{
    static const char *const nouns[] = {"certificate", "unencrypted key", "revocation list",
                                        "certificate request"};
    char no_password[] = "";
    FILE *file = pem_open(path, why);
    if (file == NULL)
        return NULL;
    void *object;
    X509_REQ *second = NULL;
    if (kind == PEM_KIND_KEY) {
        (void)setvbuf(file, NULL, _IONBF, 0);
        object = crypto.PEM_read_PrivateKey(file, NULL, NULL, no_password);
    } else if (kind == PEM_KIND_CERT) {
        object = crypto.PEM_read_X509(file, NULL, NULL, no_password);
    } else if (kind == PEM_KIND_REQUEST) {
        object = crypto.PEM_read_X509_REQ(file, NULL, NULL, no_password);
        second = crypto.PEM_read_X509_REQ(file, NULL, NULL, no_password);
    } else {
        object = crypto.PEM_read_X509_CRL(file, NULL, NULL, no_password);
    }
    (void)fclose(file);
    crypto.ERR_clear_error();
    if (second != NULL) {
        cert_explain(why, "%s holds several requests; give one", path);
        crypto.X509_REQ_free(object);
        crypto.X509_REQ_free(second);
        return NULL;
    }
    if (object == NULL)
        cert_explain(why, "%s holds no complete %s in PEM format", path, nouns[kind]);
    return object;
}

/* TLS refuses explicit curves, and pins are compared in their encoding. Keys of other types have no
 * such parameters. */
static void use_standard_encoding(EVP_PKEY *key)
{
    (void)crypto.EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING,
                                                OSSL_PKEY_EC_ENCODING_GROUP);
    (void)crypto.EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
                                                OSSL_PKEY_EC_POINT_CONVERSION_FORMAT_UNCOMPRESSED);
}

EVP_PKEY *pem_read_public_key(const char *path, enum pem_kind kind, char why[CERT_WHY_BYTES])
{
    void *object = pem_read(path, kind, why);
    EVP_PKEY *key;
    if (object == NULL)
        return NULL;
    if (kind == PEM_KIND_CERT) {
        key = crypto.X509_get_pubkey(object);
        crypto.X509_free(object);
    } else {
        key = crypto.X509_REQ_get_pubkey(object);
        if (key != NULL && crypto.X509_REQ_verify(object, key) != 1) {
            crypto.EVP_PKEY_free(key);
            key = NULL;
        }
        crypto.X509_REQ_free(object);
    }
    if (key == NULL)
        cert_explain(why, "%s has no readable public key%s", path,
                     kind == PEM_KIND_CERT ? "" : " that has signed it");
    else
        use_standard_encoding(key);
    return key;
}

static bool encode(FILE *file, const struct pem_file *f)
{
    (void)setvbuf(file, NULL, _IONBF, 0);
    if (f->kind == PEM_KIND_MEMBERS) {
        bool ok = true;
        for (EVP_PKEY *const *key = f->object; ok && *key != NULL; key++)
            ok = crypto.PEM_write_PUBKEY(file, *key);
        return ok;
    }
    if (f->kind == PEM_KIND_REQUEST)
        return crypto.PEM_write_X509_REQ(file, f->object);
    if (f->kind == PEM_KIND_KEY)
        return crypto.PEM_write_PrivateKey(file, f->object, NULL, NULL, 0, NULL, NULL);
    return f->kind == PEM_KIND_CERT ? crypto.PEM_write_X509(file, f->object)
                                    : crypto.PEM_write_X509_CRL(file, f->object);
}

/* A renewal by root must leave the files readable for the service that owns them. */
static bool keep_owner(int fd, const char *path)
{
    struct stat old;
    return geteuid() != 0 || lstat(path, &old) != 0 || fchown(fd, old.st_uid, old.st_gid) == 0;
}

static bool write_temporary(struct pem_file *f, char why[CERT_WHY_BYTES])
{
    (void)snprintf(f->temporary, sizeof f->temporary, "%s.XXXXXX", f->path);
    int fd = mkostemp(f->temporary, O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    bool ok = file != NULL && fchmod(fd, f->kind == PEM_KIND_KEY ? 0600 : 0644) == 0 &&
              keep_owner(fd, f->path) && encode(file, f) && !ferror(file) && fsync(fd) == 0;
    if (!ok)
        cert_explain(why, "cannot write %s: %s", f->path, strerror(errno));
    if (file != NULL)
        (void)fclose(file);
    else if (fd >= 0)
        (void)close(fd);
    else
        f->temporary[0] = '\0';
    return ok;
}

bool pem_write(struct pem_file *files, size_t count, char why[CERT_WHY_BYTES])
{
    bool ok = true;
    for (size_t i = 0; ok && i < count; i++)
        ok = write_temporary(&files[i], why);
    for (size_t i = 0; i < count; i++) {
        if (ok && rename(files[i].temporary, files[i].path) != 0)
            ok = cert_fail(why, "cannot replace %s: %s", files[i].path, strerror(errno));
        if (!ok && files[i].temporary[0] != '\0')
            (void)unlink(files[i].temporary);
    }
    for (size_t i = 0; ok && i < count; i++)
        (void)durable_sync_name(AT_FDCWD, files[i].path);
    return ok;
}

bool cert_pair_read(struct cert_pair *p, const char *folder, char why[CERT_WHY_BYTES])
{
    char cert[PATH_MAX], key[PATH_MAX];
    *p = (struct cert_pair){0};
    if (!cert_path(cert, folder, "cert.pem", why) || !cert_path(key, folder, "key.pem", why))
        return false;
    p->cert = pem_read(cert, PEM_KIND_CERT, why);
    p->key = p->cert == NULL ? NULL : pem_read(key, PEM_KIND_KEY, why);
    return p->key != NULL && (crypto.X509_check_private_key(p->cert, p->key) ||
                              cert_fail(why, "%s is not the key of %s", key, cert));
}

void cert_pair_release(struct cert_pair *p)
{
    crypto.X509_free(p->cert);
    crypto.EVP_PKEY_free(p->key);
    crypto.ERR_clear_error();
}
