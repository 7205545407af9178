/* outvoted.h - a client remembers the members that its sessions' juries have outvoted, until it
 * meets their successors. These functions take no lock, and any thread may call them.
 * outvoted_collect needs the lock that guards its jury. */
#ifndef LIBCOORD_BYZANTINE_OUTVOTED_H
#define LIBCOORD_BYZANTINE_OUTVOTED_H

#include <coord/admin.h>

#include "libcoord/src/io/io.h"

/* Records in the client the members that the jury has newly outvoted. */
void outvoted_collect(struct coord_client *c, struct jury *jury);
/* Forgets that a member was outvoted, if a new connection shows that it has another key. */
void outvoted_meet(struct coord_client *c, struct jury_speaker server);
/* Appends the outvoted members, if there are any, to the detail of an error. */
void outvoted_explain(const struct coord_client *c, char detail[DETAIL_BYTES]);
/* Adds a warning of the kind "outvoted" for each outvoted member. */
void outvoted_warn(const struct coord_client *c, coord_status *status);

#endif
