/* slowness.h - tells which member is slow, whether its CPU, its disk or its network is the cause,
 * and who would lead better. Pure.
 *
 * A member that waits for a processor also measures long commits and round trips. So the CPU is
 * judged first, and the other two only by the time that it does not explain. */
#ifndef COMMON_SLOWNESS_H
#define COMMON_SLOWNESS_H

#include "tools/common/findings.h"

enum {
    /* A starved member waits this many times as long as the others, and this much more. */
    SLOWNESS_CPU_FACTOR = 3,
    SLOWNESS_CPU_US = 15 * 1000,
    SLOWNESS_COMMAND_BYTES = 96,
};

bool slowness_of_disk(const coord_member_info *m);
/* Of the link between the leader, which may be NULL, and `m`. */
bool slowness_of_link(const coord_member_info *leader, const coord_member_info *m);
/* The command that moves the leadership to a member whose CPU and disk are fast. NULL if there is
 * no such member. */
const char *slowness_hand_over(const coord_status *s, char ret[SLOWNESS_COMMAND_BYTES]);
/* Adds the remarks `cpu` and `leader-distance`. */
void slowness_find(struct findings *f, const coord_status *s);

#endif
