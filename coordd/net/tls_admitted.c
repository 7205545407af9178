/* tls_admitted.c - see tls_admitted.h. */
#define _GNU_SOURCE
#include "coordd/net/tls_admitted.h"

#include <fcntl.h>
#include <limits.h>
#include <openssl/sha.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>

#include "coordd/daemon/tls_files.h"
#include "libcoord/base/bytes.h"
#include "libcoord/base/check.h"
#include "libcoord/files/text_file.h"
#include "libcoord/system/tls_path.h"

#define OPERATOR_PREFIX "operator:"
#define EVERYBODY       "everybody"
#define MARK            "had-admitted-list"

enum {
    DIGEST_BYTES = SHA256_DIGEST_LENGTH,
    KEY_DIGITS = 2 * DIGEST_BYTES,
    LINE_BYTES = 4096, /* a line that fills this buffer makes the file unusable */
};

struct tls_admitted {
    const char *dir; /* borrowed */
    char path[TLS_PATH_BYTES];
    uint64_t version; /* the file's version when it was last read */
    char why[TLS_WHY_BYTES], hash[KEY_DIGITS + 1];
    bool says_everybody; /* the file, as last read, has that line */

    /* The file MARK in the member's directory makes `is_enforced` outlast a restart. */
    const char *data_dir; /* borrowed; NULL: nothing is recorded */
    bool is_marked;
    char mark_why[TLS_WHY_BYTES];

    pthread_mutex_t mutex; /* for `entries` */
    struct buffer entries; /* digests from make_entry, sorted and distinct */
    _Atomic bool is_enforced, is_unusable;
};

/* Computes an entry: one digest of the key and the principal, which has the name and the role. */
static void make_entry(const uint8_t key[DIGEST_BYTES], const char *principal,
                       uint8_t ret[DIGEST_BYTES])
{
    uint8_t text[DIGEST_BYTES + TLS_NAME_BYTES];
    const size_t bytes = strlen(principal) + 1;
    CHECK(bytes <= TLS_NAME_BYTES);
    memcpy(text, key, DIGEST_BYTES);
    memcpy(text + DIGEST_BYTES, principal, bytes);
    CHECK(SHA256(text, DIGEST_BYTES + bytes, ret) != NULL);
}

static int compare_entries(const void *a, const void *b)
{
    return memcmp(a, b, DIGEST_BYTES);
}

/* ---- parsing ---- */

static char *trim(char *text)
{
    size_t length = strlen(text);
    while (length > 0 && strchr(" \t\r\n", text[length - 1]) != NULL)
        text[--length] = '\0';
    return text + strspn(text, " \t");
}

/* Returns whether a name contains something like a key. A name may have blanks, so two entries
 * without a line feed between them would otherwise pass as one. */
static bool has_key_inside(const char *name)
{
    for (const char *at = strpbrk(name, " \t"); at != NULL; at = strpbrk(at + 1, " \t"))
        if (strspn(at + 1, "0123456789abcdefABCDEF") >= KEY_DIGITS)
            return true;
    return false;
}

/* Adds a line's entry. Returns NULL, or what is wrong with the line. The key comes last, so a line
 * that was cut short is invalid. */
static const char *parse_line(struct tls_admitted *a, char *line, struct buffer *entries)
{
    char principal[TLS_NAME_BYTES];
    uint8_t key[DIGEST_BYTES];
    char *role = trim(line), *name = role + strcspn(role, " \t"), *digits = role + strlen(role);
    if (role[0] == '\0' || role[0] == '#')
        return NULL;
    if (strcmp(role, EVERYBODY) == 0) {
        a->says_everybody = true;
        return NULL;
    }
    while (digits > name && digits[-1] != ' ' && digits[-1] != '\t')
        digits--;
    if (digits <= name + strspn(name, " \t"))
        return "is not ROLE NAME KEY, as `coordctl cert pin` prints it";
    name[0] = digits[-1] = '\0';
    name = trim(name + 1);
    const bool is_operator = strcmp(role, "operator") == 0;
    const char *colon = strchr(name, ':');
    if (!is_operator && strcmp(role, "user") != 0)
        return "must begin with `user` or `operator`";
    if (strlen(digits) != KEY_DIGITS || !hex_decode(digits, key, sizeof key))
        return "must end with a key of 64 hexadecimal digits";
    if (has_key_inside(name))
        return "has two keys; end each entry with a line feed";
    if (colon != NULL && strncmp(colon, "://", strlen("://")) != 0)
        return "has a name with a ':' that is no URI";
    if (snprintf(principal, sizeof principal, "%s%s", is_operator ? OPERATOR_PREFIX : "", name) >=
        TLS_NAME_BYTES)
        return "has a name that is too long";
    make_entry(key, principal, buffer_extend(entries, DIGEST_BYTES));
    return NULL;
}

/* Adds the entries of all lines, and sets a->why if the file is unusable. */
static void parse_file(struct tls_admitted *a, BIO *file, struct buffer *entries)
{
    char line[LINE_BYTES];
    const char *error = NULL;
    uint32_t number = 0;
    for (int length; error == NULL && (length = BIO_get_line(file, line, sizeof line)) > 0;) {
        /* Files that were joined may have a mark on any line. */
        const struct text_file read = text_file_of(line, (size_t)length);
        number++;
        if (length == LINE_BYTES - 1)
            error = "is too long";
        else if (read.bad_line != 0)
            error = TEXT_FILE_ERROR;
        else
            error = parse_line(a, line + (read.text - line), entries);
    }
    if (error != NULL)
        (void)snprintf(a->why, sizeof a->why, "%.240s: line %u %s", a->path, number, error);
    else if (!BIO_eof(file))
        (void)snprintf(a->why, sizeof a->why, "%.240s: it cannot be read to its end", a->path);
    else if (a->says_everybody && entries->length > 0)
        (void)snprintf(a->why, sizeof a->why, "%.240s: the line `" EVERYBODY "` must stand alone",
                       a->path);
    else if (entries->length == 0 && !a->says_everybody)
        (void)snprintf(a->why, sizeof a->why, "%.240s: it names no user and no operator", a->path);
}

static void sort_distinct(struct buffer *entries)
{
    size_t kept = DIGEST_BYTES;
    qsort(entries->data, entries->length / DIGEST_BYTES, DIGEST_BYTES, compare_entries);
    for (size_t at = DIGEST_BYTES; at < entries->length; at += DIGEST_BYTES) {
        if (compare_entries(entries->data + at, entries->data + kept - DIGEST_BYTES) == 0)
            continue;
        memmove(entries->data + kept, entries->data + at, DIGEST_BYTES);
        kept += DIGEST_BYTES;
    }
    entries->length = kept;
}

/* ---- reloading ---- */

static bool has_ca(const char *dir)
{
    char path[TLS_PATH_BYTES];
    (void)tls_path(dir, TLS_FILE_CA, path);
    return access(path, F_OK) == 0;
}

/* A link to a missing file counts as an unusable file instead. */
static bool is_missing(const struct tls_admitted *a)
{
    struct stat about;
    return lstat(a->path, &about) != 0 && errno == ENOENT;
}

/* Returns whether the member has no list, and needs none. If ca.pem is missing, the folder may be
 * in the middle of a replacement. */
static bool needs_no_list(const struct tls_admitted *a)
{
    return !a->is_enforced && (!has_ca(a->dir) || is_missing(a));
}

/* Returns the file's entries. If it is unusable, the result is empty and a->why is set. It is also
 * empty if the file admits everybody. */
static struct buffer read_entries(struct tls_admitted *a)
{
    struct buffer entries = BUFFER_INIT;
    BIO *file = tls_file_open(a->path, a->why);
    if (file != NULL)
        parse_file(a, file, &entries);
    else if (is_missing(a))
        (void)snprintf(a->why, sizeof a->why,
                       "%.240s: No such file, but this member has had one, or was restored; put it "
                       "back, or write the line `" EVERYBODY "` into it",
                       a->path);
    BIO_free(file);
    if (a->why[0] == '\0' && entries.length > 0)
        sort_distinct(&entries);
    else
        buffer_release(&entries);
    return entries;
}

/* Puts `entries` in force, and takes the buffer over. */
static void enforce(struct tls_admitted *a, struct buffer entries)
{
    uint8_t digest[DIGEST_BYTES];
    CHECK(SHA256(entries.data, entries.length, digest) != NULL);
    hex_encode(digest, sizeof digest, a->hash);
    (void)pthread_mutex_lock(&a->mutex);
    buffer_release(&a->entries);
    a->entries = entries;
    (void)pthread_mutex_unlock(&a->mutex);
    a->is_enforced = true;
}

static void read_file(struct tls_admitted *a)
{
    a->why[0] = '\0';
    a->says_everybody = false;
    struct buffer entries = needs_no_list(a) ? (struct buffer)BUFFER_INIT : read_entries(a);
    if (a->why[0] != '\0' && needs_no_list(a)) /* it was deleted just now */
        a->why[0] = '\0';
    a->is_unusable = a->why[0] != '\0';
    if (entries.length > 0 || (a->is_unusable && !a->is_enforced)) {
        enforce(a, entries);
    } else if (!a->is_unusable) {
        a->is_enforced = false;
        a->hash[0] = '\0';
    }
}

/* Creates or deletes the mark. Returns 0 or an errno. */
static int write_mark(const char *data_dir, bool wanted)
{
    int dir = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), fd = -1;
    if (dir < 0)
        return errno;
    if (wanted)
        fd = openat(dir, MARK, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    bool ok = wanted ? fd >= 0 : unlinkat(dir, MARK, 0) == 0 || errno == ENOENT;
    int error = ok && fsync(dir) == 0 ? 0 : errno;
    if (fd >= 0)
        (void)close(fd);
    (void)close(dir);
    return error;
}

/* A member must run on a full disk, so after a failure the next reload tries again. */
static void update_mark(struct tls_admitted *a)
{
    const bool wanted = a->is_enforced;
    if (a->data_dir == NULL || (a->is_marked == wanted && a->mark_why[0] == '\0'))
        return;
    int error = write_mark(a->data_dir, wanted);
    a->is_marked = wanted;
    a->mark_why[0] = '\0';
    if (error != 0)
        (void)snprintf(a->mark_why, sizeof a->mark_why, "cannot %s %.240s/" MARK ": %s",
                       wanted ? "create" : "delete", a->data_dir, strerror(error));
}

bool tls_admitted_reload(struct tls_admitted *a)
{
    char before[sizeof a->hash];
    const uint64_t version = tls_file_version(0, a->path);
    memcpy(before, a->hash, sizeof before);
    const bool was_found = a->is_enforced || a->says_everybody;
    if (!was_found || version != a->version || a->why[0] != '\0')
        read_file(a);
    a->version = version;
    update_mark(a);
    return strcmp(before, a->hash) != 0;
}

bool tls_admitted_recall(struct tls_admitted *a, const char *data_dir)
{
    char path[PATH_MAX + sizeof "/" MARK];
    struct stat about;
    (void)snprintf(path, sizeof path, "%s/" MARK, data_dir);
    a->data_dir = data_dir;
    a->is_marked = lstat(path, &about) == 0 || errno != ENOENT;
    if (a->is_marked && !a->is_enforced) {
        enforce(a, (struct buffer)BUFFER_INIT);
        read_file(a);
    }
    update_mark(a);
    return a->why[0] == '\0';
}

const char *tls_admitted_mark_why(const struct tls_admitted *a)
{
    return a->mark_why;
}

const char *tls_admitted_why(const struct tls_admitted *a)
{
    return a->why;
}

const char *tls_admitted_hash(const struct tls_admitted *a)
{
    return a->hash;
}

/* ---- checking ---- */

static bool digest_key(const X509 *cert, uint8_t ret[DIGEST_BYTES])
{
    unsigned char *der = NULL;
    const int length = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);
    const bool ok = length > 0 && SHA256(der, (size_t)length, ret) != NULL;
    OPENSSL_free(der);
    return ok;
}

bool tls_admitted_has(struct tls_admitted *a, const X509 *cert)
{
    static const struct tls_members members = {.byzantine = true};
    char principal[TLS_NAME_BYTES];
    uint8_t key[DIGEST_BYTES], entry[DIGEST_BYTES];
    if (!a->is_enforced || (cert != NULL && tls_member_of(&members, cert, 0) != 0))
        return true;
    if (cert == NULL || tls_principal_of(&members, cert, principal) != NULL ||
        !digest_key(cert, key))
        return false;
    make_entry(key, principal, entry);
    (void)pthread_mutex_lock(&a->mutex);
    const size_t count = a->entries.length / DIGEST_BYTES;
    const bool found =
        count > 0 && bsearch(entry, a->entries.data, count, DIGEST_BYTES, compare_entries) != NULL;
    (void)pthread_mutex_unlock(&a->mutex);
    return found;
}

const char *tls_admitted_refusal(const struct tls_admitted *a, enum reason *ret_reason)
{
    *ret_reason = a->is_unusable ? REASON_ADMISSIONS_UNUSABLE : REASON_NOT_ADMITTED;
    if (a->is_unusable)
        return "is not admitted: this member cannot use its admitted.txt, and its log says why";
    return "is not admitted: this member's admitted.txt has no line with its role, name and key";
}

/* ---- creating and freeing ---- */

struct tls_admitted *tls_admitted_new(const char *dir)
{
    struct tls_admitted *a = check_calloc(1, sizeof *a);
    a->dir = dir;
    (void)snprintf(a->path, sizeof a->path, "%s/admitted.txt", dir);
    CHECK(pthread_mutex_init(&a->mutex, NULL) == 0);
    return a;
}

void tls_admitted_free(struct tls_admitted *a)
{
    if (a == NULL)
        return;
    buffer_release(&a->entries);
    (void)pthread_mutex_destroy(&a->mutex);
    free(a);
}
