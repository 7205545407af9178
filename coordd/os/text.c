/* text.c - see text.h. */
#include "coordd/os/text.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/lookalike.h"
#include "libcoord/base/text_escape.h"

void text_normalise(char *text)
{
    char *to = text;
    struct lookalike c;
    for (const char *from = text; *from != '\0'; from += c.length) {
        c = lookalike_first(from);
        if (c.kind == LOOKALIKE_NONE || c.kind == LOOKALIKE_DASH) {
            memmove(to, from, c.length);
            to += c.length;
        } else if (c.kind != LOOKALIKE_LINE_END) {
            *to++ = c.ascii;
        } else if (from[c.length] != '\n') {
            *to++ = '\n';
        }
    }
    *to = '\0';
}

char *text_trim(char *text)
{
    text += lookalike_blanks(text);
    char *end = text;
    for (char *at = text; *at != '\0'; at = end + lookalike_blanks(end))
        end = at + lookalike_first(at).length;
    *end = '\0';
    return text;
}

void text_print(FILE *out, const char *text)
{
    char *escaped = text_escape(text, strlen(text));
    (void)fputs(escaped, out);
    free(escaped);
}
