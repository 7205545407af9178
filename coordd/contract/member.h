/* member.h - a member of a cell, and the limits on members and names. */
#ifndef COORD_CONTRACT_MEMBER_H
#define COORD_CONTRACT_MEMBER_H

#include <stdint.h>

#include "coordd/contract/cell_config.h"

enum {
    REPLICA_MEMBERS_MAX = CELL_MEMBERS_MAX,
    REPLICA_ADDRESS_BYTES_MAX = CELL_ADDRESS_BYTES_MAX,
    REPLICA_CELL_ID_BYTES = 16,
    REPLICA_CELL_NAME_BYTES_MAX = 63,
};

struct replica_member {
    uint32_t id;                                 /* 1 to 65535 */
    char address[REPLICA_ADDRESS_BYTES_MAX + 1]; /* host:port, as clients and peers dial it */
};

#endif
