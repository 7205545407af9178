/* group.h - finds out whether a process group is dead, and ties groups to the life of this process.
 *
 * A dead process stays in its group until its parent has reaped it. A parent that has left the
 * group may never do so, and then kill(2) cannot tell the dead from the living. */
#ifndef LIBCOORD_GUARD_GROUP_H
#define LIBCOORD_GUARD_GROUP_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns whether all processes of the group are dead, and false while that is uncertain. Call this
 * only after the group was sent SIGKILL, so that none of them can fork any more. */
bool group_is_dead(pid_t group);

enum { GROUP_TIES_MAX = 1024 }; /* a further group is not tied until one of these has ended */
struct group_ties {
    struct group_tie {
        pid_t group; /* 0: unused */
        int ends[2];
    } list[GROUP_TIES_MAX];
    size_t count;
};
/* Makes the kernel signal the group when this process ends. A child that is forked afterwards must
 * close the ties' pipes. (A parent-death signal reaches one process only, and is lost if another of
 * its threads calls exec.) Returns false if `ties` is full or the system refuses. */
bool group_tie_to_us(struct group_ties *ties, pid_t group, int signal_number);
enum { GROUP_ALL = -1 };
/* Undoes group_tie_to_us for the group, if it is tied, or for all groups with GROUP_ALL. */
void group_untie(struct group_ties *ties, pid_t group);

/* Returns whether enough descriptors for a search of /proc are left above `descriptor`. Raises
 * RLIMIT_NOFILE if necessary. */
bool descriptors_spare_above(int descriptor);

#endif
