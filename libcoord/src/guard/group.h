/* group.h - a process group that was told to end: is any of it alive?
 *
 * A dead process stays in its group until its parent has asked how it ended. A parent that
 * left the group may never do so, and then no signal tells the dead from the living. */
#ifndef LIBCOORD_GUARD_GROUP_H
#define LIBCOORD_GUARD_GROUP_H

#include <stdbool.h>
#include <sys/types.h>

/* False also while it cannot be known. To be asked once the group was sent SIGKILL: from then
 * on nobody in it starts anybody. */
bool group_is_dead(pid_t group);

enum { GROUP_TIES_MAX = 1024 }; /* a further group is not tied until one of these has ended */
struct group_ties {
    struct group_tie {
        pid_t group; /* 0: unused */
        int ends[2];
    } list[GROUP_TIES_MAX];
    size_t count;
};
/* Makes the kernel signal the group when this process ends, which must not fork afterwards. A
 * parent-death signal reaches one process only, and is lost if another of its threads calls exec.
 * False if the system refuses. */
bool group_tie_to_us(struct group_ties *ties, pid_t group, int signal_number);
enum { GROUP_ALL = -1 };
/* Undoes that, if the group is tied. */
void group_untie(struct group_ties *ties, pid_t group);

/* Whether enough descriptors for a search are left above this one. Raises the limit for that. */
bool descriptors_spare_above(int descriptor);

#endif
