/* exit_codes.h - coordd's exit status after a failure of the store. */
#ifndef COORD_HOST_EXIT_CODES_H
#define COORD_HOST_EXIT_CODES_H

#include "coordd/daemon/exit_codes.h"
#include "coordd/storage/store.h"

int exit_for_store(enum store_result result);

#endif
