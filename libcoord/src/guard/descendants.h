/* descendants.h - the processes of a command, whatever their process group.
 *
 * They are the descendants that stay in the command's session (setsid(2)). A subreaper finds them
 * below itself. The guardian of a nested `coordctl lock` counts as one of them, but is only
 * continued and waited for: it ends its own command once its coordctl is dead. So does the init
 * of a contained command, which has the guardian's arguments. */
#ifndef LIBCOORD_GUARD_DESCENDANTS_H
#define LIBCOORD_GUARD_DESCENDANTS_H

#include "libcoord/src/guard/census.h"

struct descendants {
    struct census census; /* parents first, without the commands of nested guardians */
    bool are_dead;        /* false while that is uncertain */
};

/* For a subreaper that reaps its children between calls. census_release follows.
 * `spared_group` is left out with its descendants; -1: none. With `is_ending`, stopped nested
 * guardians are continued. */
void descendants_find(struct descendants *d, pid_t session, pid_t spared_group, bool is_ending);
/* Signals all but nested guardians, and the process and the group `skipped`; -1: none. */
void descendants_signal(const struct descendants *d, int number, pid_t skipped);
/* Whether its whole group may be killed. On a terminal it could have joined a stranger's. */
bool descendant_owns_group(const struct process *p);

/* For any process: kills what is left of the session that a dead guardian led, if it led one.
 * True if nothing of it was alive. */
bool descendants_kill_session(pid_t guardian);

#endif
