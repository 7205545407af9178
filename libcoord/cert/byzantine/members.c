/* members.c - the public keys of a Byzantine cell's members, and members.pem, which pins them. */
#define _GNU_SOURCE
#include <openssl/core_names.h>
#include <sys/stat.h>

#include "libcoord/cert/file.h"
#include "libcoord/cert/store.h"

enum { MEMBERS = CERT_BYZANTINE_MEMBERS };

static void free_keys(EVP_PKEY *keys[MEMBERS])
{
    for (int i = 0; i < MEMBERS; i++)
        crypto.EVP_PKEY_free(keys[i]);
    crypto.ERR_clear_error();
}

bool cert_point_of(const EVP_PKEY *key, const char *file, uint8_t ret[CERT_KEY_BYTES],
                   char why[CERT_WHY_BYTES])
{
    char group[32] = "";
    size_t length = 0;
    bool ok = key != NULL && crypto.EVP_PKEY_get_group_name(key, group, sizeof group, NULL) &&
              strcmp(group, SN_X9_62_prime256v1) == 0 &&
              crypto.EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, ret,
                                                     CERT_KEY_BYTES, &length) &&
              length == CERT_KEY_BYTES;
    return ok || cert_fail(why, "%s has a key that is not of the curve P-256", file);
}

static bool read_point(const char *file, enum pem_kind kind, uint8_t ret[CERT_KEY_BYTES],
                       char why[CERT_WHY_BYTES])
{
    if (!crypto_load(why))
        return false;
    EVP_PKEY *key = pem_read_public_key(file, kind, why);
    bool ok = key != NULL && cert_point_of(key, file, ret, why);
    crypto.EVP_PKEY_free(key);
    crypto.ERR_clear_error();
    return ok;
}

bool cert_read_key(const char *cert_file, uint8_t ret[CERT_KEY_BYTES], char why[CERT_WHY_BYTES])
{
    return read_point(cert_file, PEM_KIND_CERT, ret, why);
}

bool cert_read_requested_key(const char *request, uint8_t ret[CERT_KEY_BYTES],
                             char why[CERT_WHY_BYTES])
{
    return read_point(request, PEM_KIND_REQUEST, ret, why);
}

/* free_keys follows in any case. */
static bool read_keys(const char *path, EVP_PKEY *keys[MEMBERS], char why[CERT_WHY_BYTES])
{
    char no_password[] = "";
    FILE *file = pem_open(path, why);
    if (file == NULL)
        return false;
    int count = 0;
    while (count < MEMBERS &&
           (keys[count] = crypto.PEM_read_PUBKEY(file, NULL, NULL, no_password)) != NULL)
        count++;
    EVP_PKEY *surplus = crypto.PEM_read_PUBKEY(file, NULL, NULL, no_password);
    bool ok = count == MEMBERS && surplus == NULL;
    crypto.EVP_PKEY_free(surplus);
    (void)fclose(file);
    return ok || cert_fail(why, "%s must hold exactly five public keys in PEM format", path);
}

bool cert_read_members(const char *file, uint8_t ret[CERT_BYZANTINE_MEMBERS][CERT_KEY_BYTES],
                       char why[CERT_WHY_BYTES])
{
    EVP_PKEY *keys[MEMBERS] = {0};
    uint8_t points[MEMBERS][CERT_KEY_BYTES];
    if (!crypto_load(why))
        return false;
    bool ok = read_keys(file, keys, why);
    for (int i = 0; ok && i < MEMBERS; i++) {
        ok = cert_point_of(keys[i], file, points[i], why);
        for (int other = 0; ok && other < i; other++)
            if (memcmp(points[other], points[i], CERT_KEY_BYTES) == 0)
                ok = cert_fail(why, "%s gives members %d and %d one key", file, other + 1, i + 1);
    }
    free_keys(keys);
    if (ok)
        memcpy(ret, points, sizeof points);
    return ok;
}

bool cert_store_pin(struct cert_store *s)
{
    EVP_PKEY *keys[MEMBERS + 1] = {0};
    struct pem_file files[1 + MEMBERS] = {0};
    size_t count = 1;
    bool ok = cert_path(files[0].path, s->dir, "members.pem", s->why);
    bool has_old = ok && read_keys(files[0].path, keys, s->why);
    for (int i = 0; ok && i < MEMBERS; i++) {
        char name[24], folder[PATH_MAX], cert[PATH_MAX];
        (void)snprintf(name, sizeof name, "member-%d", i + 1);
        ok = cert_path(folder, s->dir, name, s->why) && cert_path(cert, folder, "cert.pem", s->why);
        if (!ok || (has_old && cert_is_absent(cert)))
            continue;
        crypto.EVP_PKEY_free(keys[i]);
        keys[i] = pem_read_public_key(cert, PEM_KIND_CERT, s->why);
        ok = keys[i] != NULL && cert_path(files[count++].path, folder, "members.pem", s->why);
    }
    for (size_t i = 0; i < count; i++) {
        files[i].kind = PEM_KIND_MEMBERS;
        files[i].object = keys;
    }
    ok = ok && pem_write(files, count, s->why);
    free_keys(keys);
    return ok;
}

bool cert_store_is_pinned(const struct cert_store *s)
{
    char path[PATH_MAX], why[CERT_WHY_BYTES];
    struct stat about;
    return cert_path(path, s->dir, "members.pem", why) && stat(path, &about) == 0 &&
           S_ISREG(about.st_mode);
}

/* A member's key signs its votes, so a new one replaces the member. */
bool cert_store_fit_key(struct cert_store *s, const char *name, const struct cert_entry *old,
                        bool new_key, struct cert_spec *spec)
{
    if (!s->byzantine)
        return true;
    if (spec->member == 0)
        return cert_store_fit_user_key(s, name, old, spec);
    if (spec->member > MEMBERS)
        return cert_fail(s->why, "a Byzantine cell has the members 1 to 5, and no %s", name);
    if (old == NULL && !new_key && spec->request == NULL && cert_store_is_pinned(s))
        return cert_fail(s->why,
                         "%s has no folder %s with the member's key: copy it back, or make a key "
                         "for a new machine with 'coordctl cert renew --new-key'",
                         s->dir, name);
    spec->byzantine = true;
    spec->keep_key = old != NULL && !new_key;
    return true;
}

bool cert_store_pins_key(struct cert_store *s, const char *cert_file, bool *ret)
{
    uint8_t key[CERT_KEY_BYTES], pinned[MEMBERS][CERT_KEY_BYTES];
    char path[PATH_MAX];
    if (!cert_path(path, s->dir, "members.pem", s->why) ||
        !cert_read_members(path, pinned, s->why) || !cert_read_key(cert_file, key, s->why))
        return false;
    *ret = false;
    for (size_t i = 0; i < MEMBERS; i++)
        *ret |= memcmp(key, pinned[i], sizeof key) == 0;
    return true;
}

bool cert_store_allows(struct cert_store *s, enum cert_wish wish, const char *name)
{
    const struct cert_entry *old = cert_store_find(s, name);
    bool has_pin = s->byzantine && cert_member_number(name, "member-") != 0;
    if (wish == WISH_MEMBER && s->byzantine)
        return cert_fail(s->why, "a Byzantine cell keeps the members 1 to 5; 'coordctl cert "
                                 "renew --new-key' makes the key for a new machine");
    if (wish == WISH_OPERATOR && !s->byzantine)
        return cert_fail(s->why,
                         "--operator: %s is not of a Byzantine cell; in other cells a member's "
                         "folder is the operator's",
                         s->dir);
    if (wish == WISH_NEW_KEY && !has_pin)
        return cert_fail(s->why, "--new-key is for a member of a Byzantine cell; the CA keeps "
                                 "its key, and all others get a new one anyway");
    if (wish == WISH_REQUEST && (!s->byzantine || has_pin || strcmp(name, "ca") == 0))
        return cert_fail(s->why, "--request is for a user of a Byzantine cell; 'coordctl cert "
                                 "sign' takes a member's request");
    if (wish == WISH_OLD_KEYS && !has_pin)
        return cert_fail(s->why, "--old-keys is for a member of a Byzantine cell");
    if (wish == WISH_RENEWAL && old != NULL && old->info.byzantine && old->info.revoked)
        return cert_fail(
            s->why, "%s was revoked, and a renewal would admit its key again; use --new-key", name);
    return true;
}
