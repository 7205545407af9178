/* fitness.h - when a member counts towards the quorum, and how many failures a cell tolerates.
 *
 * Each member judges itself. /readyz, status, doctor and the metrics show that verdict, and a
 * leader uses it to judge who could succeed it. Safety does not depend on it. Pure. */
#ifndef COORD_BASE_FITNESS_H
#define COORD_BASE_FITNESS_H

#include <stdbool.h>
#include <stdint.h>

/* The numbers are sent. */
enum fitness {
    FITNESS_COUNTS,
    FITNESS_NO_LEADER,
    FITNESS_NO_STATE,
    FITNESS_DISK_FULL,
    FITNESS_DISK_HUNG,
    FITNESS_BEHIND,
    FITNESS_STARTING,
};

enum {
    FITNESS_LAG_MS = 500,     /* to store what the others have chosen */
    FITNESS_DISK_MS = 1000,   /* for one commit of the log */
    FITNESS_MEMBERS_MAX = 16, /* further ones do not count */
};

/* Why the member does not count, or NULL if it does. Accepts the numbers of later releases. */
const char *fitness_objection(uint32_t fitness);

/* A member whose mean wait for a processor is this long measures its disk and its links wrongly. */
enum { FITNESS_STARVED_US = 20 * 1000 };

/* How much of a commit or a round trip that mean wait explains. A wait that begins at a random
 * moment lasts for half a stall, and an operation may meet two stalls. */
static inline uint64_t fitness_stall_us(uint64_t cpu_wait_us)
{
    return cpu_wait_us < FITNESS_STARVED_US ? 0 : 4 * cpu_wait_us;
}

/* Measures lag in time, because a slot can have any size. Begins as zeros, which is behind. */
struct pace {
    uint64_t goal; /* the slot that the member must store by `due_ns`; 0: none */
    int64_t due_ns;
    bool kept; /* it reached the previous goal in time */
};
void pace_note(struct pace *p, uint64_t stored, uint64_t chosen, int64_t now_ns, int64_t lag_ms);
bool pace_is_kept(const struct pace *p, int64_t now_ns);

/* Bit i stands for member i. A link is cut if both ends say so. */
struct mesh {
    uint32_t counting; /* voters only */
    uint32_t unlinked[FITNESS_MEMBERS_MAX];
};
bool mesh_is_cut(const struct mesh *m, uint32_t a, uint32_t b);
/* Whichever so many members fail, one of the rest still reaches a quorum. -1 if none does now. */
int mesh_failures_tolerated(const struct mesh *m, uint32_t quorum);

#endif
