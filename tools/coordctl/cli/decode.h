/* decode.h - converts a text file, as editors save it, to lines of UTF-8. */
#ifndef COORDCTL_CLI_DECODE_H
#define COORDCTL_CLI_DECODE_H

#include <stdbool.h>
#include <stddef.h>

#include "tools/common/problem.h"

/* Like encoding_to_utf8. Also turns CRLF into LF, and refuses NUL and invalid UTF-8 with the line
 * number. */
char *decode_lines(const char *data, size_t length, size_t *ret_length, struct problem *why);

#endif
