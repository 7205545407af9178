/* usage.h - the standard process_* metrics, as the kernel reports them. For any thread. */
#ifndef COORD_DAEMON_USAGE_H
#define COORD_DAEMON_USAGE_H

#include "coordd/daemon/page.h"

/* Adds the metrics to the page, except those that cannot be read. */
void usage_describe(struct page *p);

/* These return the number of open descriptors and its limit, or 0 if that is unknown. */
uint64_t usage_open_descriptors(void);
uint64_t usage_descriptors_max(void);

#endif
