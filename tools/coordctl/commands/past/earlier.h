/* earlier.h - reads nodes as they were. The functions that return an exit code print their errors.
 * The caller releases the nodes in any case. */
#ifndef COORDCTL_COMMANDS_PAST_EARLIER_H
#define COORDCTL_COMMANDS_PAST_EARLIER_H

#include "tools/coordctl/commands/data/nodes.h"
#include "tools/coordctl/commands/past/moment.h"

struct earlier {
    /* Sorted; empty if the path did not exist. A node whose value is unknown is `implied`, and one
     * that had a leader's value has the lock TREE_LEADS. */
    struct nodes nodes;
    struct nodes holes; /* sorted; the nodes that may have had further children */
    uint64_t revision;  /* of the moment; 0 if only its time is known */
    uint64_t hidden_count, withheld_count; /* as in coord_past_page */
};

/* Needs a reader or a session. */
coord_error earlier_read(struct cell *cell, const char *path, uint32_t depth, coord_moment moment,
                         coord_past_options options, struct earlier *e);
void earlier_release(struct earlier *e);

/* Reads all that was at the first operand, at the moment of --at or --before. The node may have
 * been missing only if `may_be_missing`. Nodes that are unreadable now fail it. */
int earlier_fetch(struct cell *cell, const struct arguments *a, uint32_t depth, bool may_be_missing,
                  struct nodes *n, uint64_t *ret_revision);
/* `ls` with --at or --before. */
int earlier_list(struct cell *cell, const struct arguments *a, bool is_recursive);

#endif
