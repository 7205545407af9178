/* entry.h - an entry of a scripted log, and the digest of the states that the log leads to.
 *
 * This file, entry.c and replay.c are also compiled against every earlier release. */
#ifndef COORD_TESTS_STATE_HASHES_ENTRY_H
#define COORD_TESTS_STATE_HASHES_ENTRY_H

#include "coordd/state/state.h"

enum entry_kind {
    ENTRY_BATCH,
    ENTRY_LEADER,    /* the barrier of the next ballot */
    ENTRY_BYZANTINE, /* first in its log; its one byte is the cell's level, from 5 on */
};

struct replay {
    struct state *state; /* owned */
    struct state_output out;
    uint64_t ballot;
    uint64_t digest; /* of the state's hash after each entry */
};

void replay_init(struct replay *r);
void replay_release(struct replay *r);
void replay_apply(struct replay *r, enum entry_kind kind, struct slice entry);

#endif
