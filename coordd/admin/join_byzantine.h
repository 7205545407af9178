/* join_byzantine.h - `coordd join` for a Byzantine cell. */
#ifndef COORD_ADMIN_JOIN_BYZANTINE_H
#define COORD_ADMIN_JOIN_BYZANTINE_H

#include "coordd/settings/config.h"
#include "coordd/storage/store.h"

/* Whether tls_dir has the certificate of a Byzantine cell's member. */
bool join_is_byzantine(const struct join_config *config);
/* Creates the directory. Returns an exit status, and has logged a failure. */
int join_byzantine(const struct join_config *config, struct tls *tls,
                   const struct store_options *storage);

#endif
