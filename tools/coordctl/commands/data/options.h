/* options.h - the options that several files of the data commands read. */
#ifndef COORDCTL_COMMANDS_DATA_OPTIONS_H
#define COORDCTL_COMMANDS_DATA_OPTIONS_H

#include "tools/coordctl/cli/arguments.h"

extern const struct option_row option_dry_run, option_overwrite, option_bytes, option_subtree,
    option_always_subtree, option_prefix, option_trim, option_accept_rights;

#endif
