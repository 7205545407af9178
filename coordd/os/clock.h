/* clock.h - the two clocks that events carry, and that of CPU time. */
#ifndef COORD_OS_CLOCK_H
#define COORD_OS_CLOCK_H

#include <stdint.h>

/* The lease clock: it never falls, counts a suspend, and ignores time daemons. */
int64_t clock_now_ns(void);
/* Unix time; may jump, and nothing may rest on it but what people read. */
int64_t clock_wall_ms(void);
/* The CPU time that the calling thread has used. It costs a system call. */
int64_t clock_thread_ns(void);

#endif
