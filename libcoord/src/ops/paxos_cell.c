/* paxos_cell.c - the kind of cell in which the client believes the leader. */
#include "libcoord/src/ops/ops.h"

const struct cell_kind paxos_cell = {
    .transport = &leader_transport,
    .status = op_status,
    .step_down = op_step_down,
    .backup = op_backup,
    .silence = "no leader answered",
    .low_level = "the server runs an older release",
};
