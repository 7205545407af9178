/* join.h - `coordd join` for a Byzantine cell. */
#ifndef COORD_BYZANTINE_JOIN_H
#define COORD_BYZANTINE_JOIN_H

#include "coordd/admin/init.h"

/* Whether tls_dir has the certificate of a Byzantine cell's member. */
bool join_is_byzantine(const struct join_config *config);
extern const struct join_kind byzantine_join;

#endif
