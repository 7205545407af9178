/* report.h - tells what a plan does, or why it cannot be carried out. */
#ifndef COORDCTL_COMMANDS_DATA_REPORT_H
#define COORDCTL_COMMANDS_DATA_REPORT_H

#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/data/plan.h"

/* Names the contents that are too large and the conflicts. Returns an exit code. */
int report_obstacles(const struct plan *p);
/* Prints a line for each change that is left. */
void report_changes(const struct plan *p);
/* Returns the counts, and for a dry run also the changes. The caller owns the object. */
cJSON *report_json(const struct plan *p, bool dry_run, size_t transactions);

#endif
