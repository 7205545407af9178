/* vitals.h - the disk, the CPU and the file descriptors of this machine, for status answers. */
#ifndef COORD_HOST_VITALS_H
#define COORD_HOST_VITALS_H

#include "coordd/contract/config.h"

/* For transport_status.machine. `journal` is a struct journal, or NULL without a disk. */
void vitals_get(void *journal, struct machine_status *ret);

#endif
