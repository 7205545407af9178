/* exit_codes.c - see exit_codes.h. */
#include "coordd/daemon/exit_codes.h"

int exit_for_rpc(enum rpc_result result)
{
    if (result == RPC_ADDRESS_TAKEN)
        return COORDD_EXIT_PORT_TAKEN;
    return result == RPC_ADDRESS_ABSENT ? COORDD_EXIT_NO_ADDRESS : COORDD_EXIT_OTHER;
}
