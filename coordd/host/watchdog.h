/* watchdog.h - a thread that reports a hung disk and ends the process.
 *
 * It counts its own ticks instead of reading a clock, so time during which the whole process was
 * stopped or suspended is not blamed on the disk. */
#ifndef COORD_HOST_WATCHDOG_H
#define COORD_HOST_WATCHDOG_H

#include <stdint.h>

struct watchdog;

/* Exits with COORDD_EXIT_DISK_HUNG when one disk operation takes longer than timeout_ms; with 0
 * it only warns. `directory` is borrowed. NULL if the thread cannot be created. */
struct watchdog *watchdog_new(const char *directory, uint32_t timeout_ms);
/* The server is shutting down: a hung operation now ends the process within seconds. */
void watchdog_shorten(struct watchdog *w);
/* Accepts NULL. */
void watchdog_free(struct watchdog *w);

#endif
