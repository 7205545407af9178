/* shell.h - the interactive shell, and scripts. See docs/reference/shell.md. */
#ifndef COORDCTL_SHELL_SHELL_H
#define COORDCTL_SHELL_SHELL_H

#include "tools/coordctl/cli/arguments.h"

/* Runs the file of -f, or standard input. `a` has the defaults of all commands. With
 * `needs_input`, an empty script is a usage error. Returns the exit code. */
int shell_run(const struct arguments *a, bool needs_input);

#endif
