/* decode.h - converts a text file, as editors save it, to UTF-8. Pure. */
#ifndef COORDCTL_DECODE_H
#define COORDCTL_DECODE_H

#include <stdbool.h>
#include <stddef.h>

#include "tools/coordctl/render/problem.h"

/* Whether the first two bytes suggest UTF-16: a byte order mark or a NUL. */
bool decode_is_wide(const char *data, size_t length);
/* Removes a byte order mark and converts UTF-16. Other bytes and line ends stay as they are.
 * Returns the text and a NUL, which the caller frees; or NULL and the cause in *ret_why. */
char *decode_text(const char *data, size_t length, size_t *ret_length, const char **ret_why);
/* Also turns CRLF into LF, and refuses NUL and invalid UTF-8 with the line number. */
char *decode_lines(const char *data, size_t length, size_t *ret_length, struct problem *why);

#endif
