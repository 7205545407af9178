/* census.h - lists processes from /proc. A list is no snapshot: processes fork and exit meanwhile.
 *
 * /proc may belong to an outer PID namespace, so a process has a listed pid and one for kill. */
#ifndef LIBCOORD_GUARD_CENSUS_H
#define LIBCOORD_GUARD_CENSUS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "libcoord/base/bytes.h"

struct process {
    pid_t listed, listed_parent;
    pid_t pid, group, session; /* in our namespace */
    uint64_t start_ticks;      /* since boot; 0 if /proc hides it */
    bool is_dead;              /* all its threads have ended */
    bool is_guardian;          /* set by descendants_find */
};

struct census {
    struct process self;
    size_t depth;       /* of our namespace below that of /proc */
    struct buffer list; /* of struct process */
    bool has_gaps;      /* something could not be read, as for lack of descriptors */
};

/* Starts with an empty list. */
void census_init(struct census *c);
void census_release(struct census *c);
/* NULL beyond the end. Borrowed until the next addition. */
struct process *census_at(const struct census *c, size_t index);

/* Adds each process for which `id_of`, such as getsid or getpgid, returns `id`. */
void census_add_matching(struct census *c, pid_t (*id_of)(pid_t), pid_t id);
/* The same for two ids, in one pass. */
void census_add_either(struct census *c, pid_t (*id_of)(pid_t), pid_t id, pid_t other);
/* Adds the children of all its threads. False if it is gone, or the kernel lists no children. */
bool census_add_children(struct census *c, pid_t listed);

bool census_is_guardian(const struct process *p);

#endif
