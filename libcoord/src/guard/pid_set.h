/* pid_set.h - a set of process or session ids. A zeroed one is empty. */
#ifndef LIBCOORD_GUARD_PID_SET_H
#define LIBCOORD_GUARD_PID_SET_H

#include <stdbool.h>
#include <sys/types.h>

#include "libcoord/base/bytes.h"

struct pid_set {
    struct buffer sorted; /* of pid_t */
};

/* Returns the id at `index`, in rising order, or 0 beyond the end. */
pid_t pid_set_at(const struct pid_set *set, size_t index);
bool pid_set_has(const struct pid_set *set, pid_t id);
/* Adds an id, unless it is below 1. */
void pid_set_add(struct pid_set *set, pid_t id);
void pid_set_remove(struct pid_set *set, pid_t id);
/* Frees the set's memory and leaves it empty. */
void pid_set_release(struct pid_set *set);

#endif
