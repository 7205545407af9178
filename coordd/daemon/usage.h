/* usage.h - the standard process_* metrics, as the kernel reports them. For any thread. */
#ifndef COORD_DAEMON_USAGE_H
#define COORD_DAEMON_USAGE_H

#include "coordd/daemon/page.h"

/* Leaves out what /proc does not show. */
void usage_describe(struct page *p);

#endif
