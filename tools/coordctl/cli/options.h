/* options.h - the global options, and those that several topics share. */
#ifndef COORDCTL_CLI_OPTIONS_H
#define COORDCTL_CLI_OPTIONS_H

#include "tools/coordctl/cli/arguments.h"

extern const struct option_row option_stale, option_quorum, option_if_seq, option_ttl,
    option_parents, option_script;

#define STALE_HELP                                                                  \
    "With --stale, any one server answers. The result may be out of date, so its\n" \
    "revision is printed too.\n"

#endif
