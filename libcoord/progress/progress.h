/* progress.h - reports the progress of a long operation on stderr.
 *
 * Nothing is printed during the first second. Then a terminal gets a bar that is redrawn in place,
 * and anything else gets one line per second:
 *
 *   progress task=backup done=1048576 total=4194304 unit=bytes percent=25
 *
 * `total` and `percent` are left out while the total is unknown. */
#ifndef COORD_PROGRESS_H
#define COORD_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum progress_unit { PROGRESS_BYTES, PROGRESS_RECORDS, PROGRESS_MS };

struct progress {
    const char *task; /* one word; borrowed. May change between updates, like `unit` */
    enum progress_unit unit;
    FILE *out;   /* borrowed */
    int columns; /* of the terminal; 0: print lines */
    int64_t next_ms;
    uint64_t done, total;
    bool shown, pending; /* something was printed; the last update was not */
};

void progress_begin(struct progress *p, const char *task, enum progress_unit unit);
/* Cheap enough to call for each record. A total of 0 is unknown. */
void progress_update(struct progress *p, uint64_t done, uint64_t total);
/* The same with a time in CLOCK_MONOTONIC milliseconds. */
void progress_update_at(struct progress *p, uint64_t done, uint64_t total, int64_t now_ms);
/* Erases the bar, or prints the last line. Call it before printing a result or an error. */
void progress_end(struct progress *p);

#endif
