/* exit_codes.c - see exit_codes.h. */
#include "coordd/host/exit_codes.h"

int exit_for_store(enum store_result result)
{
    switch (result) {
    case STORE_OK:
        return COORDD_EXIT_OK;
    case STORE_FULL:
        return COORDD_EXIT_FULL;
    case STORE_FAILED:
        return COORDD_EXIT_DISK;
    case STORE_CORRUPT:
        return COORDD_EXIT_CORRUPT;
    case STORE_FOREIGN:
    case STORE_OTHER_FORMAT:
        return COORDD_EXIT_FOREIGN;
    case STORE_NOT_INITIALISED:
        return COORDD_EXIT_NOT_INITIALISED;
    case STORE_EXISTS:
        return COORDD_EXIT_EXISTS;
    case STORE_LOCKED:
        return COORDD_EXIT_LOCKED;
    case STORE_MISMATCH:
        return COORDD_EXIT_MISMATCH;
    case STORE_DENIED:
        return COORDD_EXIT_DENIED;
    case STORE_NO_DESCRIPTORS:
        return COORDD_EXIT_OTHER;
    }
    return COORDD_EXIT_OTHER;
}
