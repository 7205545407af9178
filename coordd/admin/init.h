/* init.h - `coordd init`, `coordd set-addresses` and the first half of `coordd join`: the commands
 * that write a directory's identity. */
#ifndef COORD_ADMIN_INIT_H
#define COORD_ADMIN_INIT_H

#include "coordd/settings/config.h"
#include "coordd/storage/store.h"

/* All return what the process should exit with, having said on stderr what was
 * wrong. `storage` holds what tests do differently. */
int init_run(const struct init_config *config, const struct store_options *storage);
int set_addresses_run(const struct init_config *config, const struct store_options *storage);
/* After success the caller serves the directory with *ret. */
int join_prepare(const struct join_config *config, const struct store_options *storage,
                 struct serve_config *ret);

#endif
