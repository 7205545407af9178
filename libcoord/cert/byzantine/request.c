/* request.c - a party makes its member's key, and the CA sees only a request (PKCS #10). */
#define _GNU_SOURCE
#include "libcoord/cert/file.h"
#include "libcoord/cert/store.h"

bool cert_request(const char *folder, char why[CERT_WHY_BYTES])
{
    struct pem_file files[] = {{.kind = PEM_KIND_KEY}, {.kind = PEM_KIND_REQUEST}};
    if (!crypto_load(why) || !cert_make_folder(folder, why) ||
        !cert_path(files[0].path, folder, "key.pem", why) ||
        !cert_path(files[1].path, folder, "request.pem", why))
        return false;
    bool has_key = !cert_is_absent(files[0].path);
    cert_explain(why, "OpenSSL cannot make the request in %s", folder);
    EVP_PKEY *key = has_key ? pem_read(files[0].path, PEM_KIND_KEY, why)
                            : crypto.EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509_REQ *request = crypto.X509_REQ_new();
    files[0].object = key;
    files[1].object = request;
    uint8_t point[CERT_KEY_BYTES];
    bool ok = key != NULL && cert_point_of(key, files[0].path, point, why) && request != NULL &&
              crypto.X509_REQ_set_pubkey(request, key) &&
              crypto.X509_REQ_sign(request, key, NULL) > 0 &&
              pem_write(files + has_key, 2u - has_key, why);
    crypto.X509_REQ_free(request);
    crypto.EVP_PKEY_free(key);
    crypto.ERR_clear_error();
    return ok;
}

/* By its folder, else by members.pem. */
static bool has_key(const struct cert_store *s, uint32_t member, uint8_t ret[CERT_KEY_BYTES])
{
    uint8_t pinned[CERT_BYZANTINE_MEMBERS][CERT_KEY_BYTES];
    char name[32], path[PATH_MAX], why[CERT_WHY_BYTES];
    (void)snprintf(name, sizeof name, "member-%u/cert.pem", member);
    if (cert_path(path, s->dir, name, why) && cert_read_key(path, ret, why))
        return true;
    if (!cert_path(path, s->dir, "members.pem", why) || !cert_read_members(path, pinned, why))
        return false;
    memcpy(ret, pinned[member - 1], CERT_KEY_BYTES);
    return true;
}

static bool may_change_key(struct cert_store *s, const char *name, bool new_key)
{
    const struct cert_entry *old = cert_store_find(s, name);
    char path[PATH_MAX];
    if (!new_key)
        return cert_fail(s->why,
                         "%s has another key; give --new-key for a machine that replaces it", name);
    if (old != NULL && cert_path(path, old->folder, "key.pem", s->why) && !cert_is_absent(path))
        return cert_fail(s->why,
                         "delete %s first: a copy of the folder would overwrite the new key", path);
    return true;
}

bool cert_store_admits(struct cert_store *s, const char *name, const struct cert_order *order,
                       uint32_t *ret_missing_count)
{
    uint8_t asked[CERT_KEY_BYTES], known[CERT_KEY_BYTES];
    uint32_t member = cert_member_number(name, "member-");
    if (member < 1 || member > CERT_BYZANTINE_MEMBERS)
        return cert_fail(s->why, "'%.64s' is not one of member-1 to member-5", name);
    for (size_t i = 0; i < s->count; i++)
        if (s->entries[i].info.member != 0 && !s->entries[i].info.byzantine)
            return cert_fail(s->why, "%s is not of a Byzantine cell", s->dir);
    if (!cert_read_requested_key(order->request, asked, s->why))
        return false;
    s->byzantine = true;
    *ret_missing_count = 0;
    for (uint32_t m = 1; m <= CERT_BYZANTINE_MEMBERS; m++) {
        if (!has_key(s, m, known)) {
            *ret_missing_count += m != member;
        } else if (memcmp(asked, known, sizeof asked) != 0) {
            if (m == member && !may_change_key(s, name, order->new_key))
                return false;
        } else if (m != member || order->new_key) {
            return cert_fail(s->why, "member-%u has the key of %s already", m, order->request);
        }
    }
    return true;
}
