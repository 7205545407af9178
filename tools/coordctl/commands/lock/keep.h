/* keep.h - lock --keep, lock --renew, and unlock by sequencer. Each returns the exit code. */
#ifndef COORDCTL_COMMANDS_LOCK_KEEP_H
#define COORDCTL_COMMANDS_LOCK_KEEP_H

#include "tools/coordctl/cli/cell.h"

/* Frees the lock. */
int keep_lock(struct cell *cell, const struct arguments *a, coord_lock *lock);
int keep_renew(struct cell *cell, const struct arguments *a);
int keep_release(struct cell *cell, const struct arguments *a);

bool keep_is_sequencer(const char *word);

#endif
