/* users.c - users of a Byzantine cell who make their own keys, and the pins of those keys.
 *
 * At the CA, such a user's folder has request.pem in place of key.pem. */
#define _GNU_SOURCE
#include "libcoord/cert/file.h"
#include "libcoord/cert/store.h"

static bool has_file(const char *folder, const char *name)
{
    char path[PATH_MAX], why[CERT_WHY_BYTES];
    return cert_path(path, folder, name, why) && !cert_is_absent(path);
}

bool cert_has_own_key(const char *folder)
{
    return has_file(folder, "request.pem") && !has_file(folder, "key.pem");
}

bool cert_store_fit_user_key(struct cert_store *s, const char *name, const struct cert_entry *old,
                             struct cert_spec *spec)
{
    uint8_t point[CERT_KEY_BYTES];
    if (spec->request != NULL && old != NULL && has_file(old->folder, "key.pem"))
        return cert_fail(s->why,
                         "move %s/key.pem away first: a copy of the folder would overwrite the "
                         "user's own key",
                         old->folder);
    if (spec->request != NULL)
        return cert_read_requested_key(spec->request, point, s->why);
    if (old == NULL || !cert_has_own_key(old->folder))
        return true;
    spec->keep_key = true;
    return !old->info.revoked ||
           cert_fail(s->why,
                     "%s was revoked, and a renewal would admit its key again; use --request "
                     "with a new key, and --readmit",
                     name);
}

bool cert_keep_request(const char *request, const char *folder, char why[CERT_WHY_BYTES])
{
    X509_REQ *object = pem_read(request, PEM_KIND_REQUEST, why);
    struct pem_file file = {.kind = PEM_KIND_REQUEST, .object = object};
    bool ok = object != NULL && cert_path(file.path, folder, "request.pem", why) &&
              pem_write(&file, 1, why);
    crypto.X509_REQ_free(object);
    return ok;
}

bool cert_read_pin(const char *folder, uint8_t ret[CERT_PIN_BYTES], char why[CERT_WHY_BYTES])
{
    struct cert_pair pair;
    unsigned char *der = NULL;
    if (!crypto_load(why))
        return false;
    if (!has_file(folder, "key.pem"))
        return cert_fail(why, "%s has no key.pem; only the key's owner can confirm the certificate",
                         folder);
    bool ok = cert_pair_read(&pair, folder, why);
    if (ok) {
        int length = crypto.i2d_X509_PUBKEY(crypto.X509_get_X509_PUBKEY(pair.cert), &der);
        ok = (length > 0 && crypto.SHA256(der, (size_t)length, ret) != NULL) ||
             cert_fail(why, "OpenSSL cannot hash the key in %s", folder);
    }
    crypto.CRYPTO_free(der, NULL, 0);
    cert_pair_release(&pair);
    return ok;
}
