/* words.c - see words.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/words.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/lookalike.h"
#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"

static const char blanks[] = " \t";

struct scan {
    const char *at, *end;
    char *out;
};

static bool ends_word(char c)
{
    return strchr(blanks, c) != NULL; /* also for NUL */
}

static bool is_final_ampersand(const char *at)
{
    if (*at != '&')
        return false;
    size_t gap = strspn(at + 1, blanks);
    return at[1 + gap] == '\0' || (gap > 0 && at[1 + gap] == '#');
}

/* After a backslash. In "...", one that starts no escape stands for itself. */
static const char *scan_escape(struct scan *s, char quote)
{
    char c = '\\';
    if (s->at == s->end)
        return "the line ends with a backslash";
    if (quote == 0 || *s->at == '$' || *s->at == '`')
        c = *s->at++;
    else
        s->at += text_unescape(s->at, s->end, &c);
    *s->out++ = c;
    return c == '\0' ? "a word cannot contain \\x00; read such a value with < FILE" : NULL;
}

static const char *scan_word(struct scan *s, char *quote)
{
    const char *wrong = NULL;
    while (wrong == NULL && s->at < s->end &&
           (*quote != 0 || !(ends_word(*s->at) || is_final_ampersand(s->at)))) {
        char c = *s->at++;
        if (c == *quote)
            *quote = 0;
        else if (*quote == 0 && (c == '\'' || c == '"'))
            *quote = c;
        else if (c == '\\' && *quote != '\'')
            wrong = scan_escape(s, *quote);
        else
            *s->out++ = c;
    }
    *s->out++ = '\0';
    return wrong;
}

static enum word_role scan_redirection(struct scan *s)
{
    static const char *const signs[ROLES_COUNT] = {"", "<", "<<", ">", ">>"};
    for (enum word_role role = ROLE_APPEND; role != ROLE_ARGUMENT; role--) { /* >> before > */
        size_t length = strlen(signs[role]);
        if (strncmp(s->at, signs[role], length) == 0) {
            s->at += length + strspn(s->at + length, blanks);
            return role;
        }
    }
    return ROLE_ARGUMENT;
}

static const char *take_word(struct words *w, struct scan *s, const char *line)
{
    enum word_role role = scan_redirection(s);
    const char *start = s->at;
    char *word = s->out;
    if (w->count == WORDS_COUNT_MAX)
        return "the line has more than 256 words";
    if (ends_word(start[strspn(start, "&|;")]) && *start != '\0')
        return "a line has one command; quote &, | or ; to use it as text";
    const char *wrong = scan_word(s, &w->open_quote);
    if (wrong != NULL)
        return wrong;
    if (s->at == s->end) {
        w->last = word;
        w->last_role = role;
    }
    if (role == ROLE_ARGUMENT) {
        w->starts[w->count] = (size_t)(start - line);
        w->list[w->count++] = word;
    } else if (word[0] == '\0' || w->targets[role] != NULL) {
        return "a redirection needs exactly one name";
    } else {
        w->targets[role] = word;
    }
    return w->open_quote != 0 ? "a quote is not closed on its line" : NULL;
}

static const char *check_operators(const struct words *w)
{
    int inputs = (w->targets[ROLE_INPUT] != NULL) + (w->targets[ROLE_HERE] != NULL);
    int outputs =
        (w->targets[ROLE_OUTPUT] != NULL) + (w->targets[ROLE_APPEND] != NULL) + (w->filter != NULL);
    if (inputs > 1 || outputs > 1)
        return "a command has one input and one output";
    if (w->filter != NULL && w->filter[strspn(w->filter, blanks)] == '\0')
        return "the command is missing after |";
    return w->count == 0 && inputs + outputs + w->background > 0 ? "the command is missing" : NULL;
}

const char *words_split(struct words *w, const char *line)
{
    size_t length = strlen(line);
    *w = (struct words){.storage = memory_copy(line, length)};
    struct scan s = {line, line + length, w->storage};
    if (!utf8_is_text(line, length))
        return "the line is not UTF-8";
    if (strpbrk(line, "\r\n") != NULL)
        return "the line contains a line break; write it as \"\\r\" or \"\\n\"";
    for (;;) {
        s.at += strspn(s.at, blanks);
        w->background = is_final_ampersand(s.at);
        if (*s.at == '|' && s.at[1] != '|')
            w->filter = w->storage + (s.at + 1 - line); /* unquoted words never reach this far */
        if (*s.at == '#')
            w->comment_length = (size_t)(s.end - s.at);
        if (s.at == s.end && w->last == NULL)
            w->last = w->storage + length;
        if (s.at == s.end || *s.at == '#' || w->background || w->filter != NULL)
            return check_operators(w);
        const char *wrong = take_word(w, &s, line);
        if (wrong != NULL)
            return wrong;
    }
}

void words_release(struct words *w)
{
    free(w->storage);
}

char *words_quote(const char *text, char open_quote)
{
    /* Includes what only sh treats specially, so that a line can be copied there. */
    const char *special = open_quote == 0     ? " \t\\'\"#&|<>;$`()*?[]{}!~"
                          : open_quote == '"' ? "\\\"$`"
                                              : "'";
    char *quoted = memory_resize(NULL, strlen(text) + 1, 4), *out = quoted;
    struct lookalike c;
    for (; *text != '\0'; text += c.length) {
        c = lookalike_first(text);
        if (*text == '\'' && open_quote == '\'')
            out = mempcpy(out, "'\\'", 3);
        else if (strchr(special, *text) != NULL || (open_quote == 0 && c.kind != LOOKALIKE_NONE))
            *out++ = '\\';
        out = mempcpy(out, text, c.length);
    }
    *out = '\0';
    return quoted;
}
