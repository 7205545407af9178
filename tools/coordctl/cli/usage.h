/* usage.h - reads a command line, and prints help and usage errors. */
#ifndef COORDCTL_CLI_USAGE_H
#define COORDCTL_CLI_USAGE_H

#include "tools/coordctl/cli/command.h"

void usage_print_overview(FILE *out);
/* Prints the error and returns EXIT_USAGE. `c` may be NULL. */
int usage_error(const struct command *c, const char *why);
/* Parses the words from the command's name on; `extra` is as for command_find_with. Returns the
 * command to run. Otherwise prints help or an error, sets *ret_code and returns NULL. */
const struct command *usage_parse(const struct topic *extra, int argc, char **argv,
                                  struct arguments *a, int *ret_code);

#endif
