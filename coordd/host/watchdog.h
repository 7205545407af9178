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
    uint32_t timeout_ms;     /* per operation, plus time for its size; 0: none until a stop */
    const char *consequence; /* what a timeout leads to, for the log */
    /* Reports a timeout. The watchdog's thread calls it, and then ends. */
    void (*hung)(void *context);
    void *context;
};

/* Starts a thread that watches the disk operations of the caller's scope (scope.h). Returns NULL if
 * the thread cannot be created. */
struct watchdog *watchdog_new(const struct watchdog_options *options);
/* Shortens the timeout of a hung operation to seconds, because the cell is being stopped. */
void watchdog_shorten(struct watchdog *w);
/* Accepts NULL. */
void watchdog_free(struct watchdog *w);

#endif
