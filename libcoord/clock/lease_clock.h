/* lease_clock.h - a clock that never falls, counts a suspend, and ignores time daemons.
 *
 * Linux has no such clock: a daemon slews CLOCK_BOOTTIME and CLOCK_MONOTONIC by up to a tenth, and
 * CLOCK_MONOTONIC_RAW stops in a suspend. The lease clock is the raw clock plus the time spent
 * suspended, which is the difference of the other two. Design: decision 8. */
#ifndef COORD_CLOCK_LEASE_CLOCK_H
#define COORD_CLOCK_LEASE_CLOCK_H

#include <stdint.h>

/* Any thread may call it. */
int64_t lease_clock_ns(void);

/* The kernel's timers are all slewed. Returns a timeout that ends within `span` of the lease clock
 * at any slew, in the same unit. A caller that wakes early waits again for the rest. */
int64_t lease_clock_timeout(int64_t span);

/* A clock of clock_gettime. */
int64_t kernel_clock_ns(int clock);
int64_t kernel_unix_ms(void);

#endif
