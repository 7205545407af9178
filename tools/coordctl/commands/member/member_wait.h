/* member_wait.h - waits until the leader has carried out an accepted change. */
#ifndef COORDCTL_COMMANDS_MEMBER_MEMBER_WAIT_H
#define COORDCTL_COMMANDS_MEMBER_MEMBER_WAIT_H

#include "tools/coordctl/cli/cell.h"

struct change {
    const char *name; /* of the command */
    coord_member_change request;
    uint32_t newcomer;       /* the invited member or the chosen spare, or 0 */
    coord_member_list *list; /* owned: the newest that a leader has reported */
    struct each_cell *each;  /* borrowed; takes the result of one of several cells, or NULL */
};

enum change_state { CHANGE_DONE, CHANGE_PENDING, CHANGE_WITHDRAWN };

/* How far the change has come in its list. Pure. */
enum change_state change_state(const struct change *c);
/* Updates the list until the change is done, for at most wait_ms (-1: no limit). Returns
 * EXIT_DONE, or prints the reason and returns the command's exit code. */
int change_wait(struct cell *cell, struct change *c, int64_t wait_ms);
/* The leader takes a machine that has just lost power for alive. Returns when the member has
 * answered the leader again or counts as down, after an error, or at the deadline. */
void member_wait_for_liveness(struct cell *cell, uint32_t id);

#endif
