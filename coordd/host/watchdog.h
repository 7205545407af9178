/* watchdog.h - a thread that reports when a cell's disk hangs.
 *
 * It counts its own ticks instead of reading a clock, so time during which the whole process was
 * stopped or suspended is not blamed on the disk. */
#ifndef COORD_HOST_WATCHDOG_H
#define COORD_HOST_WATCHDOG_H

#include <stdint.h>

struct watchdog;

/* All pointers are borrowed until watchdog_free. */
struct watchdog_options {
    const char *directory;
    uint32_t timeout_ms;     /* for one disk operation; 0: it only warns */
    const char *consequence; /* of a timeout, for the log */
    /* From the watchdog's thread, the last it does. */
    void (*hung)(void *context);
    void *context;
};

/* Watches the operations of the caller's scope (scope.h). NULL if the thread cannot be created. */
struct watchdog *watchdog_new(const struct watchdog_options *options);
/* The server is shutting down: a hung operation now times out within seconds. */
void watchdog_shorten(struct watchdog *w);
/* Accepts NULL. */
void watchdog_free(struct watchdog *w);

#endif
