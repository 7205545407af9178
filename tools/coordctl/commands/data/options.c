/* options.c - see options.h. */
#include "tools/coordctl/commands/data/options.h"

const struct option_row option_dry_run = {.name = "dry-run",
                                          .letter = 'n',
                                          .kind = OPTION_SWITCH,
                                          .help = "check and report, but write nothing"};
const struct option_row option_overwrite = {
    .name = "overwrite", .kind = OPTION_SWITCH, .help = "replace the content of existing nodes"};
const struct option_row option_bytes = {
    .name = "bytes", .kind = OPTION_SWITCH, .help = "take the file as exact bytes"};
const struct option_row option_trim = {
    .name = "trim",
    .kind = OPTION_SWITCH,
    .help = "in a folder, drop the line break of a text file of one line"};
const struct option_row option_accept_rights = {
    .name = "accept-rights",
    .kind = OPTION_SWITCH,
    .help = "accept that others gain the right to read the values"};
const struct option_row option_subtree = {
    .name = "recursive", .letter = 'r', .kind = OPTION_SWITCH, .help = "include all descendants"};
const struct option_row option_always_subtree = {.name = "recursive",
                                                 .letter = 'r',
                                                 .kind = OPTION_SWITCH,
                                                 .help = "include all descendants (the default)"};
const struct option_row option_prefix = {
    .name = "prefix",
    .kind = OPTION_TEXT,
    .argument = "KEY",
    .help = "the prefix that was exported from etcd or Consul; / for all"};
