/* leads.h - decides whether the content of a node is that of an elected leader. */
#ifndef LIBCOORD_LEADS_H
#define LIBCOORD_LEADS_H

#include "libcoord/src/ops/ops.h"

enum leads { LEADS_NOBODY, LEADS, LEADS_PERHAPS /* the listing of the lock decides */ };
enum leads leads(const coord_stat *stat);
/* Decides by the holder's claim. `locks` is from op_first_lock. Returns LEADS_PERHAPS if the grant
 * in `stat` has ended. */
enum leads leads_by_holder(const coord_stat *stat, const char *path,
                           const coord_lock_listing *locks);
/* Reads c->path. c->result.sequencer is set if the content is a leader's. */
coord_error leader_read(struct call *c);

#endif
