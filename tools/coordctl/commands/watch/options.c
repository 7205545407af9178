/* options.c - see options.h. */
#include "tools/coordctl/commands/watch/options.h"

const struct option_row option_recursive = {.name = "recursive",
                                            .letter = 'r',
                                            .kind = OPTION_SWITCH,
                                            .help = "also report changes of all descendants"};
const struct option_row option_children = {
    .name = "children", .kind = OPTION_SWITCH, .help = "also report added and removed children"};
const struct option_row option_from = {.name = "from",
                                       .kind = OPTION_NUMBER,
                                       .argument = "REVISION",
                                       .help =
                                           "replay all events after REVISION; reports resync if\n"
                                           "the cell no longer has them"};
const struct option_row option_exec = {.name = "exec",
                                       .own_process = true,
                                       .runs_command = true,
                                       .kind = OPTION_TEXT,
                                       .argument = "CMD",
                                       .help = "run CMD with sh for each event, one at a time"};
const struct option_row option_with_value = {
    .name = "value", .kind = OPTION_SWITCH, .help = "print the content; --exec always gets it"};
