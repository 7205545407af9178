/* shell.h - the interactive shell, and scripts. See docs/use/shell.md. */
#ifndef COORDCTL_SHELL_SHELL_H
#define COORDCTL_SHELL_SHELL_H

#include "tools/coordctl/cli/arguments.h"

/* Runs a->file or standard input. `a` has the defaults of all commands. Returns the exit code. */
int shell_run(const struct arguments *a);

#endif
