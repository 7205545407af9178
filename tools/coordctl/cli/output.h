/* output.h - what goes to standard output: tables for a person, JSON for a
 * program. */
#ifndef COORDCTL_CLI_OUTPUT_H
#define COORDCTL_CLI_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tools/common/json.h"
#include "tools/common/walk.h"

enum { TABLE_COLUMNS_MAX = 12, TABLE_CELL_BYTES_MAX = 17 * 1024 /* holds any path */ };

/* Rows of cells; every column is as wide as its widest cell. */
struct table {
    uint32_t columns;
    bool raw;     /* cells are not escaped (text.h) */
    char **cells; /* owned, and each of them */
    size_t count, capacity;
};
void table_init(struct table *t, uint32_t columns);
/* The same, with a first row. */
void table_begin(struct table *t, const char *const *titles, uint32_t columns);
void table_release(struct table *t);
/* The next cell, row by row; printf's format. */
__attribute__((format(printf, 2, 3))) void table_add(struct table *t, const char *format, ...);
/* The next one is a number, or "-". */
void table_add_number(struct table *t, uint64_t number, bool known);
void table_print(const struct table *t, FILE *out);

struct progress;
/* Lets a walk report to this progress line. */
struct walk_progress output_progress(struct progress *progress);

/* Standard output is flushed: false if anything could not be written. */
bool output_flush(void);

#endif
