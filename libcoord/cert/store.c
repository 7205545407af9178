/* store.c - see store.h. */
#define _GNU_SOURCE
#include "libcoord/cert/store.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/cert/file.h"

enum { FLAT_NAME_BYTES_MAX = 200 };

static void *allocated(void *memory)
{
    if (memory == NULL)
        abort();
    return memory;
}

static void add_entry(struct cert_store *s, const char *folder)
{
    char path[PATH_MAX], why[CERT_WHY_BYTES];
    if (!cert_path(path, folder, "cert.pem", why) || cert_is_absent(path))
        return;
    struct cert_entry e = {.folder = allocated(strdup(folder))};
    if (!cert_read(path, s->crl, &e.info, why))
        e.damage = allocated(strdup(why));
    s->byzantine |= e.info.byzantine;
    s->entries = allocated(reallocarray(s->entries, s->count + 1, sizeof e));
    s->entries[s->count++] = e;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strverscmp((*a)->fts_name, (*b)->fts_name);
}

bool cert_store_open(struct cert_store *s, const char *dir, bool create)
{
    *s = (struct cert_store){.dir = dir, .lock = -1};
    if (!crypto_load(s->why) || !cert_path(s->ca, dir, "ca", s->why) ||
        !cert_path(s->crl, dir, "crl.pem", s->why) || (create && !cert_make_folder(dir, s->why)))
        return false;
    s->lock = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (s->lock < 0 || flock(s->lock, LOCK_EX) != 0)
        return cert_fail(s->why, "cannot open %s: %s", dir, strerror(errno));
    char *roots[] = {(char *)(uintptr_t)dir, NULL};
    FTS *walk = allocated(fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, by_name));
    for (const FTSENT *at; (at = fts_read(walk)) != NULL;)
        if (at->fts_info == FTS_D)
            add_entry(s, at->fts_path);
    (void)fts_close(walk);
    s->byzantine |= cert_store_is_pinned(s);
    return true;
}

void cert_store_close(struct cert_store *s)
{
    for (size_t i = 0; i < s->count; i++) {
        free(s->entries[i].folder);
        free(s->entries[i].damage);
    }
    free(s->entries);
    if (s->lock >= 0)
        (void)close(s->lock);
}

/* ---- names ---- */

static bool is_reserved(const char *name)
{
    static const char *const words[] = {"anonymous", "known", "anyone", "ca", "crl.pem"};
    static const char *const prefixes[] = {"member:", "uid:", "coord-member"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strcmp(name, words[i]) == 0)
            return true;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncasecmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return cert_member_number(name, "member-") != 0;
}

const char *cert_check_user_name(const char *name)
{
    const char *colon = strchr(name, ':');
    char path[CERT_NAME_BYTES_MAX + 3];
    if (name[0] == '\0')
        return "is empty";
    if (strlen(name) > CERT_NAME_BYTES_MAX)
        return "is too long: the limit is 255 bytes";
    if (is_reserved(name))
        return "is reserved";
    if (colon != NULL && (colon == name || strncmp(colon, "://", 3) != 0))
        return "has a ':', but is not a URI such as spiffe://example.org/web";
    for (const unsigned char *at = (const unsigned char *)name; *at != '\0'; at++) {
        if (*at < ' ' || *at == 0x7f)
            return "has a control character";
        if (*at == '*')
            return "has a '*', which is the wildcard of access lists";
        if (colon != NULL && (*at == ' ' || *at > 0x7f))
            return "is a URI with a space or a character outside ASCII";
    }
    (void)snprintf(path, sizeof path, "/%s/", name);
    if (colon == NULL && (strstr(path, "//") || strstr(path, "/./") || strstr(path, "/../")))
        return "has a part that is empty, '.' or '..'";
    return NULL;
}

static bool has_name(const struct cert_info *info, const char *name)
{
    if (info->member != 0)
        return info->member == cert_member_number(name, "member-");
    return strcmp(info->is_ca ? "ca" : info->name, name) == 0;
}

/* The folder DIR/NAME counts before a copy, and also if it is damaged. */
const struct cert_entry *cert_store_find(const struct cert_store *s, const char *name)
{
    char usual[PATH_MAX], why[CERT_WHY_BYTES];
    const struct cert_entry *other = NULL;
    (void)cert_path(usual, s->dir, name, why);
    for (size_t i = 0; i < s->count; i++) {
        const struct cert_entry *e = &s->entries[i];
        bool named = e->damage == NULL && has_name(&e->info, name);
        if (strcmp(e->folder, usual) == 0 && (named || e->damage != NULL))
            return e;
        if (named && other == NULL && !e->info.is_ca && e->info.member == 0)
            other = e;
    }
    return other;
}

/* ---- issuing ---- */

static bool is_within(const char *path, const char *folder)
{
    size_t length = strlen(folder);
    return strncmp(path, folder, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

/* Folders are handed out whole, so none may contain another. */
static bool is_free(const struct cert_store *s, const char *folder)
{
    for (size_t i = 0; i < s->count; i++) {
        const char *taken = s->entries[i].folder;
        if (strcmp(taken, s->dir) != 0 && (is_within(taken, folder) || is_within(folder, taken)))
            return false;
    }
    char pins[PATH_MAX], why[CERT_WHY_BYTES];
    return !is_within(folder, s->crl) &&
           !(s->byzantine && cert_path(pins, s->dir, "members.pem", why) &&
             is_within(folder, pins));
}

/* DIR/NAME if possible; else the name in one piece, with a number if that is taken too. */
static bool choose_folder(struct cert_store *s, const char *name, char ret[PATH_MAX])
{
    char flat[FLAT_NAME_BYTES_MAX + 16] = "";
    if (!cert_path(ret, s->dir, name, s->why))
        return false;
    if (strchr(name, ':') == NULL && is_free(s, ret))
        return true;
    size_t length = strnlen(name, FLAT_NAME_BYTES_MAX);
    for (size_t i = 0; i < length; i++)
        flat[i] = (char)(isalnum((unsigned char)name[i]) || strchr(".-", name[i]) ? name[i] : '_');
    for (uint32_t number = 2; cert_path(ret, s->dir, flat, s->why); number++) {
        if (is_free(s, ret))
            return true;
        (void)snprintf(flat + length, sizeof flat - length, "_%u", number);
    }
    return false;
}

/* The random name tells the CAs of two cells apart. */
static bool issue_ca(struct cert_store *s, const struct cert_entry *old, struct cert_spec spec)
{
    char name[32];
    uint32_t random = 0;
    (void)crypto.RAND_bytes((unsigned char *)&random, sizeof random);
    (void)snprintf(name, sizeof name, "Coord CA %08x", random);
    spec.common_name = old != NULL ? old->info.name : name;
    spec.keep_key = old != NULL;
    return cert_issue(NULL, s->ca, &spec, s->why);
}

/* The CA's records count too, because the folder of a user who has left is often deleted. */
static bool check_not_revoked(struct cert_store *s, const char *name, const struct cert_entry *old)
{
    uint32_t count = 0, unrevoked_count = 0;
    if (cert_is_absent(s->crl))
        return true;
    if (!cert_store_issued(s, name, CERT_COUNT, &count) ||
        (count > 0 && !cert_store_issued(s, name, CERT_COUNT_UNREVOKED, &unrevoked_count)))
        return false;
    if ((old == NULL || !old->info.revoked) && (count == 0 || unrevoked_count > 0))
        return true;
    bool has_pin = s->byzantine && cert_member_number(name, "member-") != 0;
    return cert_fail(s->why,
                     "%s was revoked, and a new certificate would admit that name again; if you "
                     "mean that, use %s",
                     name, has_pin ? "--new-key" : "'coordctl cert renew' with --readmit");
}

bool cert_store_issue(struct cert_store *s, const char *name, const struct cert_order *order,
                      char ret_folder[PATH_MAX])
{
    const struct cert_entry *ca = cert_store_find(s, "ca"), *old = cert_store_find(s, name);
    bool is_ca = strcmp(name, "ca") == 0;
    int64_t usual_days = is_ca ? CERT_CA_DAYS : CERT_DAYS;
    struct cert_spec spec = {
        .member = cert_member_number(name, "member-"),
        .request = order->request,
        .is_operator = order->is_operator || (old != NULL && old->info.is_operator),
        .not_after = time(NULL) + (order->days != 0 ? order->days : usual_days) * CERT_DAY_SECONDS,
    };
    if (!cert_store_fit_key(s, name, old, order->new_key, &spec))
        return false;
    if (ca != NULL && ca->damage != NULL)
        return cert_fail(s->why, "%s", ca->damage);
    if (!is_ca && !order->readmit && !order->new_key && !check_not_revoked(s, name, old))
        return false;
    if (old != NULL)
        (void)snprintf(ret_folder, PATH_MAX, "%s", old->folder);
    else if (!choose_folder(s, name, ret_folder))
        return false;
    if (is_ca)
        return strcmp(ret_folder, s->ca) == 0
                   ? issue_ca(s, ca, spec)
                   : cert_fail(s->why, "%s holds other certificates", s->ca);
    if (ca != NULL && ca->info.not_after <= time(NULL))
        return cert_fail(s->why, "the CA has expired; run: coordctl cert renew %s ca", s->dir);
    if (ca != NULL && ca->info.not_after < spec.not_after)
        spec.not_after = ca->info.not_after;
    if (strchr(name, ':') != NULL)
        spec.uris[0] = name;
    else
        spec.common_name = name;
    if (!cert_issue(s->ca, ret_folder, &spec, s->why))
        return false;
    if (spec.member != 0)
        return cert_copy_list(s->ca, s->crl, ret_folder, s->why);
    return spec.request == NULL || cert_keep_request(spec.request, ret_folder, s->why);
}

/* A folder may serve a member that is restored from a backup older than the revocation. */
static bool copy_list_to_members(struct cert_store *s, const char *left_out)
{
    bool ok = true;
    for (const struct cert_entry *e = s->entries; ok && e < s->entries + s->count; e++) {
        if (e->info.member != 0 && !e->info.revoked && !has_name(&e->info, left_out))
            ok = cert_copy_list(s->ca, s->crl, e->folder, s->why);
    }
    return ok;
}

bool cert_store_issued(struct cert_store *s, const char *name, enum cert_visit visit,
                       uint32_t *ret_count)
{
    char folder[PATH_MAX], path[PATH_MAX];
    struct cert_info info;
    if (!cert_path(folder, s->ca, "issued", s->why))
        return false;
    DIR *files = opendir(folder);
    if (files == NULL)
        return cert_fail(s->why, "cannot read %s: %s", folder, strerror(errno));
    bool ok = true;
    const bool revokes = visit == CERT_REVOKE || visit == CERT_REVOKE_OLD_KEYS;
    uint32_t count = 0;
    for (const struct dirent *e; ok && (e = readdir(files)) != NULL;) {
        const char *dot = strrchr(e->d_name, '.');
        if (dot == NULL || strcmp(dot, ".pem") != 0)
            continue;
        ok = cert_path(path, folder, e->d_name, s->why) && cert_read(path, NULL, &info, s->why);
        if (!ok || !has_name(&info, name))
            continue;
        bool is_left_out = false;
        if (visit == CERT_REVOKE_OLD_KEYS) {
            ok = cert_store_pins_key(s, path, &is_left_out);
        } else if (visit == CERT_COUNT_UNREVOKED) {
            ok = cert_read(path, s->crl, &info, s->why);
            is_left_out = info.revoked;
        }
        if (ok && !is_left_out) {
            count++;
            ok = !revokes || cert_revoke(s->ca, path, s->crl, s->why);
        }
    }
    (void)closedir(files);
    ok =
        ok && (!revokes || count == 0 || copy_list_to_members(s, visit == CERT_REVOKE ? name : ""));
    if (ok)
        *ret_count = count;
    return ok;
}
