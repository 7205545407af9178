/* plan.h - compares the source of an import with the cell, and decides what happens to each node.
 */
#ifndef COORDCTL_COMMANDS_DATA_PLAN_H
#define COORDCTL_COMMANDS_DATA_PLAN_H

#include "tools/coordctl/commands/data/live.h"

/* The first three are changes, and the last two refuse the import. */
enum plan_action {
    PLAN_CREATE,
    PLAN_UPDATE,
    PLAN_DELETE,
    PLAN_UNCHANGED,
    PLAN_SKIP,
    PLAN_CONFLICT,
    PLAN_OWNED, /* the target is ephemeral */
    PLAN_ACTIONS_COUNT,
};

struct plan {
    bool overwrites, skips_existing, deletes;
    bool empties_implied; /* an implied node counts as empty, unless its target is locked */
    /* The source, as one sorted subtree. plan_make appends the nodes to delete, children first, and
     * gives each node its target's generation. A `transient` node must be made permanent. */
    struct nodes nodes;
    enum plan_action *actions; /* owned; one for each node */
    size_t counts[PLAN_ACTIONS_COUNT];
};

/* Only reads. Prints its errors and the counts of skipped nodes, and returns an exit code. */
int plan_make(struct plan *p, struct cell *cell);
void plan_release(struct plan *p);

#endif
