/* text_file.c - see text_file.h. */
#define _GNU_SOURCE
#include "libcoord/files/text_file.h"

#include <string.h>
#include <unistd.h>

#include "libcoord/base/utf8.h"

struct text_file text_file_of(const char *data, size_t length)
{
    static const char mark[] = "\xef\xbb\xbf";
    const size_t skipped =
        length >= strlen(mark) && memcmp(data, mark, strlen(mark)) == 0 ? strlen(mark) : 0;
    struct text_file file = {.text = data + skipped, .length = length - skipped};
    for (size_t at = skipped, line = 1; at < length && file.bad_line == 0; line++) {
        const char *feed = memchr(data + at, '\n', length - at);
        const size_t end = feed != NULL ? (size_t)(feed - data) : length;
        if (!utf8_is_text(data + at, end - at))
            file.bad_line = line;
        at = end + 1;
    }
    return file;
}

bool text_file_begins_wide(int fd)
{
    char head[4];
    return pread(fd, head, sizeof head, 0) == sizeof head && memchr(head, 0, sizeof head) != NULL;
}
