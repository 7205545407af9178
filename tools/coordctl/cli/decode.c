/* decode.c - see decode.h. */
#include "tools/coordctl/cli/decode.h"

#include "libcoord/files/text_file.h"
#include "tools/common/memory.h"

char *decode_lines(const char *data, size_t length, size_t *ret_length, struct problem *why)
{
    const struct text_file file = text_file_of(data, length);
    if (file.bad_line != 0) {
        problem_set(why, "line %zu: " TEXT_FILE_ERROR, file.bad_line);
        return NULL;
    }
    char *text = memory_copy(file.text, file.length);
    size_t kept = 0;
    for (size_t at = 0; at < file.length; at++)
        if (text[at] != '\r' || text[at + 1] != '\n')
            text[kept++] = text[at];
    text[kept] = '\0';
    *ret_length = kept;
    return text;
}
