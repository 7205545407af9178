/* input.c - see input.h. */
#include "tools/coordctl/cli/input.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/disk.h"
#include "tools/common/stream.h"
#include "tools/common/text.h"

const char *input_name(const char *name)
{
    return strcmp(name, "-") == 0 ? "standard input" : name;
}

bool input_is_standard(const char *name)
{
    return strcmp(name, "-") == 0 || strcmp(name, "/dev/stdin") == 0;
}

bool input_is_cut(const char *data, size_t length)
{
    size_t line_bytes = 0;
    if (!isatty(STDIN_FILENO))
        return false;
    for (size_t i = 0; i < length && line_bytes < INPUT_TERMINAL_LINE_BYTES; i++)
        line_bytes = data[i] == '\n' ? 0 : line_bytes + 1;
    if (line_bytes < INPUT_TERMINAL_LINE_BYTES)
        return false;
    text_message("standard input: the terminal cuts a line after %d bytes; use a file or a pipe",
                 INPUT_TERMINAL_LINE_BYTES);
    return true;
}

char *input_read(const char *name, size_t bytes_max, size_t *ret_length)
{
    return input_read_large(name, bytes_max, bytes_max, ret_length);
}

char *input_read_large(const char *name, size_t file_bytes_max, size_t stream_bytes_max,
                       size_t *ret_length)
{
    int fd = stream_open_input(name);
    size_t bytes_max = disk_exceeds(fd, 0) ? file_bytes_max : stream_bytes_max;
    char *data = disk_drain(fd, bytes_max, ret_length);
    if (data == NULL && errno == EFBIG)
        text_message("%s: is too large; the limit is %zu bytes%s", input_name(name), bytes_max,
                     bytes_max < file_bytes_max ? ", and higher for a regular file" : "");
    else if (data == NULL)
        text_message("%s: %s", input_name(name), strerror(errno));
    if (data != NULL && input_is_standard(name) && input_is_cut(data, *ret_length)) {
        free(data);
        return NULL;
    }
    return data;
}
