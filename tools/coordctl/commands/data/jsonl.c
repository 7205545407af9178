/* jsonl.c - see jsonl.h. */
#include "tools/coordctl/commands/data/jsonl.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/base64.h"
#include "libcoord/base/plain_backup.h"
#include "tools/common/memory.h"
#include "tools/coordctl/cli/decode.h"
#include "tools/coordctl/cli/output.h"

enum { PATH_BYTES_MAX = 1024 };

char *jsonl_format(const struct item *item)
{
    cJSON *object = cJSON_CreateObject();
    json_add_text(object, "path", item->path);
    json_add_content(object, "content", item->value, item->length);
    if (item->ephemeral)
        json_add_bool(object, "ephemeral", true);
    return json_format(object, true);
}

bool jsonl_mark_nuls(char *line)
{
    char *out = line;
    for (const char *in = line; *in != '\0';) {
        bool is_code = in[0] == '\\' && in[1] == 'u';
        if (is_code && strspn(in + 2, "0123456789abcdefABCDEF") < 4)
            return false;
        if (is_code && strncmp(in + 2, "0000", 4) == 0) {
            *out++ = JSONL_NUL_MARK;
            in += strlen("\\u0000");
            continue;
        }
        if (in[0] == '\\' && in[1] != '\0')
            *out++ = *in++;
        *out++ = *in++;
    }
    *out = '\0';
    return true;
}

const char *jsonl_check_path(const char *path)
{
    if (path[0] != '/')
        return "the path does not begin with a slash";
    if (strlen(path) > PATH_BYTES_MAX)
        return "the path is too long";
    for (const char *at = path; *at != '\0' && path[1] != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == JSONL_NUL_MARK)
            return "the path has a control character";
        size_t dots = *at == '/' ? strspn(at + 1, ".") : SIZE_MAX;
        if (dots <= 2 && dots == strcspn(at + 1, "/"))
            return "a component of the path is empty, . or ..";
    }
    return NULL;
}

enum field { PATH, CONTENT, BASE64, EPHEMERAL, FIELDS_COUNT };

static bool find_fields(const cJSON *object, const cJSON *fields[FIELDS_COUNT], struct problem *why)
{
    static const char *const names[] = {"path", "content", "content_base64", "ephemeral"};
    for (const cJSON *member = object->child; member != NULL; member = member->next) {
        for (size_t i = 0; i < FIELDS_COUNT; i++) {
            if (strcmp(member->string, names[i]) != 0)
                continue;
            if (fields[i] != NULL)
                return problem_set(why, "\"%s\" is given twice", names[i]);
            if (i == EPHEMERAL ? !cJSON_IsBool(member) : !cJSON_IsString(member))
                return problem_set(why, "\"%s\" must be %s", names[i],
                                   i == EPHEMERAL ? "true or false" : "a string");
            fields[i] = member;
        }
    }
    return true;
}

static bool take_object(const cJSON *object, size_t number, struct nodes *n, struct problem *why)
{
    const cJSON *fields[FIELDS_COUNT] = {0};
    if (!find_fields(object, fields, why))
        return false;
    if (fields[PATH] == NULL)
        return problem_set(why, "\"path\" is missing");
    const char *wrong = jsonl_check_path(fields[PATH]->valuestring);
    if (wrong != NULL)
        return problem_set(why, "%s", wrong);
    const cJSON *content = fields[CONTENT] != NULL ? fields[CONTENT] : fields[BASE64];
    if (content == NULL || (fields[CONTENT] != NULL && fields[BASE64] != NULL))
        return problem_set(why, "expected either \"content\" or \"content_base64\"");
    char *value = content->valuestring;
    size_t length = strlen(value);
    if (content == fields[CONTENT]) {
        for (char *at = value; (at = strchr(at, JSONL_NUL_MARK)) != NULL; at++)
            *at = '\0';
    } else if (!base64_decode(BASE64_PLAIN, value, &length)) {
        return problem_set(why, "\"content_base64\" is not padded base64");
    }
    struct item *item = nodes_add(n, fields[PATH]->valuestring, value, length);
    item->line = number;
    item->ephemeral = cJSON_IsTrue(fields[EPHEMERAL]);
    return true;
}

static const char *likely_cause(const char *line)
{
    size_t length = strlen(line);
    if (strchr(line, '\r') != NULL)
        return "lines must end with LF or CRLF, not CR";
    if (line[0] == '[')
        return "convert an array with: jq -c '.[]'";
    if (line[0] != '{')
        return "comments and other text are not allowed, and etcdctl needs -w json";
    if (line[length - 1] == ',' || strstr(line, ",}") != NULL)
        return "look for a trailing comma";
    return line[length - 1] == '}' ? "the syntax is invalid"
                                   : "this one is cut off, or continues on the next line";
}

static bool take_line(char *line, size_t number, struct nodes *n, struct problem *why)
{
    line += strspn(line, " \t");
    if (line[0] == '\0')
        return true;
    if (!jsonl_mark_nuls(line))
        return problem_set(why, "\\u needs four hexadecimal digits");
    cJSON *object = cJSON_ParseWithOpts(line, NULL, true);
    bool ok = cJSON_IsObject(object)
                  ? take_object(object, number, n, why)
                  : problem_set(why, "expected one complete JSON object on each line; %s",
                                likely_cause(line));
    cJSON_Delete(object);
    return ok;
}

static bool take_lines(char *text, size_t length, struct nodes *n, struct problem *why)
{
    struct problem cause;
    for (size_t at = 0, number = 1; at < length; number++) {
        char *line = text + at, *feed = memchr(line, '\n', length - at);
        size_t bytes = feed != NULL ? (size_t)(feed - line) : length - at;
        line[bytes] = '\0';
        if (bytes > JSONL_ENTRY_BYTES_MAX)
            return problem_set(why, "line %zu: " JSONL_ENTRY_TOO_LONG, number);
        if (!take_line(line, number, n, &cause))
            return problem_set(why, "line %zu: %s", number, cause.text);
        if (n->count > JSONL_ENTRIES_MAX)
            return problem_set(why, JSONL_TOO_MANY_ENTRIES);
        at += bytes + 1;
    }
    return n->count > 0 || problem_set(why, "contains no nodes");
}

static bool check_neighbours(const struct nodes *n, struct problem *why)
{
    for (size_t i = 1; i < n->count; i++) {
        const struct item *a = &n->items[i - 1], *b = &n->items[i];
        if (strcmp(a->path, b->path) == 0)
            return problem_set(why, "line %zu: %s is also on line %zu", b->line, b->path, a->line);
        if (a->ephemeral && nodes_within(b->path, a->path))
            return problem_set(why, "line %zu: an ephemeral node cannot have children", a->line);
    }
    return true;
}

/* Both kinds of backup begin with a text and its NUL. */
bool jsonl_is_backup(const char *data, size_t length)
{
    static const char sqlite[] = "SQLite format 3", plain[] = PLAIN_BACKUP_MAGIC;
    return length >= sizeof(sqlite) &&
           (memcmp(data, sqlite, sizeof(sqlite)) == 0 || memcmp(data, plain, sizeof(plain)) == 0);
}

bool jsonl_parse(const char *data, size_t length, struct nodes *n, struct problem *why)
{
    char *text = decode_lines(data, length, &length, why);
    bool ok = text != NULL && take_lines(text, length, n, why);
    free(text);
    nodes_sort(n);
    if (!ok || !check_neighbours(n, why))
        return false;
    nodes_connect(n);
    return true;
}
