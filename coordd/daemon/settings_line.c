/* settings_line.c - see settings_line.h. */
#include "coordd/daemon/settings_line.h"

#include <string.h>

#include "coordd/os/text.h"
#include "libcoord/base/lookalike.h"

char *settings_line_next(char **rest)
{
    char *line = *rest;
    struct lookalike c;
    *rest = NULL;
    for (char *at = line; *at != '\0'; at += c.length) {
        c = lookalike_first(at);
        if (*at == '\n' || c.kind == LOOKALIKE_LINE_END) {
            *rest = at + c.length + (at[0] == '\r' && at[1] == '\n');
            *at = '\0';
            break;
        }
    }
    return line;
}

/* Whether only blanks and a comment follow. */
static bool is_finished(const char *text)
{
    text += lookalike_blanks(text);
    return *text == '\0' || *text == '#' || *text == ';' ||
           (strncmp(text, "//", 2) == 0 && (text[2] == '\0' || lookalike_blanks(text + 2) > 0));
}

/* Returns where the comment starts, or the end of the text if there is none. After a value, a
 * comment needs a blank before it, because a path may contain the same characters. The exception is
 * a "#" with no slash before it. */
static char *comment_start(char *text)
{
    bool is_path = false;
    char *at = text;
    while (*at != '\0' && (*at != '#' || is_path)) {
        size_t blanks = lookalike_blanks(at);
        if ((blanks > 0 || at == text) && is_finished(at))
            break;
        is_path |= *at == '/';
        at += blanks > 0 ? blanks : lookalike_first(at).length;
    }
    return at;
}

/* Returns the quote that closes the one at the start of `text`, or NULL. A typographic quote closes
 * only at the end of the value, because it may be an apostrophe. */
static char *closing_quote(char *text)
{
    const struct lookalike opening = lookalike_first(text);
    char *at = opening.kind == LOOKALIKE_NONE ? strchr(text + 1, *text) : NULL;
    if (at != NULL)
        return is_finished(at + 1) ? at : NULL;
    struct lookalike c;
    for (at = text + opening.length; *at != '\0'; at += c.length) {
        c = lookalike_first(at);
        if (c.ascii == opening.ascii && is_finished(at + c.length))
            return at;
    }
    return NULL;
}

static const char *parse_value(char *text, struct settings_line *ret)
{
    const struct lookalike first = lookalike_first(text);
    ret->quoted = first.ascii == '"' || first.ascii == '\'';
    char *end = ret->quoted ? closing_quote(text) : comment_start(text);
    if (end == NULL)
        return "quotes must enclose the whole value";
    *end = '\0';
    ret->value = ret->quoted ? text + first.length : text;
    if (first.kind == LOOKALIKE_QUOTE) /* French has spaces inside its quotes */
        ret->value = text_trim(ret->value);
    return NULL;
}

const char *settings_line_parse(char *line, struct settings_line *ret)
{
    *ret = (struct settings_line){NULL, NULL, false};
    if (is_finished(line))
        return NULL;
    char *equals = line + strcspn(line, "=#");
    if (*equals != '=')
        return "expected key = value";
    *equals++ = '\0';
    ret->key = text_trim(line);
    return parse_value(equals + lookalike_blanks(equals), ret);
}

const char *settings_line_bare_path(char *path)
{
    const char *doubt = NULL;
    if (*path != '\0' && strchr("=:<>`", *path) != NULL)
        doubt = "starts with a punctuation mark";
    for (char *at = path; *at != '\0'; at += lookalike_first(at).length) {
        struct lookalike c = lookalike_first(at);
        if (strchr("#;", *at) != NULL && lookalike_blanks(at + 1) > 0)
            doubt = "seems to contain a comment, which needs a blank before it";
        if (strchr(";,\"", c.ascii) != NULL && at[c.length] == '\0')
            doubt = "ends with a punctuation mark";
        if (c.kind == LOOKALIKE_INVISIBLE)
            doubt = "contains an invisible character";
        if (c.kind == LOOKALIKE_SPACE) {
            memmove(at + 1, at + c.length, strlen(at + c.length) + 1);
            *at = ' ';
        }
    }
    return doubt;
}
