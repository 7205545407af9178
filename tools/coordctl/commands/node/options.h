/* options.h - the options that several files of the node commands read. */
#ifndef COORDCTL_COMMANDS_NODE_OPTIONS_H
#define COORDCTL_COMMANDS_NODE_OPTIONS_H

#include "tools/coordctl/cli/arguments.h"

extern const struct option_row option_long, option_if_gen;

/* With --stale, prints the revision of the answer on standard error. */
void say_revision(const struct arguments *a, uint64_t revision);

#endif
