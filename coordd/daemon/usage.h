/* usage.h - the standard process_* metrics, as the kernel reports them. For any thread. */
#ifndef COORD_DAEMON_USAGE_H
#define COORD_DAEMON_USAGE_H

#include "coordd/daemon/page.h"

/* Leaves out what /proc does not show. */
void usage_describe(struct page *p);

/* Two of them; 0 if it is unknown. */
uint64_t usage_open_descriptors(void);
uint64_t usage_descriptors_max(void);

#endif
