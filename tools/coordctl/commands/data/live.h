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
/* The same for a node that `source` would replace. An election without a leader stays empty. */
enum live live_of_target(const void *value, size_t length, enum tree_lock lock,
                         const struct item *source);
/* Prints the counts on standard error, and returns their sum. */
size_t live_report(const struct live_counts *counts);

/* These need a connected cell. They print their errors and return an exit code. */

/* Replaces TREE_MAY_LEAD with the cell's answer. */
int live_settle(struct cell *cell, const char *path, enum tree_lock *lock);
/* The same for all nodes that have content. */
int live_settle_all(struct cell *cell, struct nodes *n);
/* Drops and counts the job records and leaders' values of a sorted list from this cell. A parent
 * stays, as an implied node. */
int live_drop(struct cell *cell, struct nodes *n, struct live_counts *counts);

#endif
