/* input.c - see input.h. */
#define _GNU_SOURCE
#include "tools/coordctl/input.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "tools/coordctl/render/disk.h"
#include "tools/coordctl/text.h"

const char *input_name(const char *name)
{
    return strcmp(name, "-") == 0 ? "standard input" : name;
}

char *input_read(const char *name, size_t bytes_max, size_t *ret_length)
{
    char *data = strcmp(name, "-") == 0
                     ? disk_drain(dup(STDIN_FILENO), bytes_max, ret_length)
                     : disk_read((struct place){AT_FDCWD, name}, bytes_max, ret_length);
    if (data == NULL && errno == EFBIG)
        text_message("%s: is too large; the limit is %zu bytes", input_name(name), bytes_max);
    else if (data == NULL)
        text_message("%s: %s", input_name(name), strerror(errno));
    return data;
}
