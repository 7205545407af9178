/* quote_toml.c - writes values into TOML 1.0, for which Debian has no parser in C. */
#define _GNU_SOURCE

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tools/coordctl/render/quote_inner.h"

#define RUN(digit) digit "(_?" digit ")*"
#define DECIMAL    "(0|[1-9](_?[0-9])*)(\\." RUN("[0-9]") ")?([eE][-+]?" RUN("[0-9]") ")?"
#define NUMBER \
    "[-+]?(" DECIMAL "|inf|nan)|0x" RUN("[0-9a-fA-F]") "|0o" RUN("[0-7]") "|0b" RUN("[01]")
#define DATE   "[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])"
#define MINUTE "([01][0-9]|2[0-3]):[0-5][0-9]"
#define TIME   MINUTE ":[0-5][0-9](\\.[0-9]+)?"
#define SCALAR "^(true|false|" NUMBER "|" TIME "|" DATE "([Tt ]" TIME "([Zz]|[-+]" MINUTE ")?)?)$"
#define STOPS  "[]{},=# \t\r\n"

struct toml {
    char inside;     /* the open quotation mark, '#' in a comment, or 0 */
    bool is_long;    /* the string has three marks */
    bool escaped;    /* after a backslash */
    bool drops;      /* a line break is dropped here, as at the start of a long string */
    bool continues;  /* all blanks are dropped here, after a backslash at the end of a line */
    bool in_value;   /* and not in a key */
    size_t depth;    /* of arrays and inline tables */
    uint64_t tables; /* a bit for each of them, the innermost lowest; set for a table */
    regex_t scalar;
};

static size_t read_string(struct toml *t, const char *at)
{
    bool is_blank = strchr(" \t\r\n", *at) != NULL, escaped = t->escaped;
    t->continues = is_blank && (t->continues || escaped);
    t->escaped = !escaped && *at == '\\' && t->inside == '"';
    t->drops = false;
    if (escaped || *at != t->inside)
        return 1;
    size_t marks = t->is_long ? strspn(at, (char[]){t->inside, '\0'}) : 1;
    if (!t->is_long || marks >= 3)
        t->inside = 0;
    return marks;
}

static size_t read_toml(void *state, const char *at)
{
    struct toml *t = state;
    if (t->inside == '#' && *at != '\n')
        return 1;
    if (t->inside != 0 && t->inside != '#')
        return read_string(t, at);
    t->inside = strchr("\"'#", *at) != NULL ? *at : '\0';
    t->drops = t->is_long = (*at == '"' || *at == '\'') && at[1] == *at && at[2] == *at;
    if (*at == '=' || (*at == '\n' && t->depth == 0)) {
        t->in_value = *at == '=';
    } else if (*at == ',') {
        t->in_value = (t->tables & 1) == 0;
    } else if (*at == '{' || (*at == '[' && t->in_value)) {
        t->depth++;
        t->tables = t->tables << 1 | (*at == '{');
        t->in_value = *at == '[';
    } else if ((*at == '}' || *at == ']') && t->depth > 0) {
        t->depth--;
        t->tables >>= 1;
    }
    return t->is_long ? 3 : 1;
}

static bool fits_string(const struct toml *t, struct slice value)
{
    for (size_t i = 0; i < value.length; i++) {
        uint8_t c = value.data[i];
        bool is_kept = c == '\t' || (c == '\n' && t->is_long && (i > 0 || !t->drops));
        if ((c < ' ' && !is_kept) || c == 0x7f)
            return false;
    }
    return t->inside == '#' || !quote_has_any(value, t->inside == '"' ? "\"\\" : "'");
}

/* Outside a string, the value and the text that adjoins it must be one key, number or date. */
static bool fits_bare(const struct toml *t, const struct writer *w, struct slice value)
{
    char *whole = writer_around(w, value, t->in_value ? STOPS : STOPS ".");
    bool ok = quote_has_only(value, t->in_value ? QUOTE_WORD "+-.: " : QUOTE_WORD "-") &&
              (whole == NULL ||
               (t->in_value ? regexec(&t->scalar, whole, 0, NULL, 0) == 0 : whole[0] != '\0'));
    free(whole);
    return ok;
}

static bool stands_alone(const struct toml *t, const struct writer *w)
{
    char *beside = writer_around(w, slice_of_string(""), t->in_value ? STOPS : STOPS ".");
    bool is_alone = beside != NULL && beside[0] == '\0';
    free(beside);
    return is_alone;
}

static const char *put_toml(void *state, struct writer *w, struct slice value)
{
    struct toml *t = state;
    if (t->escaped)
        return "follows a backslash";
    if (t->continues && value.length > 0 && strchr(" \t\r\n", value.data[0]) != NULL)
        return "begins with a blank, which TOML drops after a backslash";
    if (w->quotes && (t->inside == '"' || (t->inside == 0 && stands_alone(t, w)))) {
        struct slice mark = slice_of_string(t->inside == 0 ? "\"" : "");
        writer_put(w, mark);
        quote_escape(w->out, value);
        writer_put(w, mark);
    } else if (t->inside == 0 ? fits_bare(t, w, value) : fits_string(t, value)) {
        writer_put(w, value);
    } else {
        return "would be another value or an error in TOML" QUOTE_USE_JSON;
    }
    if (value.length > 0)
        t->drops = t->continues = false;
    return NULL;
}

bool quote_write_toml(struct writer *w)
{
    struct toml t = {0};
    CHECK(regcomp(&t.scalar, SCALAR, REG_EXTENDED | REG_NOSUB) == 0);
    bool ok = writer_run(w, (struct scanner){read_toml, put_toml}, &t);
    regfree(&t.scalar);
    return ok;
}
