/* serve.h - `coordd serve`. */
#ifndef COORD_MAIN_SERVE_H
#define COORD_MAIN_SERVE_H

#include "coordd/host/load.h"

/* Serves `count` cells until SIGTERM or SIGINT, and returns the exit status. The process exits at
 * once with the fault of its last cell. The first settings are also those of the process. */
int serve_run(const struct serve_config *configs, uint32_t count, const struct host_parts *parts);

#endif
