/* decode.c - see decode.h. */
#define _GNU_SOURCE
#include "tools/coordctl/decode.h"

#include <errno.h>
#include <iconv.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tools/coordctl/memory.h"
#include "tools/coordctl/units.h"

static bool starts(const char *data, size_t length, const char *mark)
{
    return length >= strlen(mark) && memcmp(data, mark, strlen(mark)) == 0;
}

bool decode_is_wide(const char *data, size_t length)
{
    return starts(data, length, "\xff\xfe") || starts(data, length, "\xfe\xff") ||
           (length >= 2 && memchr(data, 0, 2) != NULL);
}

static char *without_mark(const char *data, size_t length, size_t *ret_length)
{
    size_t skipped = starts(data, length, "\xef\xbb\xbf") ? 3 : 0;
    *ret_length = length - skipped;
    return memory_copy(data + skipped, *ret_length);
}

char *decode_text(const char *data, size_t length, size_t *ret_length, const char **ret_why)
{
    if (!decode_is_wide(data, length))
        return without_mark(data, length, ret_length);
    iconv_t converter =
        iconv_open("UTF-8", data[0] == '\0' || data[0] == '\xfe' ? "UTF-16BE" : "UTF-16LE");
    if ((intptr_t)converter == -1) {
        *ret_why = "this system cannot convert UTF-16; save the file as UTF-8";
        return NULL;
    }
    size_t room = 2 * length;
    char *wide = memory_copy(data, length), *in = wide;
    char *narrow = memory_resize(NULL, room, 1), *out = narrow, *text = NULL;
    if (iconv(converter, &in, &length, &out, &room) == (size_t)-1)
        *ret_why = errno == EINVAL ? "the UTF-16 text ends inside a character"
                                   : "the UTF-16 text has an unpaired surrogate";
    else if (memchr(narrow, 0, (size_t)(out - narrow)) != NULL)
        *ret_why = "the file is UTF-32 or binary; save it as UTF-8";
    else
        text = without_mark(narrow, (size_t)(out - narrow), ret_length);
    iconv_close(converter);
    free(narrow);
    free(wide);
    return text;
}

char *decode_lines(const char *data, size_t length, size_t *ret_length, struct problem *why)
{
    const char *cause = "";
    char *text = decode_text(data, length, &length, &cause);
    if (text == NULL) {
        problem_set(why, "%s", cause);
        return NULL;
    }
    size_t kept = 0;
    for (size_t at = 0, number = 1; at < length; number++) {
        size_t bytes = strcspn(text + at, "\n");
        bool has_end = at + bytes < length;
        if (!units_is_text(text + at, bytes + has_end)) {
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
