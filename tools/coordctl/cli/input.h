/* input.h - reads a file that the command line names. */
#ifndef COORDCTL_CLI_INPUT_H
#define COORDCTL_CLI_INPUT_H

#include <stdbool.h>
#include <stddef.h>

/* A terminal in canonical mode drops the rest of a line after this many bytes. */
enum { INPUT_TERMINAL_LINE_BYTES = 4095 };

/* The content and a NUL, which the caller frees; NULL after a message. "-" is standard input. */
char *input_read(const char *name, size_t bytes_max, size_t *ret_length);
/* The same, with a lower limit for an input whose size is not known beforehand. */
char *input_read_large(const char *name, size_t file_bytes_max, size_t stream_bytes_max,
                       size_t *ret_length);
/* Whether the name is "-" or /dev/stdin. */
bool input_is_standard(const char *name);
/* Whether standard input is a terminal that may have cut a line of `data`; prints a message then.
 */
bool input_is_cut(const char *data, size_t length);
/* The name for messages. */
const char *input_name(const char *name);

#endif
