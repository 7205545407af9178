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
    struct pid_set services; /* see rest_note_services */
};

/* After descendants_sort, while the command runs. */
void rest_note_ancestors(struct rest *r, const struct process_list *list, const struct job *job);
/* After descendants_sort, once the command has exited. Returns the first process that keeps the job
 * going, or NULL. It is borrowed from the list. `skipped` is a helper of ours. */
const struct process *rest_find(const struct rest *r, struct process_list *list,
                                const struct job *job, pid_t skipped);

/* Adds our own children in the job to the services: the processes that stand in for the command. */
void rest_note_services(struct rest *r, const struct process_list *list, pid_t skipped);
/* Reaps our children that have ended. Returns a signal that has killed a service, or 0. */
int rest_reap(struct rest *r);

#endif
