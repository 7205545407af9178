/* log.h - a random log of all commands, as a leader at one feature level could have written it.
 *
 * A change to these logs, or to tests/unit/state/script.c, needs new values in recorded.txt. */
#ifndef COORD_TESTS_STATE_HASHES_LOG_H
#define COORD_TESTS_STATE_HASHES_LOG_H

#include "tests/unit/state/hashes/entry.h"

enum { LOG_OPS_MAX = 128 }; /* above each choice of Command.op */

struct log_run {
    uint32_t level;
    uint64_t seed; /* from level 5 on, a multiple of 4 makes the cell Byzantine */
    void (*see)(void *context, enum entry_kind kind, struct slice entry); /* may be NULL */
    void *context;
    /* Results. */
    uint64_t digest;
    uint64_t succeeded[LOG_OPS_MAX]; /* commands by Command.op; a run adds to them */
};

void log_play(struct log_run *run);

#endif
