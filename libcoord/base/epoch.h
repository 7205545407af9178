/* epoch.h - what clients and servers both know about epochs (docs/reference/epochs.md). */
#ifndef COORD_BASE_EPOCH_H
#define COORD_BASE_EPOCH_H

#include <inttypes.h>
#include <stdbool.h>

/* In every epoch but the first, all counters start at epoch * 2^20. */
enum { EPOCH_COUNTER_BITS = 20 };

/* Whether a revision or session id is from before this epoch. 0 is neither. */
static inline bool epoch_is_after(uint64_t epoch, uint64_t number)
{
    return epoch > 1 && number != 0 && number >> EPOCH_COUNTER_BITS < epoch;
}

/* Two refusals begin with these words, which clients of 0.13.0 match. */
#define EPOCH_WAITS    "the cell was restored or recovered, and waits"
#define EPOCH_OUTDATED "outdated server:"
/* Takes the server's epoch and the client's. */
#define EPOCH_OUTDATED_FORMAT \
    EPOCH_OUTDATED " it is in epoch %" PRIu64 ", but this client has seen epoch %" PRIu64

/* The way on if a founding finds the backups of two histories. */
#define EPOCH_ADVICE_ON_BACKUPS                                                                   \
    "nothing was founded; move the backups of the epoch that you do not want out of each seat's " \
    "backup_dir"

#endif
