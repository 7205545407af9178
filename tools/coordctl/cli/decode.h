/* decode.h - removes what editors add to a text file: a byte order mark and CRLF. */
#ifndef COORDCTL_CLI_DECODE_H
#define COORDCTL_CLI_DECODE_H

#include <stdbool.h>
#include <stddef.h>

#include "tools/common/problem.h"

/* Returns the text and a NUL, which the caller frees; or NULL if text_file.h refuses the data. */
char *decode_lines(const char *data, size_t length, size_t *ret_length, struct problem *why);

#endif
