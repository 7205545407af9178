/* decode.c - see decode.h. */
#include "tools/coordctl/cli/decode.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/utf8.h"
#include "libcoord/encoding/encoding.h"

char *decode_lines(const char *data, size_t length, size_t *ret_length, struct problem *why)
{
    const char *cause = "";
    char *text = encoding_to_utf8(data, length, &length, &cause);
    if (text == NULL) {
        problem_set(why, "%s", cause);
        return NULL;
    }
    size_t kept = 0;
    for (size_t at = 0, number = 1; at < length; number++) {
        size_t bytes = strcspn(text + at, "\n");
        bool has_end = at + bytes < length;
        if (!utf8_is_text(text + at, bytes + has_end)) {
            problem_set(why, "line %zu: is not UTF-8 text; save the file as UTF-8", number);
            free(text);
            return NULL;
        }
        memmove(text + kept, text + at, bytes);
        kept += bytes;
        if (has_end && bytes > 0 && text[kept - 1] == '\r')
            kept--;
        if (has_end)
            text[kept++] = '\n';
        at += bytes + 1;
    }
    text[kept] = '\0';
    *ret_length = kept;
    return text;
}
