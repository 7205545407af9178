/* clock.h - the two clocks that events carry, and that of CPU time. */
#ifndef COORD_OS_CLOCK_H
#define COORD_OS_CLOCK_H

#include <stdint.h>

/* CLOCK_BOOTTIME: never falls, and counts suspend, so that a lease does not
 * outlive a closed lid. */
int64_t clock_now_ns(void);
/* Unix time; may jump, and nothing may rest on it but what people read. */
int64_t clock_wall_ms(void);
/* The CPU time that the calling thread has used. It costs a system call. */
int64_t clock_thread_ns(void);

#endif
