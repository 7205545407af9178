/* options.h - the options of the data commands. */
#ifndef COORDCTL_COMMANDS_DATA_OPTIONS_H
#define COORDCTL_COMMANDS_DATA_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

struct data_options {
    bool dry_run, overwrite, skip_existing, bytes;
    bool ignore_case, fixed, paths_only, line_numbers, locked, tree;
    const char *name; /* NULL: any */
    int64_t newer_ms; /* 0: any age */
    uint64_t limit;   /* 0: none */
};

#endif
