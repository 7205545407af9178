/* quote_html.c - writes values into HTML. Its escapes protect only text and quoted attributes, so
 * each other place takes only plain values. */
#define _GNU_SOURCE

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "tools/coordctl/render/quote_inner.h"

#define BLANKS " \t\r\n\f"

enum { NAME_BYTES = 16 }; /* a longer name is none of those that matter */

enum place { IN_TEXT, IN_COMMENT, IN_TAG, BEFORE_VALUE, IN_VALUE, IN_SCRIPT, IN_STYLE };

/* Where a byte of JavaScript stands. In those up to JS_COMMENT, a plain value is no code. */
enum script {
    JS_DOUBLE,
    JS_SINGLE,
    JS_TEMPLATE,
    JS_LINE_COMMENT,
    JS_COMMENT,
    JS_COMMENT_OPENS,
    JS_COMMENT_STAR,
    JS_SUBSTITUTION_OPENS,
    JS_SUBSTITUTION,
    JS_CODE,
    JS_AFTER_SLASH, /* the rest of this line may be a regular expression */
    JS_UNSURE,      /* for the rest of the script */
};

struct html {
    enum place place;
    char element[NAME_BYTES], attribute[NAME_BYTES];
    char mark;              /* that ends the attribute's value, or 0 */
    char start[NAME_BYTES]; /* of that value, without blanks and in lower case */
    enum script script;
    bool escaped;
};

static void add_to_start(struct html *h, struct slice text)
{
    size_t length = strlen(h->start);
    for (size_t i = 0; i < text.length && length + 1 < sizeof(h->start); i++)
        if (text.data[i] > ' ')
            h->start[length++] = (char)tolower(text.data[i]);
    h->start[length] = '\0';
}

static enum script after_code(const char *at)
{
    if (*at == '/')
        return at[1] == '/' ? JS_LINE_COMMENT : at[1] == '*' ? JS_COMMENT_OPENS : JS_AFTER_SLASH;
    return *at == '"' ? JS_DOUBLE : *at == '\'' ? JS_SINGLE : *at == '`' ? JS_TEMPLATE : JS_CODE;
}

/* For a byte that no backslash protects. */
static enum script script_after(enum script state, const char *at)
{
    switch (state) {
    case JS_CODE:
        return after_code(at);
    case JS_DOUBLE:
    case JS_SINGLE:
        return *at == '\n' ? JS_UNSURE : *at == (state == JS_DOUBLE ? '"' : '\'') ? JS_CODE : state;
    case JS_TEMPLATE:
        return *at == '`' ? JS_CODE : strncmp(at, "${", 2) == 0 ? JS_SUBSTITUTION_OPENS : state;
    case JS_SUBSTITUTION_OPENS:
        return JS_SUBSTITUTION;
    case JS_SUBSTITUTION:
        return *at == '}' ? JS_TEMPLATE : strchr("{\"'`/", *at) != NULL ? JS_UNSURE : state;
    case JS_LINE_COMMENT:
        return *at == '\n' ? JS_CODE : state;
    case JS_COMMENT_OPENS:
        return JS_COMMENT;
    case JS_COMMENT:
    case JS_COMMENT_STAR:
        return *at == '*'                               ? JS_COMMENT_STAR
               : *at == '/' && state == JS_COMMENT_STAR ? JS_CODE
                                                        : JS_COMMENT;
    case JS_AFTER_SLASH:
        return *at == '`' || strncmp(at, "/*", 2) == 0 || strncmp(at, "\\\n", 2) == 0 ? JS_UNSURE
               : *at == '\n'                                                          ? JS_CODE
                                                                                      : state;
    default:
        return JS_UNSURE;
    }
}

static void read_script(struct html *h, const char *at)
{
    bool was_escaped = h->escaped;
    h->escaped = !was_escaped && *at == '\\' && h->script <= JS_TEMPLATE;
    if (!was_escaped)
        h->script = script_after(h->script, at);
}

static size_t read_name(char name[NAME_BYTES], const char *at)
{
    size_t length = 1 + strcspn(at + 1, BLANKS "/>=");
    snprintf(name, NAME_BYTES, "%.*s", (int)(length < NAME_BYTES ? length : NAME_BYTES - 1), at);
    return length;
}

static size_t read_tag(struct html *h, const char *at)
{
    h->start[0] = '\0';
    h->script = JS_CODE;
    h->escaped = false;
    if (*at == '=')
        h->place = BEFORE_VALUE;
    else if (*at == '>')
        h->place = strcasecmp(h->element, "script") == 0  ? IN_SCRIPT
                   : strcasecmp(h->element, "style") == 0 ? IN_STYLE
                                                          : IN_TEXT;
    else if (strchr(BLANKS "/", *at) == NULL)
        return read_name(h->attribute, at);
    return 1;
}

static size_t read_value(struct html *h, const char *at)
{
    if (h->mark != 0 ? *at == h->mark : strchr(BLANKS ">", *at) != NULL) {
        h->place = IN_TAG;
        return *at == '>' ? read_tag(h, at) : 1;
    }
    add_to_start(h, slice_of(at, 1));
    read_script(h, at);
    return 1;
}

static size_t read_html(void *state, const char *at)
{
    struct html *h = state;
    switch (h->place) {
    case IN_TEXT:
        if (strncmp(at, "<!--", 4) == 0)
            h->place = IN_COMMENT;
        if (*at != '<' || strchr(QUOTE_LETTERS "/", at[1]) == NULL)
            return 1;
        h->place = IN_TAG;
        return at[1] == '\0' ? 1 : 1 + read_name(h->element, at + 1);
    case IN_COMMENT:
        h->place = strncmp(at, "-->", 3) == 0 ? IN_TEXT : IN_COMMENT;
        return 1;
    case IN_TAG:
        return read_tag(h, at);
    case BEFORE_VALUE:
        if (strchr(BLANKS, *at) != NULL)
            return 1;
        h->place = IN_VALUE;
        h->mark = *at == '"' || *at == '\'' ? *at : '\0';
        return h->mark != 0 ? 1 : read_value(h, at);
    case IN_VALUE:
        return read_value(h, at);
    default:
        if (at[0] == '<' && at[1] == '/' &&
            strncasecmp(at + 2, h->element, strlen(h->element)) == 0)
            h->place = IN_TEXT;
        read_script(h, at);
        return 1;
    }
}

static bool is_one_of(const char *name, const char *list)
{
    char word[NAME_BYTES + 2];
    snprintf(word, sizeof(word), " %s ", name);
    return strcasestr(list, word) != NULL;
}

static bool is_constant(struct slice value)
{
    return (value.length > 0 && quote_has_only(value, QUOTE_DIGITS "-.")) ||
           slice_equal(value, slice_of_string("true")) ||
           slice_equal(value, slice_of_string("false"));
}

/* Outside a string, even a plain word is code. */
static bool fits_script(const struct html *h, struct slice value)
{
    if (h->escaped || h->script > JS_COMMENT)
        return !h->escaped && is_constant(value);
    return quote_is_plain(value, h->place == IN_SCRIPT ? " &" : h->mark != 0 ? " " : "");
}

static bool is_link_to_code(const struct html *h)
{
    return is_one_of(h->attribute, " href src action formaction data xlink:href ") &&
           (strncmp(h->start, "javascript:", strlen("javascript:")) == 0 ||
            (strncmp(h->start, "data:", strlen("data:")) == 0 &&
             !is_one_of(h->element, " img link source audio video ")));
}

/* Returns NULL for a value that only needs escapes, or none. */
static const char *check_attribute(struct html *h, struct slice value)
{
    if (h->place == BEFORE_VALUE)
        h->mark = 0;
    bool lacks_start = h->place == BEFORE_VALUE && (value.length == 0 || value.data[0] == '=');
    if (h->mark == 0 && (!quote_is_plain(value, "") || lacks_start))
        return "could add an attribute; put its tag in double quotes and give --quote html, "
               "or " QUOTE_USE_RAW;
    h->place = IN_VALUE;
    add_to_start(h, value);
    bool is_code = strncasecmp(h->attribute, "on", 2) == 0 ? !fits_script(h, value)
                   : strcasecmp(h->attribute, "srcdoc") == 0
                       ? !quote_is_plain(value, " ")
                       : is_link_to_code(h) && !is_constant(value);
    return is_code ? "could run as code in this attribute; " QUOTE_USE_RAW : NULL;
}

static const char *put_html(void *state, struct writer *w, struct slice value)
{
    static const char special[] = "&<>\"'\r";
    static const char *const escapes[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&#39;", "&#13;"};
    struct html *h = state;
    if (h->place == IN_TAG)
        return "would name an element or an attribute; " QUOTE_USE_RAW;
    if (h->place == IN_SCRIPT || h->place == IN_STYLE) {
        if (h->place == IN_SCRIPT ? !fits_script(h, value) : !quote_is_plain(value, " ()"))
            return "could be code in <script> or <style>; put it into an attribute such as "
                   "data-x=\"...\" and give --quote html, or " QUOTE_USE_RAW;
        writer_put(w, value);
        return NULL;
    }
    const char *wrong = h->place >= BEFORE_VALUE ? check_attribute(h, value) : NULL;
    if (wrong != NULL)
        return wrong;
    if (!w->quotes && quote_has_any(value, "&<>\"'"))
        return "has characters that are special in HTML; give --quote html, or " QUOTE_USE_RAW;
    for (size_t i = 0; i < value.length; i++) {
        const char *found = w->quotes ? strchr(special, value.data[i]) : NULL;
        writer_put(w, found != NULL ? slice_of_string(escapes[found - special])
                                    : slice_of(value.data + i, 1));
    }
    return NULL;
}

bool quote_write_html(struct writer *w)
{
    return writer_run(w, (struct scanner){read_html, put_html}, &(struct html){.script = JS_CODE});
}
