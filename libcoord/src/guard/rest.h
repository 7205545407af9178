/* rest.h - which processes keep a job going after its command has exited with 0 (decision 67).
 *
 * All of the job do, except the sessions that a signal has orphaned, and the processes that would
 * last as long as a daemon that has left it:
 *   - the daemon's launcher, with its ancestors and descendants;
 *   - a process that was such an ancestor just before the command exited, with its descendants;
 *   - a process whose standard input is a pipe that the daemon, or one of these, may write to. */
#ifndef LIBCOORD_GUARD_REST_H
#define LIBCOORD_GUARD_REST_H

#include "libcoord/src/guard/descendants.h"

enum {
    REST_ANCESTORS_MAX = 1024,  /* further ones count only while they still are ancestors */
    REST_DESCRIPTORS_MAX = 256, /* of one process; the reader of a further pipe is awaited */
};

struct rest {
    /* The processes in the command's session that had a descendant in another one. */
    struct rest_ancestor {
        pid_t pid, session;
        int64_t seen_ns;
    } ancestors[REST_ANCESTORS_MAX];
    size_t ancestors_count;
    /* At the last survey. */
    bool is_busy; /* a process that is not awaited is no filter, and does not just wait for a child
                   */
    struct pid_set launched; /* the daemons whose launchers still run */
};

/* After descendants_sort, while the command runs. */
void rest_note_ancestors(struct rest *r, const struct process_list *list, const struct job *job);
/* After descendants_sort, once the command has exited. Marks the processes that keep the job going,
 * and returns the first, or NULL. It is borrowed from the list. `skipped` is a helper of ours. */
const struct process *rest_survey(struct rest *r, struct process_list *list, const struct job *job,
                                  pid_t skipped);
/* After the launchers were ended. Returns whether one has taken its daemon along, as su does. */
bool rest_has_lost_daemon(const struct rest *r);

#endif
