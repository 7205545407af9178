/* foreign.c - see foreign.h. The `line` of an item is the number of its entry in the file. */
#include "tools/coordctl/commands/data/foreign.h"

#include <cjson/cJSON.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "libcoord/base/base64.h"
#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"
#include "tools/coordctl/cli/decode.h"
#include "tools/coordctl/commands/data/jsonl.h"

static const char blanks[] = " \t\r\n";

struct reader {
    struct nodes *nodes;
    struct foreign_notes *notes;
    struct problem *why;
    bool is_etcd, has_value;     /* of the current document */
    const char *text, *at, *end; /* all documents; what comes next */
};

/* Case is ignored, so the answer of Consul's HTTP API, with "Key" and "Value", is read too. */
static const cJSON *field(const cJSON *object, const char *name)
{
    const cJSON *found = cJSON_IsObject(object) ? cJSON_GetObjectItem(object, name) : NULL;
    return cJSON_IsNull(found) ? NULL : found;
}

/* etcd's HTTP gateway writes numbers as strings. */
static bool is_nonzero(const cJSON *number)
{
    return cJSON_IsString(number)
               ? strcmp(number->valuestring, "0") != 0
               : cJSON_IsNumber(number) && (number->valuedouble < 0 || number->valuedouble > 0);
}

/* A key need not start with a slash, and may end with one. The caller frees the path. */
static char *path_of(const char *key, size_t length)
{
    size_t from = key[0] == '/';
    if (length > from + 1 && key[length - 1] == '/')
        length--;
    char *inner = memory_copy(key + from, length - from), *path = memory_join("/", inner, "");
    free(inner);
    return path;
}

static const char *check_key(const char *key, size_t length, const char *path)
{
    if (length == 0)
        return "the key is empty";
    if (strlen(key) < length)
        return "the path has a control character";
    const char *wrong = jsonl_check_path(path);
    return wrong != NULL || utf8_is_text(key, length) ? wrong : "the key is not UTF-8";
}

static bool take_value(struct reader *r, const cJSON *entry, const char *path, bool is_folder,
                       struct problem *why)
{
    const cJSON *value = field(entry, "value");
    size_t length = 0;
    if (value != NULL &&
        (!cJSON_IsString(value) || !base64_decode(BASE64_PLAIN, value->valuestring, &length)))
        return problem_set(why, "\"value\" is not a string of padded base64");
    struct item *item = nodes_add(r->nodes, path, length > 0 ? value->valuestring : "", length);
    item->line = r->nodes->count;
    item->ephemeral = is_nonzero(field(entry, "lease"));
    item->implied = is_folder && length == 0;
    r->has_value |= length > 0;
    r->notes->leased += item->ephemeral;
    r->notes->flagged += is_nonzero(field(entry, "flags"));
    return true;
}

static bool take_entry(struct reader *r, const cJSON *entry, bool is_etcd)
{
    size_t number = r->nodes->count + 1;
    const cJSON *name = field(entry, "key");
    if (name == NULL || !cJSON_IsString(name))
        return problem_set(r->why, "entry %zu: expected an object with the string \"key\"", number);
    char *key = name->valuestring;
    size_t length = strlen(key);
    is_etcd |= field(entry, "mod_revision") != NULL; /* as after jq .kvs */
    r->is_etcd |= is_etcd;
    if (is_etcd && !base64_decode(BASE64_PLAIN, key, &length))
        return problem_set(r->why, "entry %zu: \"key\" is not padded base64", number);
    key[length] = '\0';
    if (!is_etcd && cJSON_GetObjectItem(entry, "value") == NULL)
        return problem_set(r->why, "entry %zu, key '%.200s': \"value\" is missing", number, key);
    struct problem cause;
    char *path = path_of(key, length);
    const char *wrong = check_key(key, length, path);
    bool ok = wrong != NULL ? problem_set(&cause, "%s", wrong)
                            : take_value(r, entry, path, key[length - 1] == '/', &cause);
    free(path);
    return ok || problem_set(r->why, "entry %zu, key '%.200s': %s", number, key, cause.text);
}

static bool is_etcd_answer(const cJSON *document)
{
    return field(document, "header") != NULL || field(document, "kvs") != NULL;
}

/* ---- documents ---- */

/* cJSON holds a whole value in memory, so it gets one entry of a document at a time. */

static bool refuse_syntax(const struct reader *r, const char *cause)
{
    size_t line = 1;
    for (const char *c = r->text; c < r->at; c++)
        line += *c == '\n';
    return problem_set(r->why, "line %zu: %s", line,
                       cause != NULL
                           ? cause
                           : "the JSON is invalid or cut off; look for a trailing comma, a "
                             "comment or other text");
}

/* Skips blanks, and then `sign` if that comes next. */
static bool accept(struct reader *r, char sign)
{
    r->at += strspn(r->at, blanks);
    bool is_next = *r->at == sign && sign != '\0';
    r->at += is_next;
    return is_next;
}

/* Returns the next value, or NULL with the error. */
static cJSON *parse_value(struct reader *r)
{
    const char *start = r->at += strspn(r->at, blanks);
    size_t left = (size_t)(r->end - start);
    bool is_cut = left > JSONL_ENTRY_BYTES_MAX;
    cJSON *value =
        cJSON_ParseWithLengthOpts(start, is_cut ? JSONL_ENTRY_BYTES_MAX : left, &r->at, false);
    if (value == NULL)
        refuse_syntax(r, is_cut ? "the JSON is invalid, or an entry " JSONL_ENTRY_TOO_LONG : NULL);
    return value;
}

/* Takes the rest of an array. */
static bool take_entries(struct reader *r, bool is_etcd)
{
    if (accept(r, ']'))
        return true;
    do {
        cJSON *entry = parse_value(r);
        bool ok = entry != NULL && take_entry(r, entry, is_etcd);
        cJSON_Delete(entry);
        if (!ok)
            return false;
        if (r->nodes->count > JSONL_ENTRIES_MAX)
            return problem_set(r->why, JSONL_TOO_MANY_ENTRIES);
    } while (accept(r, ','));
    return accept(r, ']') || refuse_syntax(r, NULL);
}

/* What the members of an answer of etcd have said so far. */
struct answer {
    bool is_etcd, has_keys;
    double count; /* of the keys in the range, before any filter */
};

static bool refuse_shape(const struct reader *r)
{
    return problem_set(r->why, "expected an array of keys, as etcdctl and consul write it");
}

static bool take_member(struct reader *r, const char *name, struct answer *a)
{
    bool is_keys = strcasecmp(name, "kvs") == 0;
    if (is_keys && accept(r, '[')) {
        a->is_etcd = a->has_keys = true;
        return take_entries(r, true);
    }
    cJSON *value = parse_value(r);
    bool ok = value != NULL && (!is_keys || cJSON_IsNull(value) || refuse_shape(r));
    if (ok && strcasecmp(name, "more") == 0 && cJSON_IsTrue(value))
        ok = problem_set(r->why, "has only some of the keys; run etcdctl without --limit");
    a->is_etcd |= strcasecmp(name, "header") == 0;
    if (ok && strcasecmp(name, "count") == 0 && is_nonzero(value))
        a->count = cJSON_IsString(value) ? strtod(value->valuestring, NULL) : value->valuedouble;
    cJSON_Delete(value);
    return ok;
}

/* Takes the rest of an object. */
static bool take_answer(struct reader *r)
{
    struct answer a = {0};
    size_t before = r->nodes->count;
    if (accept(r, '}'))
        return refuse_shape(r);
    do {
        cJSON *name = parse_value(r);
        bool ok = name != NULL &&
                  ((cJSON_IsString(name) && accept(r, ':')) ? take_member(r, name->valuestring, &a)
                                                            : refuse_syntax(r, NULL));
        cJSON_Delete(name);
        if (!ok)
            return false;
    } while (accept(r, ','));
    if (!accept(r, '}'))
        return refuse_syntax(r, NULL);
    if (a.is_etcd && a.count > 0 && !a.has_keys)
        return problem_set(r->why, "has only a count; run etcdctl without --count-only");
    r->notes->lacks_keys |= a.count > (double)(r->nodes->count - before);
    return a.is_etcd || refuse_shape(r);
}

static bool take_document(struct reader *r)
{
    r->is_etcd = r->has_value = false;
    if (accept(r, '['))
        return take_entries(r, false);
    if (accept(r, '{'))
        return take_answer(r);
    cJSON *other = parse_value(r);
    bool is_json = other != NULL;
    cJSON_Delete(other);
    return is_json && refuse_shape(r);
}

static bool take_documents(struct reader *r, char *text)
{
    if (!jsonl_mark_nuls(text))
        return problem_set(r->why, "\\u needs four hexadecimal digits");
    r->text = r->at = text;
    r->end = text + strlen(text);
    while (*(r->at += strspn(r->at, blanks)) != '\0') {
        if (!take_document(r))
            return false;
        r->notes->lacks_values |= r->is_etcd && !r->has_value;
    }
    return r->nodes->count > 0 ||
           problem_set(r->why, "contains no keys; the result is empty, so check the prefix");
}

/* "a", "/a" and "a/" are one node. Each of them must have its content, or be an empty folder. */
static bool merge(const struct nodes *keys, struct nodes *n, struct problem *why)
{
    for (size_t i = 0; i < keys->count;) {
        const struct item *kept = &keys->items[i];
        for (i++; i < keys->count && strcmp(keys->items[i].path, kept->path) == 0; i++) {
            const struct item *other = &keys->items[i];
            if (!kept->implied && !other->implied &&
                !item_has_value(kept, other->value, other->length))
                return problem_set(why, "entries %zu and %zu are both %s, with different values",
                                   kept->line, other->line, kept->path);
            if (kept->implied || (kept->ephemeral && !other->implied))
                kept = other;
        }
        /* An ephemeral node has no children, so only its place remains. */
        bool is_place =
            kept->ephemeral && i < keys->count && nodes_within(keys->items[i].path, kept->path);
        struct item *item = nodes_add(n, kept->path, kept->value, is_place ? 0 : kept->length);
        item->ephemeral = kept->ephemeral && !is_place;
        item->implied = kept->implied || is_place;
    }
    nodes_connect(n);
    return true;
}

/* The first name decides for a document that is damaged or long. */
static bool is_foreign(const char *text, size_t length)
{
    static const char *const names[] = {"\"header\"", "\"kvs\"",
                                        "\"count\""}; /* jq -S sorts them */
    size_t skipped = strspn(text, blanks);
    const char *start = text + skipped, *inner = start + (start[0] == '[');
    length -= (size_t)(inner - text);
    cJSON *first = cJSON_ParseWithLength(
        inner, length < JSONL_ENTRY_BYTES_MAX ? length : JSONL_ENTRY_BYTES_MAX);
    bool is_ours = field(first, "path") != NULL,
         is_theirs = start[0] == '[' || is_etcd_answer(first);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names) && first == NULL && start[0] == '{'; i++)
        is_theirs |=
            strncmp(start + 1 + strspn(start + 1, blanks), names[i], strlen(names[i])) == 0;
    cJSON_Delete(first);
    return is_theirs && !is_ours;
}

bool foreign_or_jsonl_parse(const char *data, size_t length, struct nodes *n,
                            struct foreign_notes *notes, struct problem *why)
{
    *notes = (struct foreign_notes){0};
    if (jsonl_is_backup(data, length))
        return problem_set(why, "is a backup or another database, and not an export; to read a "
                                "backup, run 'coordd export BACKUP PATH >FILE' and use that file");
    size_t text_length;
    char *text = decode_lines(data, length, &text_length, why);
    if (text == NULL)
        return false;
    if (!is_foreign(text, text_length)) {
        free(text);
        return jsonl_parse(data, length, n, why);
    }
    struct nodes keys = {0};
    notes->is_foreign = true;
    bool ok = take_documents(&(struct reader){.nodes = &keys, .notes = notes, .why = why}, text);
    free(text);
    nodes_sort(&keys);
    ok = ok && merge(&keys, n, why);
    nodes_release(&keys);
    return ok;
}

static bool set_prefix(struct nodes *n, const char *prefix, struct problem *why)
{
    char *top = path_of(prefix, strlen(prefix));
    const char *wrong = check_key(prefix, strlen(prefix), top);
    bool ok = wrong == NULL || problem_set(why, "--prefix: %s", wrong);
    for (size_t i = 0; ok && i < n->count; i++) {
        const struct item *item = &n->items[i];
        if (!nodes_within(item->path, top) && !(item->implied && nodes_is_parent(n, i)))
            ok = problem_set(why, "%s is not below the prefix %s", item->path, top);
    }
    if (ok && strcmp(n->items[0].path, top) != 0) {
        nodes_add(n, top, "", 0)->implied = true;
        nodes_sort(n);
        nodes_connect(n);
    }
    free(top);
    return ok;
}

/* A prefix may end within a name, so the keys app/a and apple/b may be an export of "app". */
static bool leaves_prefix_open(const struct nodes *n)
{
    const char *top = n->items[0].path;
    if (strcmp(top, "/") != 0)
        return strrchr(top, '/') != top;
    return n->count > 1 && n->items[1].path[1] == n->items[n->count - 1].path[1];
}

bool foreign_choose_top(struct nodes *n, const struct foreign_notes *notes, const char *prefix,
                        const char *new_path, struct problem *why)
{
    const char *top = n->items[0].path;
    if (prefix != NULL)
        return set_prefix(n, prefix, why);
    if (!notes->is_foreign || new_path == NULL || strcmp(new_path, top) == 0 ||
        !leaves_prefix_open(n))
        return true;
    return problem_set(why,
                       "all keys are within %s, and the file does not say which prefix %s "
                       "replaces; give the prefix that you exported with --prefix",
                       top, new_path);
}
