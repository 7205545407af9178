/* typed.c - see typed.h. */
#include "tools/coordctl/cli/typed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/lookalike.h"
#include "tools/common/memory.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

static bool is_ascii(char c)
{
    return (unsigned char)c < 0x80;
}

/* Whether a second quote of the same kind follows. Within a word, a pair is text unless it is a
 * pair of double quotes around a blank. */
static bool opens_quotes(struct lookalike quote, char previous, const char *at, const char *end)
{
    bool starts_word = lookalike_may_open(previous), around_blank = false;
    struct lookalike c;
    if (!starts_word && quote.ascii != '"')
        return false;
    for (; at < end; at += c.length) {
        c = lookalike_at(at, (size_t)(end - at));
        if (c.ascii == quote.ascii)
            return starts_word || around_blank;
        if (!starts_word && around_blank && *at == '#')
            return false;
        around_blank |= is_blank(c.ascii);
    }
    return false;
}

/* Whether `c` stands for syntax, whatever the command is. `at` follows it. */
static bool is_syntax(struct lookalike c, char previous, const char *at, const char *end)
{
    char next = at < end ? *at : ' ';
    switch (c.kind) {
    case LOOKALIKE_SPACE:
        return is_blank(previous) || is_blank(next);
    case LOOKALIKE_INVISIBLE: /* some scripts need them between their letters */
        return is_blank(previous) || is_blank(next) || (is_ascii(previous) && is_ascii(next));
    case LOOKALIKE_LINE_END:
        return true;
    case LOOKALIKE_QUOTE:
        return opens_quotes(c, previous, at, end);
    default:
        return false;
    }
}

/* A line end that only an editor sees would turn the next command into a comment. */
static const char *check_comment(const char *at, const char *end)
{
    const char *line_end = NULL;
    struct lookalike c;
    for (; at < end; at += c.length) {
        c = lookalike_at(at, (size_t)(end - at));
        if (c.kind == LOOKALIKE_LINE_END)
            line_end = c.name;
        else if (line_end != NULL && !is_blank(c.ascii))
            return line_end;
    }
    return NULL;
}

struct scan {
    char *spaced; /* owned: the line with ASCII for the special spaces outside quotes */
    size_t length;
    const char *space; /* the name of the first of them */
};

/* Returns the name of the first lookalike that stands for syntax, or NULL. */
static const char *scan(struct scan *s, const char *at, const char *end, bool is_shell)
{
    char quote = 0, previous = ' ';
    for (bool escaped = false; at < end;) {
        struct lookalike c = lookalike_at(at, (size_t)(end - at));
        bool bare = quote == 0 && !escaped;
        if (bare && is_blank(previous) && (*at == '#' || (is_shell && *at == '|')))
            return check_comment(at, end);
        if (bare && is_syntax(c, previous, at + c.length, end))
            return c.name;
        if (bare && c.kind == LOOKALIKE_SPACE) {
            s->space = s->space != NULL ? s->space : c.name;
            s->spaced[s->length++] = ' ';
        } else {
            memcpy(s->spaced + s->length, at, c.length);
            s->length += c.length;
        }
        if (!escaped && *at == quote)
            quote = 0;
        else if (bare && (*at == '"' || *at == '\''))
            quote = *at;
        previous = escaped ? 'x' : *at;
        escaped = !escaped && *at == '\\' && (quote == '"' || (quote == 0 && is_shell));
        at += c.length;
    }
    return NULL;
}

bool typed_is_clear(const char *line, size_t length, const struct typed_syntax *syntax,
                    char why[TYPED_WHY_BYTES])
{
    struct scan s = {.spaced = memory_copy(line, length)};
    const char *name = scan(&s, line, line + length, syntax->is_shell);
    s.spaced[s.length] = '\0';
    if (name == NULL && s.space != NULL && syntax->is_command(syntax->context, s.spaced, s.length))
        name = s.space;
    free(s.spaced);
    if (name != NULL)
        snprintf(why, TYPED_WHY_BYTES,
                 "the line contains %s; retype it in ASCII, or put the word in '...' to keep it",
                 name);
    return name == NULL;
}

const char *typed_stray_blank(const char *word, const char **space)
{
    const char *end = word + strlen(word);
    for (char previous = ' '; word < end; previous = word[-1]) {
        struct lookalike c = lookalike_first(word);
        word += c.length;
        if (is_blank(c.ascii) && is_syntax(c, previous, word, end))
            return c.name;
        if (c.kind == LOOKALIKE_SPACE)
            *space = c.name;
    }
    return NULL;
}

const char *typed_after_dashes(const char *word)
{
    bool typographic = false;
    for (struct lookalike c; (c = lookalike_first(word)).ascii == '-'; word += c.length)
        typographic |= c.kind == LOOKALIKE_DASH;
    return typographic ? word : NULL;
}
