/* lookalike.c - see lookalike.h. */
#include "libcoord/base/lookalike.h"

#include <stdint.h>
#include <string.h>

#include "libcoord/base/utf8.h"

/* The joiners U+200C and U+200D are absent: they are part of the spelling of words and emoji. */
static const struct row {
    uint32_t first, last;
    enum lookalike_kind kind;
    char ascii;
    const char *name;
} rows[] = {
    {0x0b, 0x0b, LOOKALIKE_LINE_END, ' ', "a vertical tab (U+000B)"},
    {0x0c, 0x0c, LOOKALIKE_LINE_END, ' ', "a form feed (U+000C)"},
    {0x0d, 0x0d, LOOKALIKE_LINE_END, ' ', "a carriage return (U+000D)"},
    {0x1a, 0x1a, LOOKALIKE_INVISIBLE, ' ', "an end-of-file mark (U+001A)"},
    {0x85, 0x85, LOOKALIKE_LINE_END, ' ', "a next-line character (U+0085)"},
    {0xa0, 0xa0, LOOKALIKE_SPACE, ' ', "a no-break space (U+00A0)"},
    {0xab, 0xab, LOOKALIKE_QUOTE, '"', "a typographic quote (U+00AB)"},
    {0xad, 0xad, LOOKALIKE_INVISIBLE, ' ', "a soft hyphen (U+00AD)"},
    {0xbb, 0xbb, LOOKALIKE_QUOTE, '"', "a typographic quote (U+00BB)"},
    {0x2000, 0x200a, LOOKALIKE_SPACE, ' ', "a typographic space (U+2000 to U+200A)"},
    {0x200b, 0x200b, LOOKALIKE_INVISIBLE, ' ', "a zero-width space (U+200B)"},
    {0x200e, 0x200f, LOOKALIKE_INVISIBLE, ' ', "a direction mark (U+200E or U+200F)"},
    {0x2010, 0x2015, LOOKALIKE_DASH, '-', "a typographic dash (U+2010 to U+2015)"},
    {0x2018, 0x201b, LOOKALIKE_QUOTE, '\'', "a typographic quote (U+2018 to U+201B)"},
    {0x201c, 0x201f, LOOKALIKE_QUOTE, '"', "a typographic quote (U+201C to U+201F)"},
    {0x2028, 0x2029, LOOKALIKE_LINE_END, ' ', "a line separator (U+2028 or U+2029)"},
    {0x202a, 0x202e, LOOKALIKE_INVISIBLE, ' ', "a direction mark (U+202A to U+202E)"},
    {0x202f, 0x202f, LOOKALIKE_SPACE, ' ', "a narrow no-break space (U+202F)"},
    {0x2039, 0x203a, LOOKALIKE_QUOTE, '\'', "a typographic quote (U+2039 or U+203A)"},
    {0x205f, 0x205f, LOOKALIKE_SPACE, ' ', "a mathematical space (U+205F)"},
    {0x2060, 0x2060, LOOKALIKE_INVISIBLE, ' ', "a word joiner (U+2060)"},
    {0x2066, 0x2069, LOOKALIKE_INVISIBLE, ' ', "a direction mark (U+2066 to U+2069)"},
    {0x2212, 0x2212, LOOKALIKE_DASH, '-', "a minus sign (U+2212)"},
    {0x3000, 0x3000, LOOKALIKE_SPACE, ' ', "an ideographic space (U+3000)"},
    {0xfeff, 0xfeff, LOOKALIKE_INVISIBLE, ' ', "a byte order mark (U+FEFF)"},
};

/* 0 for the bytes that have no row. */
static uint32_t from_windows_1252(uint8_t byte)
{
    static const uint16_t from_0x91[] = {0x2018, 0x2019, 0x201c, 0x201d, 0, 0x2013, 0x2014};
    if (byte >= 0x91 && byte <= 0x97)
        return from_0x91[byte - 0x91];
    return byte == 0xa0 ? byte : 0;
}

struct lookalike lookalike_at(const char *text, size_t length)
{
    uint32_t code;
    size_t count = utf8_decode(text, length, &code);
    if (count == 0) {
        code = from_windows_1252((uint8_t)*text);
        count = 1;
    }
    for (const struct row *r = rows; r < rows + sizeof rows / sizeof rows[0] && code >= r->first;
         r++)
        if (code <= r->last)
            return (struct lookalike){r->kind, r->ascii, r->name, count};
    return (struct lookalike){LOOKALIKE_NONE, *text, NULL, count};
}

struct lookalike lookalike_first(const char *text)
{
    size_t length = 1;
    while (length < 4 && text[length - 1] != '\0')
        length++;
    return lookalike_at(text, length);
}

size_t lookalike_blanks(const char *text)
{
    for (size_t length = 0;;) {
        struct lookalike c = lookalike_first(text + length);
        if (c.ascii != ' ' && c.ascii != '\t' && c.ascii != '\n')
            return length;
        length += c.length;
    }
}

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

bool lookalike_may_open(char previous)
{
    return (uint8_t)previous < 0x80 && !is_letter(previous) && (previous < '0' || previous > '9');
}

const char *lookalike_stray(const char *value)
{
    const struct lookalike first = lookalike_first(value);
    struct lookalike c;
    for (const char *at = value; *at != '\0'; at += c.length) {
        c = lookalike_first(at);
        char next = at[c.length];
        if (c.name != NULL && c.ascii == ' ' && (at == value || next == '\0' || next == '-'))
            return c.name;
        if (at > value && first.kind == LOOKALIKE_QUOTE && c.ascii == first.ascii)
            return first.name;
    }
    return NULL;
}

const char *lookalike_culprit(const char *message)
{
    char previous = ' ';
    for (const char *at = message; *at != '\0'; previous = at[-1]) {
        struct lookalike c = lookalike_first(at);
        at += c.length;
        bool opens = lookalike_may_open(previous);
        if (c.kind == LOOKALIKE_SPACE || c.kind == LOOKALIKE_INVISIBLE ||
            (c.kind == LOOKALIKE_QUOTE && opens) ||
            (c.kind == LOOKALIKE_DASH && opens && (is_letter(*at) || *at == '-')))
            return c.name;
    }
    return NULL;
}
