/* quote_json.c - writes values into JSON (RFC 8259), which may have the comments of C. */
#define _GNU_SOURCE

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tools/common/json.h"
#include "tools/common/memory.h"
#include "tools/coordctl/render/quote_inner.h"

/* cJSON judges the structure, but it accepts tokens that other readers refuse, such as 080. */
#define GAP    "[][{}:, \t\r\n]"
#define STRING "\"([^\"\\\001-\037]|\\\\[\"\\/bfnrt]|\\\\u[0-9a-fA-F]{4})*\""
#define TOKEN  "(" STRING "|-?(0|[1-9][0-9]*)(\\.[0-9]+)?([eE][-+]?[0-9]+)?|true|false|null)"
#define TOKENS "^(" GAP "|" TOKEN GAP ")*" TOKEN "?$"
#define STOPS  "[]{}:,/ \t\r\n"

struct json {
    bool has_comments;
    const char *end; /* static: what ends the open string or comment, or NULL */
    bool escaped;
    regex_t tokens;
};

static size_t read_json(void *state, const char *at)
{
    struct json *j = state;
    if (j->escaped) {
        j->escaped = false;
    } else if (j->end != NULL && strncmp(at, j->end, strlen(j->end)) == 0) {
        size_t length = strlen(j->end);
        j->end = NULL;
        return length;
    } else if (j->end == NULL && j->has_comments && at[0] == '/' &&
               (at[1] == '/' || at[1] == '*')) {
        j->end = at[1] == '/' ? "\n" : "*/";
        return 2;
    } else if (j->end == NULL && *at == '"') {
        j->end = "\"";
    } else {
        j->escaped = *at == '\\' && (j->end == NULL || *j->end == '"');
    }
    return 1;
}

static bool is_in_comment(const struct json *j)
{
    return j->end != NULL && *j->end != '"';
}

static bool parses(const char *text)
{
    cJSON *whole = cJSON_ParseWithOpts(text, NULL, true);
    bool ok = whole != NULL;
    cJSON_Delete(whole);
    return ok;
}

/* Outside a string, the value and the text that adjoins it must be one value of JSON. */
static bool is_one_value(const struct json *j, const struct writer *w, struct slice value)
{
    char *whole = writer_around(w, value, STOPS);
    bool ok = whole == NULL ? quote_has_only(value, QUOTE_WORD "+-.")
                            : parses(whole) && regexec(&j->tokens, whole, 0, NULL, 0) == 0;
    free(whole);
    return ok;
}

static bool fits_string(struct slice value)
{
    for (size_t i = 0; i < value.length; i++)
        if (value.data[i] < ' ')
            return false;
    return !quote_has_any(value, "\"\\");
}

static const char *put_json(void *state, struct writer *w, struct slice value)
{
    const struct json *j = state;
    if (j->escaped)
        return "follows a backslash";
    if (is_in_comment(j)) {
        if (quote_has_any(value, *j->end == '*' ? "*" : "\r\n"))
            return "could end its comment; " QUOTE_USE_RAW;
    } else if (w->quotes) {
        struct slice mark = slice_of_string(j->end == NULL ? "\"" : "");
        writer_put(w, mark);
        quote_escape(w->out, value);
        writer_put(w, mark);
        return NULL;
    } else if (j->end != NULL && !fits_string(value)) {
        return "has characters that are special in JSON; give --quote json, or " QUOTE_USE_RAW;
    } else if (j->end == NULL && !is_one_value(j, w, value)) {
        return "is not a number or another value of JSON; give --quote json for a string, "
               "or " QUOTE_USE_RAW;
    }
    writer_put(w, value);
    return NULL;
}

/* cJSON_Minify would join 80 and 81, and miss the end of a string that ends with a backslash. */
static void blank_comments(char *text)
{
    struct json j = {.has_comments = true};
    for (size_t length; *text != '\0'; text += length) {
        bool was_in_comment = is_in_comment(&j);
        length = read_json(&j, text);
        if (was_in_comment || is_in_comment(&j))
            memset(text, ' ', length);
    }
}

/* The text parses, and has no comments. Strings are not searched, because they may be long. */
static bool has_right_numbers(const regex_t *tokens, const char *text)
{
    struct json j = {0};
    bool ok = true;
    for (size_t length; ok && *text != '\0'; text += length) {
        if (j.end != NULL || strchr(QUOTE_DIGITS "-", *text) == NULL) {
            length = read_json(&j, text);
            continue;
        }
        length = strcspn(text, STOPS);
        char *number = memory_copy(text, length);
        ok = regexec(tokens, number, 0, NULL, 0) == 0;
        free(number);
    }
    return ok;
}

static bool is_json(const regex_t *tokens, const struct buffer *out, struct problem *why)
{
    char *text = memory_copy(out->data, out->length);
    blank_comments(text);
    bool ok = parses(text) && has_right_numbers(tokens, text);
    free(text);
    return ok ||
           problem_set(why, "the result is not JSON; correct the template and the values of its "
                            "raw tags, or give --quote none if that is intended");
}

bool quote_write_json(struct writer *w, bool is_whole)
{
    struct json j = {.has_comments = is_whole};
    CHECK(regcomp(&j.tokens, TOKENS, REG_EXTENDED | REG_NOSUB) == 0);
    bool ok = writer_run(w, (struct scanner){read_json, put_json}, &j);
    /* A raw tag alone, or --quote json alone, says that the file is meant as it is. Together they
     * are the way to write a number, which may be mistyped. */
    bool is_checked = is_whole && w->quotes == w->outline->has_raw;
    ok = ok && (!is_checked || is_json(&j.tokens, w->out, w->why));
    regfree(&j.tokens);
    return ok;
}
