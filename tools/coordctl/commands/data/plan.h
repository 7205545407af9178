/* plan.h - compares a list of nodes with the cell, and decides what happens to each node. `import`
 * applies the plan, and `diff` prints it. The planner reads no file and no option.
 *
 * Invariant: a plan deletes no node that a program uses. It replaces no job record, and no value of
 * a present leader. */
#ifndef COORDCTL_COMMANDS_DATA_PLAN_H
#define COORDCTL_COMMANDS_DATA_PLAN_H

#include "tools/common/problem.h"
#include "tools/common/walk.h"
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
    bool spares_zookeeper; /* no node of a ZooKeeper tree is written or deleted */
    /* Borrowed; the name of the source if that is a folder, or NULL. With `deletes`, a folder's
     * implied node counts as empty, unless its target is locked. */
    const char *folder;
    /* Borrowed; the path of the source's top, or NULL. Give it if the source may have no node. */
    const char *top;
    /* The source, as one sorted subtree. plan_make appends the nodes to delete in reverse order,
     * and gives each node its target's generation. A `transient` node must be made permanent. */
    struct nodes nodes;
    size_t source_count;       /* the nodes before the first one to delete */
    enum plan_action *actions; /* owned; one for each node */
    enum live *skips;          /* owned; for each node of the source, why it is left out */
    size_t counts[PLAN_ACTIONS_COUNT];
    struct live_counts skipped; /* a part of counts[PLAN_SKIP] */
    char *spared;               /* owned; the first node that `spares_zookeeper` has met, or NULL */
    bool is_moved;              /* the nodes are not at the paths from which they were taken */
    bool is_empty;              /* the source has nothing to write */
    bool has_transient_parent;  /* it may vanish before its new children are written */
};

/* Gives the top of the source a new path. */
void plan_move(struct plan *p, const char *to);
/* Reads the targets from the cell, or takes them from `snapshot`, a sorted copy of their subtree,
 * if that is not NULL. Prints its errors, and returns an exit code. */
int plan_make(struct plan *p, struct cell *cell, const struct nodes *snapshot);
/* Returns false if the deletions suggest that the source is incomplete. */
bool plan_check_deletions(const struct plan *p, struct problem *why);
size_t plan_changes_count(const struct plan *p);
/* Returns the deepest path that contains all changes, of which there must be one. The caller frees
 * it. */
char *plan_changed_top(const struct plan *p);
void plan_release(struct plan *p);

/* ---- for mend.c, which judges nodes as the planner does ---- */

/* The item borrows the node's path and value. */
struct item plan_item_of(const struct walk_node *node);
/* Returns why a node that the source lacks is not deleted. */
enum live plan_use_of(const struct item *found);
void plan_count_skipped(struct plan *p, enum live kind, size_t count);

#endif
