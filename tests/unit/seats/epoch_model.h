/* epoch_model.h - three to five servers with directories of up to three epochs, around the
 * epoch_decide that ships.
 *
 * A start, each question, each decision, an election, the first client and a promotion are steps of
 * their own, so reports are stale and a round is no snapshot. It assumes of time only that a server
 * which can be reached answers before an election ends, and before a timeout. */
#ifndef COORD_TESTS_SEATS_EPOCH_MODEL_H
#define COORD_TESTS_SEATS_EPOCH_MODEL_H

#include "coordd/seats/rule/epoch.h"

struct epoch_faults {
    bool serving; /* the first epoch has a leader at the beginning */
    bool crashes, partitions;
    bool one_sided; /* some servers lack addresses of other epochs */
};

struct epoch_tally {
    uint64_t exits, joins, yields;
};

/* Returns NULL, or the invariant that the path breaks. */
const char *epoch_model_run(struct epoch_faults faults, uint64_t seed, bool prints,
                            struct epoch_tally *tally);

#endif
