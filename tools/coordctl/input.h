/* input.h - reads a file that the command line names. */
#ifndef COORDCTL_INPUT_H
#define COORDCTL_INPUT_H

#include <stddef.h>

/* The content and a NUL, which the caller frees; NULL after a message. "-" is standard input. */
char *input_read(const char *name, size_t bytes_max, size_t *ret_length);
/* The name for messages. */
const char *input_name(const char *name);

#endif
