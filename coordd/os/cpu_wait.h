/* cpu_wait.h - how long the network thread waits for a processor. The status shows the
 * figure, and the journal corrects its disk times by it.
 *
 * The thread asks to run at random moments, and notes how late it is. Time in which it worked does
 * not count. This sees every cause: other programs, a container's quota, a hypervisor, or swapping.
 * Leader and followers take the same samples whatever their load, so their figures are comparable.
 */
#ifndef COORD_OS_CPU_WAIT_H
#define COORD_OS_CPU_WAIT_H

#include "libcoord/base/histogram.h"
#include "libcoord/base/prng.h"

enum {
    CPU_WAIT_SAMPLES = 16,
    CPU_WAIT_OUTLIERS = 2, /* the longest samples do not count, so one pause is no starvation */
};

struct cpu_wait {
    int64_t (*used_ns)(void); /* the thread's CPU clock */
    struct prng prng;
    int64_t due_ns;                /* the thread must wake up at this time */
    int64_t read_ns, read_used_ns; /* the last reading of the CPU clock */
    int64_t samples_ns[CPU_WAIT_SAMPLES];
    uint64_t count;
    struct histogram all;
};

void cpu_wait_init(struct cpu_wait *w, uint64_t seed, int64_t now_ns, int64_t (*used_ns)(void));
/* Takes a sample if one is due. The network thread calls it after each round. */
void cpu_wait_count(struct cpu_wait *w, int64_t now_ns);
/* Returns the mean of the latest samples without the CPU_WAIT_OUTLIERS longest, and at least 1. Any
 * thread may call it. */
uint64_t cpu_wait_us(void);

#endif
