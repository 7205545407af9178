/* paxos_cell.c - the kind of cell in which the client believes the leader. */
#include "libcoord/src/ops/ops.h"

const struct cell_kind paxos_cell = {
    .transport = &leader_transport,
    .status = op_status,
    .step_down = op_step_down,
    .backup = op_backup,
    .members = op_members,
    .answer_bytes_max = CLIENT_SESSION_MESSAGE_BYTES_MAX,
    .status_bytes_max = CLIENT_SESSION_MESSAGE_BYTES_MAX,
    .beats_bytes_max = CLIENT_SESSION_MESSAGE_BYTES_MAX,
    .addresses_max = LEARNED_MAX,
    .silence = "no leader answered",
};
