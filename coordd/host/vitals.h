/* vitals.h - the disk, the CPU and the file descriptors of this machine, for status answers. */
#ifndef COORD_HOST_VITALS_H
#define COORD_HOST_VITALS_H

#include "coordd/contract/config.h"

struct journal_disk;

/* Returns the median duration of the latest commits, or 0 if there are too few. Very slow commits
 * would take minutes to move a median, so the shorter of the last two counts instead if it exceeds
 * both the median and FITNESS_DISK_MS. */
uint64_t vitals_sync_us(const struct journal_disk *disk);
/* Fills *ret with this machine's disk, CPU, clock and descriptor figures, for
 * transport_status.machine. `journal` is a struct journal, or NULL without a disk. */
void vitals_get(void *journal, struct machine_status *ret);

#endif
