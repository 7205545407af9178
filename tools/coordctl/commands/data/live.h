/* live.h - the nodes that belong to running programs. They are no settings: an old copy of them
 * would bring back a former leader's address, or run a finished job again. */
#ifndef COORDCTL_COMMANDS_DATA_LIVE_H
#define COORDCTL_COMMANDS_DATA_LIVE_H

#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/commands/data/nodes.h"

enum live { LIVE_NOT, LIVE_RECORD, LIVE_LEADER, LIVE_EPHEMERAL, LIVE_LOCKED, LIVE_KINDS_COUNT };

struct live_counts {
    size_t of[LIVE_KINDS_COUNT]; /* the skipped nodes; of[LIVE_NOT] stays 0 */
};

/* Whether the content is a job record or a leader's value. */
enum live live_of(const void *value, size_t length, enum tree_lock lock);
/* Prints the counts on standard error, and returns their sum. */
size_t live_report(const struct live_counts *counts);

/* These need a connected cell. They print their errors and return an exit code. */

/* Replaces TREE_MAY_LEAD with the cell's answer. */
int live_settle(struct cell *cell, const char *path, enum tree_lock *lock);
/* Drops and counts the leaders' values of a sorted list from this cell, and also its job records
 * unless `keeps_records`. A parent stays, as an implied node. */
int live_drop(struct cell *cell, struct nodes *n, bool keeps_records, struct live_counts *counts);

#endif
