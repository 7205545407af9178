/* serve.h - `coordd serve`. */
#ifndef COORD_MAIN_SERVE_H
#define COORD_MAIN_SERVE_H

#include "coordd/settings/config.h"
#include "coordd/storage/store.h"

/* Runs until SIGTERM or SIGINT, and returns the exit status. `storage` holds what tests do
 * differently. */
int serve_run(const struct serve_config *config, const struct store_options *storage);

#endif
