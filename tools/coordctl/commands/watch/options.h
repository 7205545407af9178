/* options.h - the options that several files of the watch commands read. */
#ifndef COORDCTL_COMMANDS_WATCH_OPTIONS_H
#define COORDCTL_COMMANDS_WATCH_OPTIONS_H

#include "tools/coordctl/cli/arguments.h"

extern const struct option_row option_recursive, option_children, option_from, option_exec,
    option_with_value;

#endif
