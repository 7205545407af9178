/* quote_shell.c - writes values into a script for sh or bash, or a file of variables.
 *
 * The scanner follows quotes, comments, $(...) and here-documents. After any other syntax that has
 * its own rules it is unsure for the rest of the file, and takes only plain values. */

#include <stdlib.h>
#include <string.h>

#include "tools/coordctl/render/quote_inner.h"

#define SEPARATORS " \t\n;&|<>()"
#define MARKS      "\"'\\`(){}\n" /* each may decide where a substitution ends */

/* Beyond a bound the scanner is unsure, or takes no value at all for lack of the delimiters. */
enum { DEPTH_MAX = 16, DELIMITERS_MAX = 32, DELIMITER_BYTES = 128 };

enum document { DOCUMENT_NONE, DOCUMENT_ON_NEXT_LINE, DOCUMENT_LINE_START, DOCUMENT_IN_LINE };

enum previous { PREVIOUS_OTHER, PREVIOUS_BACKSLASH, PREVIOUS_DOLLAR, PREVIOUS_NAME };

struct shell {
    char open[DEPTH_MAX + 1]; /* from index 1: " ' ( or #; open[0] is 0 */
    size_t depth;
    bool is_unsure;
    bool just_opened; /* the last byte has opened what `open` ends with */
    bool in_word;     /* # does not start a comment */
    bool in_default;  /* of a variable, as in ${A:-b}, and the default has a value */
    enum previous previous;
    enum document document;
    const char *delimiter; /* of that here-document; borrowed from `delimiters` */
    bool strips_tabs, is_literal;
    char delimiters[DELIMITERS_MAX][DELIMITER_BYTES]; /* of all here-documents so far */
    size_t delimiters_count;
    bool lacks_delimiter;
};

static void push(struct shell *s, char mark)
{
    if (s->depth == DEPTH_MAX)
        s->is_unsure = true;
    else
        s->open[++s->depth] = mark;
    s->just_opened = true;
}

static void remember_delimiter(struct shell *s, const char *word)
{
    size_t i = 0;
    while (i < s->delimiters_count && strcmp(s->delimiters[i], word) != 0)
        i++;
    if (i == DELIMITERS_MAX) {
        s->lacks_delimiter = true;
        return;
    }
    s->delimiters_count += i == s->delimiters_count;
    s->delimiter = memcpy(s->delimiters[i], word, strlen(word) + 1);
}

/* Reads << and the delimiter behind it. */
static size_t read_redirection(struct shell *s, const char *begin)
{
    if (begin[2] == '<')
        return 3;
    char word[DELIMITER_BYTES] = "", mark = 0;
    const char *at = begin + 2 + (begin[2] == '-');
    size_t length = 0;
    s->is_literal = false;
    for (at += strspn(at, " \t"); strchr(mark != 0 ? "\n" : SEPARATORS, *at) == NULL; at++) {
        bool is_quoting = mark != 0 ? *at == mark : strchr("\"'\\", *at) != NULL;
        s->is_literal |= is_quoting;
        if (is_quoting)
            mark = mark != 0 || *at == '\\' ? '\0' : *at;
        else if (length + 1 < sizeof(word))
            word[length++] = *at;
        else
            s->lacks_delimiter = true;
    }
    remember_delimiter(s, word);
    s->is_unsure |= s->document != DOCUMENT_NONE || s->depth > 0 || *at == '\0' || length == 0;
    s->document = DOCUMENT_ON_NEXT_LINE;
    s->strips_tabs = begin[2] == '-';
    return (size_t)(at - begin);
}

/* Returns the length from the opening mark at `begin` through its partner, or 0. All marks between
 * them must come in pairs on one line, without a value. The end is then the same in each shell,
 * whether it takes the inner marks for syntax or for text. */
static size_t measure_pair(const char *begin, size_t depth)
{
    char closing = *begin == '(' ? ')' : *begin == '{' ? '}' : *begin;
    const char *at = begin + 1;
    for (size_t length; *at != closing; at += length) {
        bool opens = strchr("\"'`(", *at) != NULL || (*at == '{' && at[-1] == '$');
        if (*at == '\0' || *at == '\n' || depth == DEPTH_MAX)
            return 0;
        if (*at == '\\')
            length = strchr(closing == '\'' ? MARKS : "\n$", at[1]) == NULL ? 2 : 0;
        else if (closing == '`' || strchr(MARKS, *at) == NULL)
            length = 1;
        else
            length = opens && closing != '\'' ? measure_pair(at, depth + 1) : 0;
        if (length == 0)
            return 0;
    }
    return (size_t)(at + 1 - begin);
}

/* Skips a substitution or a string whose opening mark is at[offset]. */
static size_t skip_pair(struct shell *s, const char *at, size_t offset)
{
    size_t length = s->is_unsure ? 0 : measure_pair(at + offset, 0);
    s->is_unsure = length == 0;
    return length == 0 ? 1 : offset + length;
}

/* Reads one byte of a default that has a value. Returns false if the scanner is now unsure. */
static bool read_default(struct shell *s, const char *at)
{
    s->in_word = true;
    s->in_default = strchr(MARKS "$", *at) == NULL;
    s->is_unsure = !s->in_default && *at != '}';
    return !s->is_unsure;
}

static size_t read_braces(struct shell *s, const char *at)
{
    size_t name = strspn(at + 2, QUOTE_WORD);
    const char *sign = at + 2 + name + (at[2 + name] == ':');
    s->in_default = !s->is_unsure && name > 0 && (*sign == '-' || *sign == '=') &&
                    sign[strcspn(sign, MARKS "$")] == '\0';
    return s->in_default ? (size_t)(sign + 1 - at) : skip_pair(s, at, 1);
}

static size_t read_dollar(struct shell *s, const char *at, bool in_document)
{
    size_t name = strspn(at + 1, QUOTE_WORD);
    if (at[1 + name] == '\0')
        s->previous = name == 0 ? PREVIOUS_DOLLAR : PREVIOUS_NAME;
    if (at[1] == '{')
        return read_braces(s, at);
    if (at[1] == '(' && (at[2] == '(' || in_document))
        return skip_pair(s, at, 1);
    if (at[1] == '\'' && s->open[s->depth] != '"' && !in_document)
        return skip_pair(s, at, 1);
    if (at[1] == '(') {
        push(s, '(');
        s->in_word = false;
        return 2;
    }
    s->is_unsure |= at[1] == '[';
    return 1 + name;
}

/* Reads what is special also in double quotes. Returns 0 for anything else. */
static size_t read_expansion(struct shell *s, const char *at, bool in_document)
{
    if (*at == '$')
        return read_dollar(s, at, in_document);
    if (*at == '`')
        return skip_pair(s, at, 0);
    if (*at == '\\' && at[1] == '\0')
        s->previous = PREVIOUS_BACKSLASH;
    return *at != '\\' ? 0 : at[1] == '\0' ? 1 : 2;
}

static size_t read_document(struct shell *s, const char *at)
{
    if (s->document == DOCUMENT_LINE_START) {
        size_t tabs = s->strips_tabs ? strspn(at, "\t") : 0, length = strlen(s->delimiter);
        if (strncmp(at + tabs, s->delimiter, length) == 0 && at[tabs + length] == '\n') {
            s->document = DOCUMENT_NONE;
            s->in_word = false;
            return tabs + length + 1;
        }
    }
    s->document = *at == '\n' ? DOCUMENT_LINE_START : DOCUMENT_IN_LINE;
    size_t length = s->is_literal ? 0 : read_expansion(s, at, true);
    return length > 0 ? length : 1;
}

static size_t read_bare(struct shell *s, const char *at, bool starts_word)
{
    if (*at == '<' && at[1] == '<')
        return read_redirection(s, at);
    if (*at == '(' && at[1] == '(')
        return skip_pair(s, at, 0);
    if (*at == '"' || *at == '\'' || *at == '(' || (*at == '#' && starts_word))
        push(s, *at);
    if (*at == '\n' && s->document == DOCUMENT_ON_NEXT_LINE) {
        s->is_unsure |= s->depth > 0;
        s->document = DOCUMENT_LINE_START;
    }
    /* A parenthesis may end a word or not, and one after `case` has no partner. */
    if (*at == ')') {
        s->depth -= s->depth > 0;
        s->in_word = true;
        s->is_unsure |= at[1] == '#';
    }
    s->is_unsure |= starts_word && strncmp(at, "case", 4) == 0 && strspn(at, QUOTE_WORD) == 4 &&
                    memchr(s->open + 1, '"', s->depth) != NULL;
    return 1;
}

static size_t read_shell(void *state, const char *at)
{
    struct shell *s = state;
    bool starts_word = !s->in_word;
    char inside = s->open[s->depth];
    s->previous = PREVIOUS_OTHER;
    s->just_opened = false;
    if (at[0] != '\\' || at[1] != '\n')
        s->in_word = strchr(SEPARATORS, *at) == NULL;
    if (s->in_default && read_default(s, at))
        return 1;
    if (!s->is_unsure && s->document >= DOCUMENT_LINE_START)
        return read_document(s, at);
    if (!s->is_unsure && (inside == '\'' || inside == '#')) {
        s->depth -= *at == (inside == '#' ? '\n' : '\'');
        return inside == '#' && *at == '\n' ? read_bare(s, at, true) : 1;
    }
    size_t length = read_expansion(s, at, false);
    if (length > 0)
        return length;
    if (s->is_unsure)
        return *at == '<' && at[1] == '<' ? read_redirection(s, at) : 1;
    if (inside != '"')
        return read_bare(s, at, starts_word);
    s->depth -= *at == '"';
    return 1;
}

/* Inside $(...), bash also takes a line that only begins with the delimiter and has a ). */
static bool ends_document(const struct shell *s, const struct writer *w, struct slice value)
{
    char *line = writer_around(w, value, "\n");
    bool ends = s->lacks_delimiter;
    for (size_t i = 0; line != NULL && i < s->delimiters_count; i++) {
        const char *text = line + strspn(line, "\t");
        size_t length = strlen(s->delimiters[i]);
        ends |= length > 0 && strncmp(text, s->delimiters[i], length) == 0 &&
                (text[length] == '\0' || (s->is_unsure && strchr(text + length, ')') != NULL));
    }
    free(line);
    return ends;
}

/* Whether the word that is being written has a colon or an equals sign, as a URL or an assignment
 * does. No file's name matches such a word. */
static bool is_no_pattern(const struct writer *w, struct slice before)
{
    if (quote_has_any(before, ":="))
        return true;
    for (size_t i = w->out->length; i-- > 0 && strchr(SEPARATORS, w->out->data[i]) == NULL;)
        if (w->out->data[i] == ':' || w->out->data[i] == '=')
            return true;
    return false;
}

/* Whether a plain value without quotes stays what it is, by its place in the word. */
static bool stays_in_word(const struct shell *s, const struct writer *w, struct slice value)
{
    char next = *writer_ahead(w);
    bool is_last = w->hole + 1 == w->outline->count;
    if (value.length == 0)
        return s->in_word || (next == '\0' ? !is_last : strchr(SEPARATORS "#~", next) == NULL);
    if (!s->in_word && (value.data[0] == '#' ||
                        ((next == '<' || next == '>') && quote_has_only(value, QUOTE_DIGITS))))
        return false;
    bool has_pattern = false;
    for (size_t i = 0; i < value.length; i++) {
        uint8_t c = value.data[i];
        if (c == '~' && (i == 0 || strchr(":=", value.data[i - 1]) != NULL))
            return false;
        if (!has_pattern && (c == '?' || c == '[') && !is_no_pattern(w, slice_of(value.data, i)))
            return false;
        has_pattern |= c == '?' || c == '[';
    }
    return true;
}

static bool continues_name(const struct shell *s, struct slice value)
{
    return s->previous == PREVIOUS_NAME && value.length > 0 &&
           strchr(QUOTE_WORD, value.data[0]) != NULL;
}

/* For a place at which the value cannot be quoted. */
static const char *check_unquotable(const struct shell *s, const struct writer *w,
                                    struct slice value)
{
    if (!s->is_unsure && s->open[s->depth] == '#')
        return quote_has_any(value, "\n") ? "has a line break, which would end the comment" : NULL;
    bool may_be_bare = s->is_unsure || s->in_default;
    if (!quote_is_plain(value, may_be_bare ? "" : " ") || continues_name(s, value) ||
        (may_be_bare && !stays_in_word(s, w, value)))
        return "cannot be quoted in a here-document or after unusual syntax; assign it to a "
               "variable at the top of the script and give --quote shell, or " QUOTE_USE_RAW;
    return ends_document(s, w, value) ? "could end a here-document" : NULL;
}

/* Whether the word that is being written begins with NAME=, so that a star in it is no pattern. */
static bool is_assignment(const struct writer *w)
{
    size_t from = w->out->length, at;
    while (from > 0 && strchr(SEPARATORS, w->out->data[from - 1]) == NULL)
        from--;
    for (at = from; at < w->out->length && strchr(QUOTE_WORD, w->out->data[at]) != NULL;)
        at++;
    return at > from && at < w->out->length && w->out->data[at] == '=';
}

static bool fits(const struct shell *s, const struct writer *w, struct slice value)
{
    switch (s->open[s->depth]) {
    case '\'':
        return !quote_has_any(value, "'");
    case '"':
        return !quote_has_any(value, "\"$`\\") && !continues_name(s, value);
    default:
        return quote_is_plain(value, quote_has_any(value, "*") && is_assignment(w) ? "*" : "") &&
               !continues_name(s, value) && stays_in_word(s, w, value);
    }
}

static void put_quoted(struct writer *w, char inside, struct slice value)
{
    writer_put(w, slice_of_string(inside == '\'' ? "" : inside == '"' ? "\"'" : "'"));
    for (size_t i = 0; i < value.length; i++)
        writer_put(w,
                   value.data[i] == '\'' ? slice_of_string("'\\''") : slice_of(value.data + i, 1));
    writer_put(w, slice_of_string(inside == '\'' ? "" : inside == '"' ? "'\"" : "'"));
}

/* Programs that read a file of variables take only one pair of quotation marks. So NAME="VALUE"
 * keeps its double ones, or gets single ones in their place. A quoted NAME makes no assignment. */
static void put_safely(const struct shell *s, struct writer *w, struct slice value)
{
    bool is_assigned = s->open[s->depth] == '"' && is_assignment(w);
    const char *ahead = writer_ahead(w);
    bool is_name = s->open[s->depth] == 0 && ahead[strspn(ahead, QUOTE_WORD)] == '=' &&
                   value.length > 0 && quote_has_only(value, QUOTE_WORD);
    if ((is_assigned || is_name) && s->previous == PREVIOUS_OTHER && fits(s, w, value)) {
        writer_put(w, value);
    } else if (is_assigned && s->just_opened && *ahead == '"') {
        w->out->length--;
        w->dropped = 1;
        put_quoted(w, 0, value);
    } else {
        put_quoted(w, s->open[s->depth], value);
    }
}

static const char *put_shell(void *state, struct writer *w, struct slice value)
{
    struct shell *s = state;
    bool is_quotable = !s->is_unsure && !s->in_default && s->document < DOCUMENT_LINE_START &&
                       s->open[s->depth] != '#';
    if (s->previous == PREVIOUS_BACKSLASH || s->previous == PREVIOUS_DOLLAR)
        return s->previous == PREVIOUS_DOLLAR ? "follows a dollar sign" : "follows a backslash";
    const char *wrong = is_quotable ? NULL : check_unquotable(s, w, value);
    if (wrong != NULL)
        return wrong;
    if (is_quotable && w->quotes)
        put_safely(s, w, value);
    else if (!is_quotable || fits(s, w, value))
        writer_put(w, value);
    else
        return "would change or run in a shell; give --quote shell, or " QUOTE_USE_RAW;
    s->just_opened = false;
    if (value.length > 0 || (is_quotable && w->quotes)) {
        s->in_word = true;
        s->previous = PREVIOUS_OTHER;
    }
    if (s->document == DOCUMENT_LINE_START)
        s->document = DOCUMENT_IN_LINE;
    return NULL;
}

bool quote_write_shell(struct writer *w)
{
    return writer_run(w, (struct scanner){read_shell, put_shell}, &(struct shell){.delimiter = ""});
}
